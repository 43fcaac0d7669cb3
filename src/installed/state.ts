/**
 * The replicated state of this build. Every broker has all of it, because it may lead a partition whose protocol has no
 * listener there.
 */

import { compactionModules } from "../core/broker/compaction/compaction-module.js";
import { copiesModule } from "../core/broker/copies/state/copies-module.js";
import { groupOffsetsModule } from "../core/broker/group-offsets/group-offsets-module.js";
import { fenceModule } from "../core/broker/growth/fence-state.js";
import type { PartitionModule } from "../core/broker/partition/partition-module.js";
import { producersModule } from "../core/broker/producers/producers-module.js";
import { flowsModule } from "../core/broker/queues/flows/flow-state.js";
import type { QueuePolicies } from "../core/broker/queues/queue-policy.js";
import { queuesModule } from "../core/broker/queues/queues-module.js";
import { tiersModule } from "../core/broker/tiers/state/tier-state.js";
import { transactionModules } from "../core/broker/transactions/transaction-modules.js";
import type { ProtocolSection } from "../core/cluster/metadata/protocol-sections.js";
import type { SectionKey } from "../core/cluster/metadata/section-key.js";
import { AmqpObjects } from "../protocols/amqp/state/amqp-objects.js";
import { amqpQueuePolicy } from "../protocols/amqp/state/amqp-queue-policy.js";
import { kafkaGroupsModule } from "../protocols/kafka/state/groups/kafka-groups-module.js";
import { MqttMappings } from "../protocols/mqtt/state/mappings/mqtt-mappings.js";
import { mqttRetainedModule } from "../protocols/mqtt/state/retained/retained-module.js";
import { mqttSessionsModule } from "../protocols/mqtt/state/sessions/mqtt-sessions-module.js";
import { rocketmqHalfMessagesModule } from "../protocols/rocketmq/state/half-messages-module.js";

/**
 * All partition modules. Their sections in partition snapshots have this order, and they apply an entry in this order.
 * The order never changes.
 */
export const installedModules: readonly PartitionModule[] = [
  producersModule,
  groupOffsetsModule,
  queuesModule,
  kafkaGroupsModule,
  mqttSessionsModule,
  ...transactionModules,
  copiesModule,
  mqttRetainedModule,
  flowsModule,
  rocketmqHalfMessagesModule,
  tiersModule,
  ...compactionModules,
  fenceModule,
];

/** The sections of protocols in the cluster metadata, in their order in a snapshot. */
// biome-ignore format: one line for each protocol
export const installedSections: readonly SectionKey<ProtocolSection>[] = [
  AmqpObjects,
  MqttMappings,
];

export const installedQueuePolicies: QueuePolicies = {
  served: amqpQueuePolicy,
};
