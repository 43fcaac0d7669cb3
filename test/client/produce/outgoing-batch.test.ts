import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB } from "../../../src/base/limits.ts";
import { EncoderPool } from "../../../src/client/produce/encoder-pool.ts";
import { type Completion, OutgoingBatch } from "../../../src/client/produce/outgoing-batch.ts";
import { outcomeUnknownError } from "../../../src/client/produce/write-errors.ts";

const ignored: Completion = { acknowledged: () => {}, rejected: () => {} };
const BATCH_BYTES = 16 * KIB;

/** Returns a full batch. Every byte of its values is `fill`. */
function filled(pool: EncoderPool, fill: number): OutgoingBatch {
  const batch = new OutgoingBatch(0, { lingersUntilMs: 0, deadlineMs: 1_000 }, 0, pool);
  while (batch.bytes < BATCH_BYTES)
    batch.add({ key: undefined, value: Buffer.alloc(KIB, fill), headers: [], timestampMs: 0 }, ignored);
  return batch;
}

/** Returns the body of a batch after this number of attempts. */
function sent(batch: OutgoingBatch, attempts: number): Buffer {
  batch.attempts = attempts;
  return batch.message().body;
}

test("the next batch reuses the memory of an acknowledged one", () => {
  const pool = new EncoderPool(BATCH_BYTES);
  const first = filled(pool, 1);
  const { buffer } = sent(first, 1);
  assert.ok(
    buffer.byteLength < 1.2 * BATCH_BYTES,
    `${buffer.byteLength} bytes of memory for a batch of ${first.bytes}`,
  );
  first.acknowledge(0);
  const second = filled(pool, 2);
  const body = sent(second, 1);
  assert.equal(body.buffer, buffer);
  assert.equal(body.length, second.bytes);
  assert.equal(body.includes(1, 100), false);
});

test("a batch in flight keeps its memory", () => {
  const pool = new EncoderPool(BATCH_BYTES);
  const body = sent(filled(pool, 1), 1);
  const before = Buffer.from(body);
  sent(filled(pool, 2), 1);
  assert.deepEqual(body, before);
});

test("the memory of a batch is not reused after a second attempt or a rejection, because a stream may still need it", () => {
  const acknowledge = (batch: OutgoingBatch): void => batch.acknowledge(0);
  const reject = (batch: OutgoingBatch): void =>
    batch.reject(outcomeUnknownError({ topic: "t", partition: 0 }, "lost", undefined));
  for (const [attempts, end] of [[2, acknowledge] as const, [1, reject] as const, [2, reject] as const]) {
    const pool = new EncoderPool(BATCH_BYTES);
    const batch = filled(pool, 1);
    const body = sent(batch, attempts);
    const before = Buffer.from(body);
    end(batch);
    sent(filled(pool, 2), 1);
    assert.deepEqual(body, before);
  }
});

test("a second acknowledgement does not give back the memory again", () => {
  const pool = new EncoderPool(BATCH_BYTES);
  const batch = filled(pool, 1);
  sent(batch, 1);
  batch.acknowledge(0);
  batch.acknowledge(0);
  const [second, third] = [filled(pool, 2), filled(pool, 3)];
  assert.notEqual(sent(second, 1).buffer, sent(third, 1).buffer);
});
