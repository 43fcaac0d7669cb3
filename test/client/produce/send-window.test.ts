import assert from "node:assert/strict";
import { test } from "node:test";
import { SendWindow } from "../../../src/client/produce/send-window.ts";
import { FakeClock } from "../../support/fake-clock.ts";

function fullWindow() {
  const clock = new FakeClock();
  const window = new SendWindow(
    { sendDelayTargetMs: 50, batchBytes: 100, fullSpeedBatchBytes: 100, bufferBytesMax: 1_000 },
    clock,
  );
  const entry = window.enter(0, 5_000);
  assert.equal(window.isFull, true);
  return { clock, window, entry, rooms: Promise.all([window.room(), window.room()]) };
}

for (const outcome of ["acknowledged", "rejected"] as const) {
  test(`all waits end when a batch that is larger than the window is ${outcome}, and no timer remains`, async () => {
    const { clock, window, entry, rooms } = fullWindow();
    window.leave(entry, outcome);
    await rooms;
    assert.equal(clock.timers, 0);
  });
}

test("a wait ends when the batches are overdue, but the window stays full if no partition answers", async () => {
  const { clock, window, rooms } = fullWindow();
  clock.advance(149);
  assert.equal(clock.timers, 1);
  clock.advance(1);
  await rooms;
  window.enter(1, 100);
  assert.equal(window.isFull, true);
});

test("batches are large only while the bytes of two large ones are in flight", () => {
  const window = new SendWindow(
    { sendDelayTargetMs: 50, batchBytes: 100, fullSpeedBatchBytes: 250, bufferBytesMax: 1_000 },
    new FakeClock(),
  );
  window.enter(0, 499);
  assert.equal(window.batchBytes, 100);
  const entry = window.enter(1, 1);
  assert.equal(window.batchBytes, 250);
  window.leave(entry, "acknowledged");
  assert.equal(window.batchBytes, 100);
});

test("batches linger only shortly after a wait for the window", () => {
  const { clock, window, entry } = fullWindow();
  assert.equal(window.lingerMs(clock.monotonicMs()), 0);
  window.leave(entry, "acknowledged");
  assert.equal(window.lingerMs(clock.monotonicMs() + 49), 12.5);
  assert.equal(window.lingerMs(clock.monotonicMs() + 50), 0);
});

test("the batches of a partition that others have overtaken do not count until it has an outcome", () => {
  const { clock, window, entry } = fullWindow();
  clock.advance(1);
  window.leave(window.enter(1, 100), "acknowledged");
  clock.advance(149);
  window.enter(0, 1_000);
  assert.equal(window.isFull, false);
  window.leave(entry, "acknowledged");
  window.enter(0, 1_000);
  assert.equal(window.isFull, true);
});

for (const [isPinned, silentMs, counts] of [
  [true, 149, true],
  [true, 150, false],
  [false, 149, false],
] as const) {
  test(`an overdue batch ${isPinned ? "with" : "without"} keys ${counts ? "counts" : "does not count"} ${silentMs} ms after its partition has answered`, () => {
    const clock = new FakeClock();
    const window = new SendWindow(
      { sendDelayTargetMs: 50, batchBytes: 100, fullSpeedBatchBytes: 100, bufferBytesMax: 1_000 },
      clock,
    );
    const first = window.enter(0, 100, isPinned);
    window.enter(0, 5_000, isPinned);
    clock.advance(10);
    window.leave(first, "acknowledged");
    window.leave(window.enter(1, 100, isPinned), "acknowledged");
    clock.advance(silentMs);
    window.enter(1, 100, isPinned);
    assert.equal(window.isFull, counts);
  });
}
