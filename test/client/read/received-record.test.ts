import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB } from "../../../src/base/limits.ts";
import { plainHeader } from "../../../src/base/records/record-batch.ts";
import { ReceivedBatch, type ReceivedRecord } from "../../../src/client/read/received-record.ts";
import { bytes } from "../../../src/client/shared/serializers.ts";
import { RecordsEncoder } from "../../../src/wire/codecs/records-codec.ts";

/**
 * Returns a batch with a record for each length. The key is the number of the record, and every byte of the value, too.
 */
function received(valueBytes: readonly number[]): {
  readonly body: Buffer;
  readonly records: ReceivedRecord<Uint8Array>[];
} {
  const encoder = new RecordsEncoder();
  for (const [at, length] of valueBytes.entries()) encoder.append(String(at), Buffer.alloc(length, at), 0);
  const body = encoder.take();
  const count = valueBytes.length;
  const about = { recordCount: count, baseTimestampMs: 0, maxTimestampMs: 0 };
  const batch = { ...plainHeader(body, about), isKafkaBatch: false, baseOffset: 0, term: 1, body };
  return {
    body,
    records: [
      ...new ReceivedBatch({ topic: "t", partition: 0, from: 0, to: count, highWatermark: count }, batch, body, bytes),
    ],
  };
}

const SIZES = [
  0,
  1,
  100,
  4 * KIB - 1,
  4 * KIB,
  4 * KIB + 1,
  70 * KIB,
  7,
  8 * KIB,
  3,
  ...Array.from({ length: 200 }, (_, at) => (at * 37) % 900),
];

for (const [order, arrange] of [
  ["in order", (records: ReceivedRecord<Uint8Array>[]) => records],
  ["backwards", (records: ReceivedRecord<Uint8Array>[]) => records.toReversed()],
] as const) {
  test(`records that are decoded ${order} equal what was sent, and do not change with their batch`, () => {
    const { body, records } = received(SIZES);
    for (const record of arrange(records)) record.detach();
    body.fill(0xff);
    for (const [at, record] of records.entries()) {
      assert.equal(record.key, String(at));
      assert.deepEqual(record.valueBytes, Buffer.alloc(SIZES[at] ?? 0, at));
    }
  });
}

test("a small value keeps at most 8 KiB of its batch in memory", () => {
  const { records } = received(SIZES);
  for (const [at, record] of records.entries()) {
    const { valueBytes } = record;
    assert.ok(valueBytes !== undefined);
    assert.ok(
      valueBytes.buffer.byteLength <= Math.max(8 * KIB, valueBytes.length),
      `value ${at} keeps ${valueBytes.buffer.byteLength} bytes`,
    );
  }
});

test("an iterator does not continue within a damaged record", () => {
  const encoder = new RecordsEncoder();
  encoder.append(undefined, "inner", 0);
  // The first field of this record has the unknown wire type 7. The rest looks like a record.
  const damaged = Buffer.concat([Buffer.of(0x0a, encoder.body.length + 1, 0x0f), encoder.body]);
  const batch = {
    ...plainHeader(damaged, { recordCount: 1, baseTimestampMs: 0, maxTimestampMs: 0 }),
    isKafkaBatch: false,
    baseOffset: 0,
    term: 1,
    body: damaged,
  };
  const iterator = new ReceivedBatch(
    { topic: "t", partition: 0, from: 0, to: 1, highWatermark: 1 },
    batch,
    damaged,
    bytes,
  )[Symbol.iterator]();
  assert.throws(() => iterator.next(), { reason: "CORRUPT_BATCH" });
  assert.throws(() => iterator.next(), { reason: "CORRUPT_BATCH" });
});
