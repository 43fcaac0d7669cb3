import { EntryKind } from "../../../../base/records/entry-kind.js";
import type { PartitionModule } from "../../../../core/broker/partition/partition-module.js";
import { CoordinatorState } from "./coordinator-state.js";

/** `service/coordinator` manages the partitions that this broker leads. */
export const mqttSessionsModule: PartitionModule = {
  name: "mqtt-sessions",
  entryKinds: [EntryKind.mqttSteps],
  section: { tag: 16, version: 1 },
  stateClass: CoordinatorState,
};
