import { amqpFeatures } from "../../protocols/amqp/simulation/amqp-features.js";
import { amqpSimulation } from "../../protocols/amqp/simulation/amqp-simulation.js";
import { amqpRules } from "../../protocols/amqp/simulation/rules/amqp-rules.js";
import { kafkaFeatures } from "../../protocols/kafka/simulation/kafka-features.js";
import { kafkaRules } from "../../protocols/kafka/simulation/kafka-rules.js";
import { mqttFeatures } from "../../protocols/mqtt/simulation/mqtt-features.js";
import { mqttRules } from "../../protocols/mqtt/simulation/mqtt-rules.js";
import { mqttSimulation } from "../../protocols/mqtt/simulation/mqtt-simulation.js";
import { rocketmqFeatures } from "../../protocols/rocketmq/simulation/rocketmq-features.js";
import { rocketmqRules } from "../../protocols/rocketmq/simulation/rocketmq-rules.js";
import { rocketmqSimulation } from "../../protocols/rocketmq/simulation/rocketmq-simulation.js";
import { togetherRules } from "../../protocols/together/simulation/crossing-rules.js";
import type { Feature } from "../../simulation/run/mix/feature.js";
import type { SimulatedProtocol } from "../../simulation/run/simulated-protocol.js";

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
