import assert from "node:assert/strict";
import { test } from "node:test";
import { ReleasedNumbers } from "../../../src/client/produce/released-numbers.ts";
import { SequenceCounter } from "../../../src/client/produce/sequence-counter.ts";

test("a counter begins above the epochs of all released ones, and needs new epochs if none is left", () => {
  const released = new ReleasedNumbers();
  const epochs = { producerId: 1, firstEpoch: 10, lastEpoch: 12 };
  const [high, low, next, last] = [
    new SequenceCounter(released),
    new SequenceCounter(released),
    new SequenceCounter(released),
    new SequenceCounter(released),
  ];
  high.giveUp(high.next(epochs, 1));
  assert.deepEqual([high.next(epochs, 1).epoch, low.next(epochs, 1).epoch], [11, 10]);
  high.release();
  low.release();
  assert.equal(next.isExhausted(epochs), false);
  assert.deepEqual(next.next(epochs, 1), { epochs, epoch: 12, baseSequence: 0 });

  next.release();
  assert.equal(last.isExhausted(epochs), true);
  const renewed = { producerId: 2, firstEpoch: 0, lastEpoch: 2 };
  assert.equal(last.isExhausted(renewed), false);
  assert.equal(last.next(renewed, 1).epoch, 0);
});
