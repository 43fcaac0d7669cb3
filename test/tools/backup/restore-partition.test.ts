import assert from "node:assert/strict";
import { test } from "node:test";
import { plainHeader } from "../../../src/base/records/record-batch.ts";
import type { CopiedRange } from "../../../src/client/copy/copier.ts";
import type { CopyWriter } from "../../../src/client/copy/copy-writer.ts";
import { ChunkWriter } from "../../../src/tools/backup/chunk-writer.ts";
import { Destination } from "../../../src/tools/backup/destination.ts";
import type { Chunk } from "../../../src/tools/backup/manifest.ts";
import { restorePartition } from "../../../src/tools/backup/restore-partition.ts";
import type { RestorePoint } from "../../../src/tools/backup/restore-point.ts";
import { MemoryStore } from "../../core/object-store/memory-store.ts";

test("deleted records in a chunk from an earlier backup do not come back beside the jobs that queue groups have kept", async () => {
  const store = new MemoryStore();
  const chunksOf = (offsets: number[], to: number): Promise<Chunk[]> => {
    const chunks = new ChunkWriter(store, "id/0", 0);
    const records = Buffer.from("record");
    const batch = { ...plainHeader(records), recordCount: 1, records, jobs: Buffer.alloc(0) };
    chunks.add(
      offsets.map((baseOffset) => ({
        batch: { ...batch, baseOffset },
        term: 1,
        acceptedMs: 1,
        producerId: 0,
        epoch: 0,
      })),
    );
    return chunks.flush(to);
  };
  const partition = {
    startOffset: 3,
    endOffset: 5,
    carried: await chunksOf([1], 3),
    chunks: await chunksOf([0, 1, 2, 3, 4], 5),
    omitted: [],
    groups: [],
  };
  const written: number[] = [];
  const writer = {
    endOffset: 0,
    async write({ batches, nextOffset }: CopiedRange): Promise<void> {
      written.push(...batches.map(({ baseOffset }) => baseOffset));
      this.endOffset = nextOffset;
    },
  };
  const point = { lateEpochs: new Map() } as unknown as RestorePoint;
  const run = { destination: new Destination(store), point, signal: new AbortController().signal, advance: () => {} };
  await restorePartition(run, "id/0", partition, writer as unknown as CopyWriter);
  assert.deepEqual(written, [1, 3, 4]);
});
