import assert from "node:assert/strict";
import { test } from "node:test";
import { aborted, anySignal } from "../../src/base/waiting.ts";

test("a combined signal has the reason of the first signal that is aborted, before or after it is made", async () => {
  const [first, second] = [new AbortController(), new AbortController()];
  const combine = (): AbortSignal => anySignal(first.signal, undefined, second.signal);
  const early = combine();
  const ended = aborted(early);
  second.abort("second");
  assert.equal(combine().reason, "second");
  first.abort("first");
  await ended;
  assert.equal(early.reason, "second");
});
