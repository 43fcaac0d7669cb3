import { EntryKind } from "../../../../base/records/entry-kind.js";
import type { PartitionModule } from "../../../../core/broker/partition/partition-module.js";
import { RetainedState } from "./retained-state.js";

export const mqttRetainedModule: PartitionModule = {
  name: "mqtt-retained",
  entryKinds: [EntryKind.retainedMessages],
  section: { tag: 17, version: 1 },
  stateClass: RetainedState,
};
