import { EntryKind } from "../../../../base/records/entry-kind.js";
import type { PartitionModule } from "../../../../core/broker/partition/partition-module.js";
import { StoredGroups } from "./stored-groups.js";

/** `LocalKafkaGroups` manages the partitions that this broker leads. */
export const kafkaGroupsModule: PartitionModule = {
  name: "kafka-groups",
  entryKinds: [EntryKind.kafkaGroupSteps],
  section: { tag: 13, version: 1 },
  stateClass: StoredGroups,
};
