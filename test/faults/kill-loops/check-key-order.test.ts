import assert from "node:assert/strict";
import { test } from "node:test";
import { checkKeyOrder, type LedgerEntry } from "./check-key-order.ts";

/** Two keys with three records and one. `a1` is the second record of the first key. */
const check = (received: string) =>
  checkKeyOrder(
    [3, 1],
    received.split(" ").map((entry): LedgerEntry => ["ab".indexOf(entry.charAt(0)), Number(entry.charAt(1))]),
  );

test("records of different keys may come in any order", () => {
  assert.deepEqual(check("a0 b0 a1 a2"), { overtaking: 0, doubled: 0, lost: 0 });
});

test("records that overtake, are doubled, were never sent or are missing are counted", () => {
  assert.deepEqual(check("a1 a2 a0 b0"), { overtaking: 2, doubled: 0, lost: 0 });
  assert.deepEqual(check("a0 a1 a1 a2 b0 b1"), { overtaking: 0, doubled: 2, lost: 0 });
  assert.deepEqual(check("a0 a1"), { overtaking: 0, doubled: 0, lost: 2 });
});
