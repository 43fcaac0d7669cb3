import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../../src/base/ids.ts";
import { limits } from "../../../../src/base/limits.ts";
import {
  decodeGroupOffsetsEntry,
  encodeGroupOffsetsEntry,
  type GroupOffsetChange,
  groupOffsetChangeBytes,
} from "../../../../src/core/broker/group-offsets/group-offsets-entry.ts";
import * as fc from "../../../support/fast-check.ts";
import { refusal } from "../../../support/refusals.ts";

const group = fc.stringMatching(/^[a-z0-9._-]{1,249}$/);
const number = fc.maxSafeNat();
const plain = { noNullPrototype: true } as const;
const change: fc.Arbitrary<GroupOffsetChange> = fc.oneof(
  fc.record({ kind: fc.constant("claim" as const), group, generation: number, since: number }, plain),
  fc.record(
    {
      kind: fc.constantFrom("commit" as const, "reset" as const),
      group,
      generation: number,
      offset: number.map(offset),
    },
    plain,
  ),
  fc.record({ kind: fc.constant("forget" as const), group, generation: number }, plain),
);

test("decoding an entry of group offsets returns what was encoded", async () => {
  await fc.assert(
    fc.property(number, fc.array(change, { maxLength: 20 }), (nowMs, changes) => {
      const body = encodeGroupOffsetsEntry({ nowMs, changes });
      assert.deepEqual(decodeGroupOffsetsEntry(body), { nowMs, changes });
      assert.equal(
        body.length,
        changes.reduce((sum, each) => sum + groupOffsetChangeBytes(each), 9),
      );
    }),
  );
});

test("the format of a newer release is refused, and an incomplete entry is a broken invariant", async () => {
  const body = encodeGroupOffsetsEntry({ nowMs: 1, changes: [{ kind: "forget", group: "billing", generation: 1 }] });
  const changed = (at: number, byte: number): Buffer => {
    const copy = Buffer.from(body);
    copy[at] = byte;
    return copy;
  };
  await refusal("UNSUPPORTED", () => decodeGroupOffsetsEntry(changed(0, 2)));
  await refusal("UNSUPPORTED", () => decodeGroupOffsetsEntry(changed(9, 5)));
  for (const end of [0, 8, 10, body.length - 1])
    assert.throws(() => decodeGroupOffsetsEntry(body.subarray(0, end)), { reason: "LOG_CORRUPT" });
});

test("the longest group name fits into an entry, and a longer name is a broken invariant", () => {
  const forget = (name: string): Buffer =>
    encodeGroupOffsetsEntry({ nowMs: 1, changes: [{ kind: "forget", group: name, generation: 1 }] });
  assert.equal(
    decodeGroupOffsetsEntry(forget("a".repeat(limits.topicNameLength))).changes[0]?.group.length,
    limits.topicNameLength,
  );
  assert.throws(() => forget("a".repeat(256)), { name: "InvariantError" });
});
