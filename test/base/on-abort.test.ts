import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { onAbort } from "../../src/base/on-abort.ts";

test("the callbacks of a signal share one listener, which is removed with the last of them", () => {
  const { signal } = new AbortController();
  for (let round = 0; round < 2; round++) {
    const stops = Array.from({ length: 100 }, () => onAbort(signal, () => {}));
    for (const stop of stops) {
      assert.equal(getEventListeners(signal, "abort").length, 1);
      stop();
    }
    assert.equal(getEventListeners(signal, "abort").length, 0);
  }
});

test("callbacks run in order, except those that are added or removed during the abort", () => {
  const controller = new AbortController();
  const ran: string[] = [];
  const add = (name: string) => onAbort(controller.signal, () => ran.push(name));
  add("first");
  onAbort(controller.signal, () => {
    add("added");
    remove();
  });
  const remove = add("removed");
  add("last");
  controller.abort();
  assert.deepEqual(ran, ["first", "last"]);
});
