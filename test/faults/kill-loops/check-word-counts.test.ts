import assert from "node:assert/strict";
import { test } from "node:test";
import { checkWordCounts } from "./check-word-counts.ts";

const LINES = ["0 to be to", "1 be"];

test("exact counts may come in any order", () => {
  assert.deepEqual(checkWordCounts(LINES, ["1 be 1", "0 to 2", "0 be 1"]), []);
});

test("a lost count is found, and makes the total of its word wrong", () => {
  assert.deepEqual(checkWordCounts(LINES, ["1 be 1", "0 be 1"]), [
    'the count "0 to 2" is missing',
    'the total of "to" is wrong by -2',
  ]);
});

test("a repeated count is found even if a lost one keeps the total right", () => {
  assert.deepEqual(checkWordCounts(LINES, ["0 to 2", "0 be 1", "0 be 1"]), [
    'the count "0 be 1" is repeated or belongs to no line',
    'the count "1 be 1" is missing',
  ]);
});
