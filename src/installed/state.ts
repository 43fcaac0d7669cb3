/**
 * The replicated state of this build. Every broker has all of it, because it may lead a partition whose protocol has no
 * listener there.
 */

import { compactionModules } from "../core/broker/compaction/compaction-module.ts";
import { copiesModule } from "../core/broker/copies/state/copies-module.ts";
import { groupOffsetsModule } from "../core/broker/group-offsets/group-offsets-module.ts";
import { fenceModule } from "../core/broker/growth/fence-state.ts";
import type { PartitionModule } from "../core/broker/partition/partition-module.ts";
import { producersModule } from "../core/broker/producers/producers-module.ts";
import { flowsModule } from "../core/broker/queues/flows/flow-state.ts";
import type { QueuePolicies } from "../core/broker/queues/queue-policy.ts";
import { queuesModule } from "../core/broker/queues/queues-module.ts";
import { tiersModule } from "../core/broker/tiers/state/tier-state.ts";
import { transactionModules } from "../core/broker/transactions/transaction-modules.ts";
import type { ProtocolSection } from "../core/cluster/metadata/protocol-sections.ts";
import type { SectionKey } from "../core/cluster/metadata/section-key.ts";
import { AmqpObjects } from "../protocols/amqp/state/amqp-objects.ts";
import { amqpQueuePolicy } from "../protocols/amqp/state/amqp-queue-policy.ts";
import { kafkaGroupsModule } from "../protocols/kafka/state/groups/kafka-groups-module.ts";
import { MqttMappings } from "../protocols/mqtt/state/mappings/mqtt-mappings.ts";
import { mqttRetainedModule } from "../protocols/mqtt/state/retained/retained-module.ts";
import { mqttSessionsModule } from "../protocols/mqtt/state/sessions/mqtt-sessions-module.ts";
import { rocketmqHalfMessagesModule } from "../protocols/rocketmq/state/half-messages-module.ts";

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
