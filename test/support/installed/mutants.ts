import { amqpMutants } from "../../protocols/amqp/simulation/amqp-mutants.js";
import { amqpRuleMutants } from "../../protocols/amqp/simulation/rules/amqp-rule-mutants.js";
import { kafkaMutants } from "../../protocols/kafka/simulation/kafka-mutants.js";
import { mqttMutants } from "../../protocols/mqtt/simulation/mqtt-mutants.js";
import { halfMessageMutants as rocketmqHalfMutants } from "../../protocols/rocketmq/simulation/half-message-mutants.js";
import { remotingMutants as rocketmqRemotingMutants } from "../../protocols/rocketmq/simulation/remoting/remoting-mutants.js";
import { rocketmqMutants } from "../../protocols/rocketmq/simulation/rocketmq-mutants.js";
import { rocketmqRuleMutants } from "../../protocols/rocketmq/simulation/rocketmq-rule-mutants.js";
import { togetherRuleMutants } from "../../protocols/together/simulation/crossing-mutants.js";
import type { Mutant } from "../../simulation/mutants/mutant.js";

export const protocolMutants: readonly Mutant[] = [
  // In the order of the report.
  ...kafkaMutants,
  ...amqpMutants,
  ...mqttMutants,
  ...rocketmqMutants,
  ...rocketmqHalfMutants,
  ...rocketmqRemotingMutants,
  ...amqpRuleMutants,
  ...rocketmqRuleMutants,
  ...togetherRuleMutants,
];
