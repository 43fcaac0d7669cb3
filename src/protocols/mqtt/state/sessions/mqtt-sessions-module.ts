import { EntryKind } from "../../../../base/records/entry-kind.ts";
import type { PartitionModule } from "../../../../core/broker/partition/partition-module.ts";
import { CoordinatorState } from "./coordinator-state.ts";

/** `service/coordinator` manages the partitions that this broker leads. */
export const mqttSessionsModule: PartitionModule = {
  name: "mqtt-sessions",
  entryKinds: [EntryKind.mqttSteps],
  section: { tag: 16, version: 1 },
  stateClass: CoordinatorState,
};
