import { EntryKind } from "../../../../base/records/entry-kind.ts";
import type { PartitionModule } from "../../../../core/broker/partition/partition-module.ts";
import { RetainedState } from "./retained-state.ts";

export const mqttRetainedModule: PartitionModule = {
  name: "mqtt-retained",
  entryKinds: [EntryKind.retainedMessages],
  section: { tag: 17, version: 1 },
  stateClass: RetainedState,
};
