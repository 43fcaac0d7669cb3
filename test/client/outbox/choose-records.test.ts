import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../../src/base/limits.ts";
import { type Candidate, chooseRecords } from "../../../src/client/outbox/choose-records.ts";

const record = (id: string, bytes = 1, wasRefused = false): Candidate => ({ id, bytes, wasRefused });

test("a delivery ends at its size limit, skips no record, and has at least one", () => {
  assert.deepEqual(chooseRecords([record("a", 2 * MIB), record("b", 2 * MIB), record("c", MIB), record("d", 0)]), [
    "a",
    "b",
  ]);
  assert.deepEqual(chooseRecords([record("a", 9 * MIB), record("b")]), ["a"]);
});

test("a record that was refused before goes alone", () => {
  assert.deepEqual(chooseRecords([record("a"), record("b", 1, true), record("c")]), ["a"]);
  assert.deepEqual(chooseRecords([record("b", 1, true), record("c")]), ["b"]);
});
