import { amqpFeatures } from "../../protocols/amqp/simulation/amqp-features.ts";
import { amqpSimulation } from "../../protocols/amqp/simulation/amqp-simulation.ts";
import { amqpRules } from "../../protocols/amqp/simulation/rules/amqp-rules.ts";
import { kafkaFeatures } from "../../protocols/kafka/simulation/kafka-features.ts";
import { kafkaRules } from "../../protocols/kafka/simulation/kafka-rules.ts";
import { mqttFeatures } from "../../protocols/mqtt/simulation/mqtt-features.ts";
import { mqttRules } from "../../protocols/mqtt/simulation/mqtt-rules.ts";
import { mqttSimulation } from "../../protocols/mqtt/simulation/mqtt-simulation.ts";
import { rocketmqFeatures } from "../../protocols/rocketmq/simulation/rocketmq-features.ts";
import { rocketmqRules } from "../../protocols/rocketmq/simulation/rocketmq-rules.ts";
import { rocketmqSimulation } from "../../protocols/rocketmq/simulation/rocketmq-simulation.ts";
import { togetherRules } from "../../protocols/together/simulation/crossing-rules.ts";
import type { Feature } from "../../simulation/run/mix/feature.ts";
import type { SimulatedProtocol } from "../../simulation/run/simulated-protocol.ts";

/** The protocols whose clients `npm run sim` can run. */
export const simulatedProtocols: readonly SimulatedProtocol[] = [
  // In the order of the command's help.
  amqpSimulation,
  mqttSimulation,
  rocketmqSimulation,
];

/** What the protocols add to a mixed run. */
export const protocolFeatures: readonly Feature[] = [
  // One line for each protocol.
  ...kafkaFeatures,
  ...amqpFeatures,
  ...mqttFeatures,
  ...rocketmqFeatures,
  kafkaRules,
  amqpRules,
  mqttRules,
  rocketmqRules,
  togetherRules,
];
