import assert from "node:assert/strict";
import { test } from "node:test";
import { AdaptiveLinger } from "../../../src/client/produce/adaptive-linger.ts";

test("a batch waits twice as long as the last one needed to fill, at most 5 ms, and not at all if that took longer", () => {
  const linger = new AdaptiveLinger(1_000);
  assert.equal(linger.lingerMs(0), 0);
  linger.add(1_000, 0);
  assert.equal(linger.lingerMs(0), 0, "one batch alone says nothing");
  linger.add(600, 1);
  linger.add(600, 2);
  assert.equal(linger.lingerMs(2), 4);
  assert.equal(linger.lingerMs(7), 4);
  assert.equal(linger.lingerMs(7.5), 0, "what was there in a moment once comes no more");
  linger.add(1_000, 6);
  assert.equal(linger.lingerMs(6), 5);
  linger.add(1_000, 6);
  assert.equal(linger.lingerMs(6), 0, "all at once: what was to come is there");
  linger.add(999, 6);
  linger.add(1, 12);
  assert.equal(linger.lingerMs(12), 0);
});
