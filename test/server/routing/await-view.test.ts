import assert from "node:assert/strict";
import { test } from "node:test";
import { awaitView } from "../../../src/server/routing/await-view.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { FakeView } from "../../support/fake-view.ts";

test("a request whose caller has given up does not wait for the cluster view", async () => {
  const clock = new FakeClock();
  await awaitView({ view: new FakeView(1), clock }, 10_000, AbortSignal.abort(), () => false);
  assert.equal(clock.timers, 0);
});
