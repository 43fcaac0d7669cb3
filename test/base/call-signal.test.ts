import assert from "node:assert/strict";
import { it } from "node:test";
import { CallSignal } from "../../src/base/call-signal.ts";
import { onAbort } from "../../src/base/on-abort.ts";
import { withAnySignal } from "../../src/base/waiting.ts";

const [first, second] = [new Error("first"), new Error("second")];

it("a signal without listeners keeps its first reason, and throws it", () => {
  const signal = new CallSignal();
  signal.throwIfAborted();
  signal.abort(first);
  signal.abort(second);
  assert.equal(signal.aborted, true);
  assert.throws(() => signal.throwIfAborted(), first);
});

it("the listeners of a signal run once and see its reason, unless they were removed", () => {
  const signal = new CallSignal();
  const seen: unknown[] = [];
  onAbort(signal, () => seen.push("removed"))();
  onAbort(signal, () => seen.push(signal.reason));
  signal.addEventListener("abort", () => seen.push(signal.aborted));
  signal.abort(first);
  signal.abort(second);
  assert.deepEqual(seen, [first, true]);
});

it("a signal aborts one of Node's own that follows it", async () => {
  const signal = new CallSignal();
  await withAnySignal([signal], async (own) => {
    signal.abort(first);
    assert.equal(own.reason, first);
  });
});
