import assert from "node:assert/strict";
import { test } from "node:test";
import type { Chunk } from "../../../src/tools/backup/manifest.ts";
import { type PartitionNow, usableChain } from "../../../src/tools/backup/usable-chain.ts";

const smallChunk = (from: number, to: number): Chunk => ({ from, to, bytes: 100 }) as Chunk;

test("a small last chunk is read again with new records, unless compaction has removed some of its offsets", () => {
  const now: PartitionNow = {
    topic: { settings: { cleanup: "delete" }, version: 1 },
    startOffset: 0,
    settledOffset: 30,
    isStored: () => true,
  };
  const chain = { chunks: [smallChunk(0, 10), smallChunk(10, 20)], to: 20, sinceMs: 0, version: 1, fullBytes: 200 };
  assert.deepEqual(
    [0, 10, 11].map((compactedOffset) => usableChain({ ...chain, compactedOffset }, now)?.to),
    [10, 10, 20],
  );
});
