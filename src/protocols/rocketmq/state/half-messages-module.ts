import { EntryKind } from "../../../base/records/entry-kind.ts";
import { commitsHalfMessage } from "../../../core/broker/formats/half-index.ts";
import type { PartitionModule } from "../../../core/broker/partition/partition-module.ts";
import { HalfState } from "./half-state.ts";

/** `LocalHalfMessages` manages the partitions that this broker leads, because they share a limit. */
export const rocketmqHalfMessagesModule: PartitionModule = {
  name: "half-messages",
  entryKinds: [EntryKind.halfSteps],
  isChangedBy: commitsHalfMessage,
  section: { tag: 21, version: 1 },
  stateClass: HalfState,
};
