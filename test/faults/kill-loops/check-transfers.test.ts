import assert from "node:assert/strict";
import { test } from "node:test";
import { checkTransfers, type TransferAction } from "./check-transfers.ts";

/** Each posting is `TRANSFER AMOUNT`, and is read 10 ms after the one before it. The outcomes are by transfer. */
function check(
  postings: readonly string[],
  outcomes: Readonly<Record<string, TransferAction["kind"]>> = { a: "acknowledged" },
) {
  return checkTransfers(
    postings.map((posting, at) => ({ transfer: posting.slice(0, 1), amount: Number(posting.slice(2)), atMs: 10 * at })),
    Object.entries(outcomes).flatMap(([transfer, kind]) => [{ transfer, kind: "begun" } as const, { transfer, kind }]),
  );
}

test("transfers may overlap, and one without a known outcome may be there or not", () => {
  const result = check(["a -5", "b 7", "b -7", "a 5", "c 1", "c -1"], {
    a: "acknowledged",
    b: "begun",
    c: "unknown",
    d: "unknown",
    e: "refused",
  });
  assert.deepEqual([result.violations, result.complete, result.sumChecks], [[], 3, 2]);
  assert.deepEqual(
    result.inPart.map(({ forMs }) => forMs),
    [10, 30, 10],
  );
});

test("a wrong sum is found when no transfer is open", () => {
  assert.deepEqual(check(["a -5", "a 6"]).violations, ["the sum of all accounts has changed by 1 after transfer a"]);
});

test("half of a transfer is found, even if its client was killed", () => {
  assert.deepEqual(check(["a -5"], { a: "begun" }).violations, ["transfer a is there only in part"]);
});

test("a repeated posting is found, before and after its transfer is complete", () => {
  assert.match(check(["a -5", "a -5", "a 5"]).violations.join(), /transfer a is there twice/);
  assert.match(check(["a -5", "a 5", "a -5", "a 5"]).violations.join(), /transfer a is there twice/);
});

test("a transfer that contradicts the report of its client is found", () => {
  assert.deepEqual(check([]).violations, ["transfer a was acknowledged and is missing"]);
  assert.deepEqual(check(["a -5", "a 5"], { a: "refused" }).violations, ["transfer a was refused and is there"]);
  assert.deepEqual(check(["a -5", "a 5"], {}).violations, ["no client has begun transfer a"]);
});
