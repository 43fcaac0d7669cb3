import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import { plainHeader } from "../../../../src/base/records/record-batch.ts";
import {
  type EncodedBatch,
  isMergeable,
  mergedBytesMax,
  mergeRecords,
} from "../../../../src/core/broker/merge/merge-records.ts";
import { RecordsCursor, RecordsEncoder } from "../../../../src/wire/codecs/records-codec.ts";
import { BASE_TIMESTAMP_MS } from "../../../support/batches.ts";
import * as fc from "../../../support/fast-check.ts";

// Sizes around 127 bytes, at which the length of a record takes another byte.
const content = fc.option(fc.uint8Array({ maxLength: 130, size: "max" }), { nil: undefined });
const record = fc.record({
  key: content,
  value: content,
  deltaMs: fc.oneof(
    fc.constant(0),
    fc.integer({ min: -70, max: 70 }),
    fc.integer({ min: -(2 ** 27), max: 2 ** 27 - 1 }),
  ),
  headers: fc.array(fc.record({ key: fc.string({ unit: "grapheme" }), value: fc.string(), isNull: fc.boolean() }), {
    maxLength: 2,
  }),
});
const part = fc
  .tuple(fc.array(record, { minLength: 1, maxLength: 4 }), fc.integer({ min: 0, max: 2_000 }))
  .map(([records, laterMs]): EncodedBatch => {
    const encoder = new RecordsEncoder(64);
    for (const { key, value, deltaMs, headers } of records) encoder.append(key, value, deltaMs, headers);
    const baseTimestampMs = BASE_TIMESTAMP_MS + laterMs;
    const maxTimestampMs = baseTimestampMs + Math.max(0, ...records.map(({ deltaMs }) => deltaMs));
    return {
      batch: plainHeader(encoder.body, { recordCount: records.length, baseTimestampMs, maxTimestampMs }),
      body: encoder.body,
    };
  });

function recordsOf({ batch, body }: EncodedBatch): unknown[] {
  const records = [];
  for (const cursor = new RecordsCursor(body); cursor.next();) {
    records.push({
      key: cursor.key,
      value: cursor.value,
      headers: cursor.headers(),
      timestampMs: batch.baseTimestampMs + cursor.timestampDeltaMs,
    });
  }
  return records;
}

test("a merged batch has the records of its parts, with their timestamps, within the announced size", async () => {
  await fc.assert(
    fc.property(fc.array(part, { minLength: 2, maxLength: 4 }), (parts) => {
      assert.ok(parts.every(isMergeable));
      const merged = mergeRecords(parts);
      const records = parts.flatMap(recordsOf);
      assert.deepEqual(recordsOf(merged), records);
      const { recordCount, crc32: checksum, uncompressedBytes, maxTimestampMs } = merged.batch;
      assert.deepEqual(
        [recordCount, checksum, uncompressedBytes],
        [records.length, crc32(merged.body), merged.body.length],
      );
      assert.equal(maxTimestampMs, Math.max(...parts.map(({ batch }) => batch.maxTimestampMs)));
      assert.ok(merged.body.length <= parts.reduce((sum, each) => sum + mergedBytesMax(each), 0));
    }),
  );
});

test("a damaged body is either not mergeable, or leaves its neighbours as they are", async () => {
  await fc.assert(
    fc.property(part, part, fc.nat(), fc.nat(255), (neighbour, { batch, body }, at, byte) => {
      body[at % body.length] = byte;
      if (!isMergeable({ batch, body })) return;
      const parts = [neighbour, { batch, body }, neighbour];
      assert.deepEqual(recordsOf(mergeRecords(parts)), parts.flatMap(recordsOf));
    }),
    { numRuns: 500 },
  );
});

test("records that some decoder could refuse or read differently are not mergeable", () => {
  const accepts = (hex: string): boolean => {
    const body = Buffer.from(hex.replaceAll(" ", ""), "hex");
    return isMergeable({ batch: plainHeader(body, { recordCount: 1, baseTimestampMs: 10, maxTimestampMs: 11 }), body });
  };
  assert.ok(accepts("0a0a 1a03 0a0161 120178 2002"));
  const refused = {
    "a value that exceeds its record": "0a03 120278 0a00",
    "a header key that is not UTF-8": "0a05 1a03 0a01ff",
    "a header key that exceeds its header": "0a07 1a02 0a03 120178",
    "an unknown field in a record": "0a02 2801",
    "an unknown field between records": "0a00 1000",
    "a field after the timestamp": "0a05 2002 120178",
    "a timestamp that is cut off": "0a01 20 0a00",
    "a timestamp after the stated maximum": "0a02 2004",
    "a timestamp before 1970": "0a02 2015",
  };
  for (const [what, hex] of Object.entries(refused)) assert.equal(accepts(hex), false, what);
});
