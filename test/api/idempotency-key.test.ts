import assert from "node:assert/strict";
import { test } from "node:test";
import { keyedRequest } from "../../src/api/idempotency-key.ts";
import { hasOtherOwner, ownedId, ownerMarkOf, reservedNumberOf } from "../../src/base/access/producer-owner.ts";
import { producersToForget } from "../../src/core/broker/producers/producers-to-forget.ts";

const idsOf = (user: string | undefined, count: number): number[] =>
  Array.from({ length: count }, (_, key) => keyedRequest(`key ${key}`, user, []).producer.producerId);

test("each pair of a user and a key has its own id, which no caller may name", () => {
  const ids = ["ada", "bob", undefined].flatMap((user) => idsOf(user, 5_000));

  assert.equal(new Set(ids).size, 15_000);
  assert.ok(ids.every((id) => Number.isSafeInteger(id) && hasOtherOwner(id, "ada")));
});

test("a flood of keys displaces neither its user's producers nor the keys of others", () => {
  const flood = idsOf("ada", 1_000);
  const table = [ownedId(1, "ada"), ownedId(2, "ada"), 7, ...idsOf("bob", 20), ...flood];

  assert.deepEqual(producersToForget(table, table.length, ownerMarkOf), flood.slice(0, 16));
});

test("a recovery continues the counter of ids after the reserved numbers, and not after hashes", () => {
  assert.deepEqual([7, ownedId(8, "ada"), ...idsOf("ada", 1)].map(reservedNumberOf), [7, 8, 0]);
});
