import assert from "node:assert/strict";
import { test } from "node:test";
import type { MessageTypeDefinition } from "@grpc/proto-loader";
import { QuireError } from "../../../src/base/errors.ts";
import { walkRecords } from "../../../src/base/records/records-walk.ts";
import { RecordsCursor, RecordsEncoder } from "../../../src/wire/codecs/records-codec.ts";
import * as fc from "../../support/fast-check.ts";
import { loadProto, publicProtoFiles } from "../../support/load-proto.ts";
import { bytes, record, text } from "../message-arbitraries.ts";

interface PlainRecord {
  readonly key?: Buffer;
  readonly value?: Buffer;
  readonly headers: readonly { readonly key: string; readonly value: Buffer }[];
  readonly timestampDeltaMs: number;
}
const generated = loadProto(publicProtoFiles)["quire.v1.Records"] as MessageTypeDefinition<
  { records: object[] },
  { records: PlainRecord[] }
>;

const anyRecord: fc.Arbitrary<PlainRecord> = record({
  key: fc.option(bytes, { nil: undefined }),
  value: fc.option(bytes, { nil: undefined }),
  headers: fc.array(record({ key: text, value: bytes }), { maxLength: 3 }),
  timestampDeltaMs: fc.oneof(fc.integer(), fc.maxSafeInteger(), fc.constantFrom(0, -1)),
}).map(({ key, value, ...rest }) => ({
  ...rest,
  ...(key !== undefined && { key }),
  ...(value !== undefined && { value }),
}));

function encode(records: readonly PlainRecord[], room = 64): Buffer {
  const encoder = new RecordsEncoder(room);
  let grown = 0;
  for (const { key, value, timestampDeltaMs, headers } of records)
    grown += encoder.append(key, value, timestampDeltaMs, headers);
  const body = encoder.take();
  assert.equal(body.length, grown);
  return body;
}

function decode(body: Buffer): PlainRecord[] {
  const cursor = new RecordsCursor(body);
  const records: PlainRecord[] = [];
  while (cursor.next()) {
    const { key, value, timestampDeltaMs } = cursor;
    records.push({ headers: cursor.headers(), timestampDeltaMs, ...(key && { key }), ...(value && { value }) });
  }
  return records;
}

const plain = (records: readonly PlainRecord[]): PlainRecord[] =>
  records.map(({ key, value, headers, timestampDeltaMs }) => ({
    headers: headers.map((header) => ({ key: header.key, value: header.value })),
    timestampDeltaMs,
    ...(key && { key }),
    ...(value && { value }),
  }));

test("records are written and read like the generated codec does, and the check of the broker counts them", async () => {
  await fc.assert(
    fc.property(fc.array(anyRecord, { maxLength: 20 }), (records) => {
      const body = encode(records);
      assert.deepEqual(decode(body), records);
      assert.deepEqual(plain(generated.deserialize(body).records), records);
      assert.deepEqual(decode(generated.serialize({ records: [...records] })), records);
      assert.equal(walkRecords(body)?.records, records.length);
    }),
    { numRuns: 300 },
  );
});

test("a string is written as its UTF-8 bytes", async () => {
  await fc.assert(
    fc.property(text, text, text, (key, value, header) => {
      const strings = new RecordsEncoder();
      const buffers = new RecordsEncoder();
      strings.append(key, value, 5, [{ key: header, value: header }]);
      buffers.append(Buffer.from(key), Buffer.from(value), 5, [{ key: header, value: Buffer.from(header) }]);
      assert.deepEqual(strings.take(), buffers.take());
    }),
  );
});

test("an absent key or value differs from an empty one", () => {
  const body = encode([
    { headers: [], timestampDeltaMs: 0 },
    { key: Buffer.alloc(0), value: Buffer.alloc(0), headers: [], timestampDeltaMs: 0 },
  ]);
  const cursor = new RecordsCursor(body);
  assert.ok(cursor.next());
  assert.deepEqual([cursor.key, cursor.value], [undefined, undefined]);
  assert.ok(cursor.next());
  assert.deepEqual([cursor.key, cursor.value], [Buffer.alloc(0), Buffer.alloc(0)]);
  assert.equal(cursor.next(), false);
});

test("a taken body is not written to again", () => {
  for (const room of [8, 100_000]) {
    const encoder = new RecordsEncoder(room);
    encoder.append("k", "first", 0);
    const first = encoder.take();
    const before = Buffer.from(first);
    encoder.append("k", "other", 0);
    const second = encoder.take();
    assert.deepEqual(first, before);
    assert.equal(decode(second)[0]?.value?.toString(), "other");
  }
});

test("any damage to records is refused as CORRUPT_BATCH", async () => {
  await fc.assert(
    fc.property(
      fc.array(anyRecord, { minLength: 1, maxLength: 5 }),
      fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 4 }),
      fc.nat(),
      (records, changes, cut) => {
        const body = Buffer.from(encode(records));
        for (const [at, byte] of changes) body[at % body.length] = byte;
        try {
          decode(body.subarray(0, cut % (body.length + 1)));
        } catch (thrown) {
          assert.ok(thrown instanceof QuireError && thrown.reason === "CORRUPT_BATCH", String(thrown));
        }
      },
    ),
    { numRuns: 1_000 },
  );
});

test("checking the headers refuses exactly the records whose headers cannot be decoded, and the cursor goes on", async () => {
  const outcomeOf = (body: Buffer, look: (cursor: RecordsCursor) => unknown): number | "corrupt" => {
    try {
      let count = 0;
      for (const cursor = new RecordsCursor(body); cursor.next(); count++) look(cursor);
      return count;
    } catch {
      return "corrupt";
    }
  };
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(0, 1, 2, 8, 10, 18, 26, 200), { maxLength: 6 }), (header) => {
      const body = Buffer.of(10, header.length + 4, 26, header.length, ...header, 18, 0, 10, 0);
      assert.equal(
        outcomeOf(body, (cursor) => cursor.checkHeaders()),
        outcomeOf(body, (cursor) => cursor.headers()),
      );
    }),
    { numRuns: 1_000 },
  );
});

test("an encoder does not keep the memory of a large record", () => {
  for (const end of ["take", "clear"] as const) {
    const encoder = new RecordsEncoder();
    encoder.append(undefined, Buffer.alloc(5_000_000), 0);
    encoder[end]();
    assert.ok(encoder.body.buffer.byteLength < 100_000, end);
  }
});
