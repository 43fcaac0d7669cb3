import { EntryKind } from "../../../base/records/entry-kind.js";
import { jobIndexOf } from "../formats/merged-index.js";
import type { PartitionModule } from "../partition/partition-module.js";
import { QueueState } from "./state/queue-state.js";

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
