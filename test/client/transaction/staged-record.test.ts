import assert from "node:assert/strict";
import { test } from "node:test";
import { StagedRecord } from "../../../src/client/transaction/staged-record.js";

const PLAIN = { key: undefined, headers: [], timestampMs: 1, partition: undefined, job: undefined };

test("values of all sizes stay as they were while the program reuses its buffer", () => {
  const sizes = [0, 1, 8_191, 8_192, 8_193, 100, 70_000, 3_000];
  const sizeAt = (at: number) => sizes[at % sizes.length] ?? 0;
  const reused = new Uint8Array(70_001);
  const records = Array.from({ length: 200 }, (_, at) => new StagedRecord("orders", { ...PLAIN, value: reused.fill(at).subarray(1, 1 + sizeAt(at)) }, 0));
  reused.fill(255);
  for (const [at, { value }] of records.entries()) assert.deepEqual(value, Buffer.alloc(sizeAt(at), at));
});

test("text, an empty value and no value stay apart", () => {
  for (const value of ["zwölf", "", Buffer.alloc(0), undefined]) assert.deepEqual(new StagedRecord("orders", { ...PLAIN, value }, 0).value, value);
});

test("the request has its own key and headers, and the partition that the program has chosen", () => {
  const request = (bytes: Buffer) => ({ ...PLAIN, key: bytes, value: bytes, headers: [{ key: "trace", value: bytes }] });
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
