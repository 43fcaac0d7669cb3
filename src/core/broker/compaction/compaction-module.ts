import { EntryKind } from "../../../base/records/entry-kind.ts";
import type { PartitionModule } from "../partition/partition-module.ts";
import { ChunkDirectory } from "./chunk-directory.ts";
import { PassState } from "./pass-state.ts";

/** `Compactor` manages the partitions that this broker leads, because they share the memory for keys. */
export const compactionModules: readonly PartitionModule[] = [
  { name: "compaction-chunks", entryKinds: [], section: { tag: 11, version: 1 }, stateClass: ChunkDirectory },
  {
    name: "compaction-pass",
    entryKinds: [EntryKind.compactionBegin, EntryKind.compactionStep],
    section: { tag: 12, version: 1 },
    stateClass: PassState,
  },
];
