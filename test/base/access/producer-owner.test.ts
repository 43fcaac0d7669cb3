import assert from "node:assert/strict";
import { test } from "node:test";
import { hasOtherOwner, hasOwner, ownedId, SERIAL_NUMBERS } from "../../../src/base/access/producer-owner.ts";

test("an id names its owner in every release, and has at most the 15 digits that released clients parse", () => {
  assert.equal(ownedId(7, "ada"), 516_308_756_070_407);
  for (let user = 0; user < 1_000; user++) {
    const id = ownedId(3 * SERIAL_NUMBERS - 1, `user-${user}`);
    assert.ok(id < 10 ** 15);
    assert.deepEqual([hasOtherOwner(id, `user-${user}`), hasOtherOwner(id, "ada")], [false, true]);
  }
});

test("an id of an earlier release or of a caller without a login has no owner", () => {
  for (const id of [ownedId(7, undefined), 2 ** 40])
    assert.deepEqual([hasOwner(id), hasOtherOwner(id, "ada")], [false, false]);
});
