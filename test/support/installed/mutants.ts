import { amqpMutants } from "../../protocols/amqp/simulation/amqp-mutants.ts";
import { amqpRuleMutants } from "../../protocols/amqp/simulation/rules/amqp-rule-mutants.ts";
import { kafkaMutants } from "../../protocols/kafka/simulation/kafka-mutants.ts";
import { mqttMutants } from "../../protocols/mqtt/simulation/mqtt-mutants.ts";
import { remotingMutants as rocketmqRemotingMutants } from "../../protocols/rocketmq/simulation/remoting/remoting-mutants.ts";
import { rocketmqMutants } from "../../protocols/rocketmq/simulation/rocketmq-mutants.ts";
import { rocketmqRuleMutants } from "../../protocols/rocketmq/simulation/rocketmq-rule-mutants.ts";
import { togetherRuleMutants } from "../../protocols/together/simulation/crossing-mutants.ts";
import type { Mutant } from "../../simulation/mutants/mutant.ts";

export const protocolMutants: readonly Mutant[] = [
  // In the order of the report.
  ...kafkaMutants,
  ...amqpMutants,
  ...mqttMutants,
  ...rocketmqMutants,
  ...rocketmqRemotingMutants,
  ...amqpRuleMutants,
  ...rocketmqRuleMutants,
  ...togetherRuleMutants,
];
