import { EntryKind } from "../../replica/replica-ports.ts";
import { housekeepingMs, type PartitionModule } from "../partition/partition-module.ts";
import { GroupOffsetTable } from "./group-offset-table.ts";
import { GroupOffsetWriter } from "./group-offset-writer.ts";

/**
 * The committed offsets of consumer groups. Each commit is written to the log of the partition to which its offset
 * belongs.
 *
 * Before a new owner reads a partition, it requests the group's committed offset. The leader first writes a claim with
 * the owner's generation into the log, and answers with the offset that is committed at that point. After a claim,
 * commits of earlier owners have no effect. The leader also refuses a commit if the cluster metadata names another
 * owner. This check alone would not be enough, because the metadata may be out of date.
 *
 * A claim also contains the generation that was the cluster's newest when the group was created. An offset from that
 * generation or an older one belongs to a deleted group with the same name, and is removed.
 *
 * A single commit takes about 150 bytes of the log. If 100 commits arrive together, each takes about 30 bytes.
 * Retention deletes these entries together with the records before them. Segments without records at the beginning of
 * the log are deleted after the next snapshot (`core/replica/snapshots.ts`), so that the log of a partition without
 * records stays small.
 */
export const groupOffsetsModule: PartitionModule = {
  name: "group-offsets",
  entryKinds: [EntryKind.groupOffsets],
  section: { tag: 3, version: 1 },
  stateClass: GroupOffsetTable,
  mayPark: true,
  leadershipClass: GroupOffsetWriter,
  tickMs: housekeepingMs,
};
