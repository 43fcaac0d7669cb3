/** The kinds of stored state, which the commands pass to the engines of backups, mirrors and cluster files. */
import { amqpKind } from "../protocols/amqp/tools/amqp-kind.ts";
import { kafkaKinds } from "../protocols/kafka/tools/kafka-kinds.ts";
import { mqttKinds } from "../protocols/mqtt/tools/mqtt-kinds.ts";
import { rocketmqKind } from "../protocols/rocketmq/tools/rocketmq-kind.ts";
import { coreKinds } from "../tools/state-kinds/core-kinds.ts";
import type { StateKind } from "../tools/state-kinds/state-kind.ts";

export const stateKinds: readonly StateKind[] = [
  // In the order of the commands' messages, and of the table in docs/reference/stored-state.md.
  ...coreKinds,
  ...kafkaKinds,
  amqpKind,
  rocketmqKind,
  ...mqttKinds,
];

/** The other source of a mirror, besides a Quire cluster. */
export const loadKafkaSource = () => import("../protocols/kafka/tools/mirror/with-kafka-source.ts");
