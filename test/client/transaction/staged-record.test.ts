import assert from "node:assert/strict";
import { test } from "node:test";
import { StagedRecord } from "../../../src/client/transaction/staged-record.ts";

const PLAIN = { key: undefined, headers: [], timestampMs: 1, partition: undefined, job: undefined };

test("values of all sizes stay as they were while the program reuses its buffer", () => {
  const sizes = [0, 1, 8_191, 8_192, 8_193, 100, 70_000, 3_000];
  const sizeAt = (at: number) => sizes[at % sizes.length] ?? 0;
  const reused = new Uint8Array(70_001);
  const records = Array.from(
    { length: 200 },
    (_, at) => new StagedRecord("orders", { ...PLAIN, value: reused.fill(at).subarray(1, 1 + sizeAt(at)) }, 0),
  );
  reused.fill(255);
  for (const [at, { value }] of records.entries()) assert.deepEqual(value, Buffer.alloc(sizeAt(at), at));
});

test("text, an empty value and no value stay apart", () => {
  for (const value of ["zwölf", "", Buffer.alloc(0), undefined])
    assert.deepEqual(new StagedRecord("orders", { ...PLAIN, value }, 0).value, value);
});

test("the request has its own key and headers, and the partition that the program has chosen", () => {
  const request = (bytes: Buffer) => ({
    ...PLAIN,
    key: bytes,
    value: bytes,
    headers: [{ key: "trace", value: bytes }],
  });
  const reused = Buffer.from("first");
  const record = new StagedRecord("orders", request(reused), 0);
  reused.fill(0);
  record.partition = 4;
  assert.deepEqual(record.request, request(Buffer.from("first")));
});

test("an empty list of headers stays empty when the program adds to its own", () => {
  const headers: { key: string; value: string }[] = [];
  const record = new StagedRecord("orders", { ...PLAIN, value: "first", headers }, 0);
  headers.push({ key: "trace", value: "second" });
  assert.deepEqual(record.headers, []);
});

test("released memory is used again, and values that are not released stay as they were", () => {
  const stage = (fill: number) => new StagedRecord("orders", { ...PLAIN, value: Buffer.alloc(1_000, fill) }, 0);
  const kept: [StagedRecord, number][] = [];
  const memories = new Set<ArrayBufferLike>();
  for (let round = 0; round < 20; round++) {
    const records = Array.from({ length: 1_000 }, () => stage(round));
    for (const { value } of records) memories.add((value as Buffer).buffer);
    for (const record of records.splice(round * 37, 1)) kept.push([record, round]);
    for (const record of records) record.release();
  }
  for (const [{ value }, round] of kept) assert.deepEqual(value, Buffer.alloc(1_000, round));
  // A round fills 16 blocks, and each kept record holds one.
  assert.ok(memories.size <= 17 + kept.length, `${memories.size} blocks`);
});

test("the value of a released record cannot be read, and a second release frees no other value", () => {
  const [released, kept] = ["first", "other"].map(
    (text) => new StagedRecord("orders", { ...PLAIN, value: Buffer.from(text) }, 0),
  );
  released?.release();
  released?.release();
  assert.throws(() => released?.value, /released record/);
  assert.equal(
    new StagedRecord("orders", { ...PLAIN, value: Buffer.from("third, longer") }, 0).value?.toString(),
    "third, longer",
  );
  assert.equal(kept?.value?.toString(), "other");
});
