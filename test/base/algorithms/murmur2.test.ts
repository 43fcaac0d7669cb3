import assert from "node:assert/strict";
import { test } from "node:test";
import { murmur2, partitionOfKey } from "../../../src/base/algorithms/murmur2.ts";
import * as fc from "../../support/fast-check.ts";

// From Apache Kafka's UtilsTest.testMurmur2.
const published: readonly (readonly [string, number])[] = [
  ["21", -973932308],
  ["foobar", -790332482],
  ["a-little-bit-long-string", -985981536],
  ["a-little-bit-longer-string", -1486304829],
  ["lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58897971],
  ["abc", 479470107],
];

test("hashes equal those of Kafka", () => {
  for (const [key, hash] of published) assert.equal(murmur2(Buffer.from(key)), hash, key);
});

test("the partition of a key is its hash without the sign, modulo the number of partitions", async () => {
  assert.equal(partitionOfKey(Buffer.from("foobar"), 10), (-790332482 & 0x7fffffff) % 10);
  await fc.assert(
    fc.property(fc.uint8Array(), fc.integer({ min: 1, max: 10_000 }), (key, partitions) => {
      const partition = partitionOfKey(key, partitions);
      assert.ok(Number.isInteger(partition) && partition >= 0 && partition < partitions);
    }),
  );
});
