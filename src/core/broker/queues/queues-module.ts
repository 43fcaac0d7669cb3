import { EntryKind } from "../../../base/records/entry-kind.ts";
import { jobIndexOf } from "../formats/merged-index.ts";
import type { PartitionModule } from "../partition/partition-module.ts";
import { QueueState } from "./state/queue-state.ts";

/**
 * Queue groups. `LocalQueues` manages the partitions that this broker leads, because workers and limits span several of
 * them.
 */
export const queuesModule: PartitionModule = {
  name: "queues",
  entryKinds: [EntryKind.queueSteps, EntryKind.carriedRecords],
  isChangedBy: (batch) => jobIndexOf(batch) !== undefined,
  section: { tag: 4, version: 1 },
  stateClass: QueueState,
  mayPark: true,
};
