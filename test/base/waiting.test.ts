import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { aborted, withAnySignal } from "../../src/base/waiting.ts";

test("a combined signal has the reason of the first signal that is aborted, before or during the call", async () => {
  const [first, second] = [new AbortController(), new AbortController()];
  const reasonOf = (): Promise<unknown> =>
    withAnySignal([first.signal, undefined, second.signal], (signal) => aborted(signal).then(() => signal.reason));
  const during = reasonOf();
  second.abort("second");
  assert.equal(await reasonOf(), "second");
  first.abort("first");
  assert.equal(await during, "second");
});

test("a combined signal leaves nothing at a lasting signal, whether its call succeeds or fails", async () => {
  const lasting = new AbortController();
  const used = await withAnySignal([lasting.signal], async (signal) => signal);
  await assert.rejects(withAnySignal([lasting.signal], () => Promise.reject(new Error("failed"))));
  assert.equal(getEventListeners(lasting.signal, "abort").length, 0);
  lasting.abort();
  assert.equal(used.aborted, false);
});
