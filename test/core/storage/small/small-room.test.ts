import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, MIB } from "../../../../src/base/limits.ts";
import { SmallRoom } from "../../../../src/core/storage/small/small-room.ts";

test("the limit of a small log falls as all small logs approach 64 MiB", () => {
  const room = new SmallRoom(32 * KIB);
  for (const [usedBytes, limit] of [
    [0, 32 * KIB],
    [60 * MIB, 4 * KIB],
    [64 * MIB, 0],
  ] as const) {
    room.usedBytes = usedBytes;
    assert.deepEqual([room.holds(limit), room.holds(limit + 1)], [true, false]);
  }
});
