import { EntryKind } from "../../../../base/records/entry-kind.ts";
import type { PartitionModule } from "../../../../core/broker/partition/partition-module.ts";
import { StoredGroups } from "./stored-groups.ts";

/** `LocalKafkaGroups` manages the partitions that this broker leads. */
export const kafkaGroupsModule: PartitionModule = {
  name: "kafka-groups",
  entryKinds: [EntryKind.kafkaGroupSteps],
  section: { tag: 13, version: 1 },
  stateClass: StoredGroups,
};
