import { kafkaGroupsModule } from "../../protocols/kafka/state/groups/kafka-groups-module.js";
import { retainedModule } from "../../protocols/mqtt/state/retained/retained-module.js";
import { mqttSessionsModule } from "../../protocols/mqtt/state/sessions/mqtt-sessions-module.js";
import { halfMessagesModule } from "../../protocols/rocketmq/state/half-messages-module.js";
import { compactionModules } from "./compaction/compaction-module.js";
import { copiesModule } from "./copies/state/copies-module.js";
import { groupOffsetsModule } from "./group-offsets/group-offsets-module.js";
import type { PartitionModule } from "./partition/partition-module.js";
import { producersModule } from "./producers/producers-module.js";
import { flowsModule } from "./queues/flows/flow-state.js";
import { queuesModule } from "./queues/queues-module.js";
import { tiersModule } from "./tiers/state/tier-state.js";
import { transactionModules } from "./transactions/transaction-modules.js";

/** All partition modules. Their sections in partition snapshots have this order, and they apply an entry in this order. */
export const installedModules: readonly PartitionModule[] = [
  producersModule,
  groupOffsetsModule,
  queuesModule,
  kafkaGroupsModule,
  mqttSessionsModule,
  ...transactionModules,
  copiesModule,
  retainedModule,
  flowsModule,
  halfMessagesModule,
  tiersModule,
  ...compactionModules,
];
