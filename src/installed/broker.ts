import { amqpProtocol } from "../protocols/amqp/amqp-protocol.ts";
import { kafkaProtocol } from "../protocols/kafka/kafka-protocol.ts";
import { mqttProtocol } from "../protocols/mqtt/mqtt-protocol.ts";
import type { Protocol } from "../protocols/protocol.ts";
import { rocketmqProtocol } from "../protocols/rocketmq/rocketmq-protocol.ts";

/** The protocols that a broker runs. They start and stop in this order. */
export const protocols: readonly Protocol[] = [
  // One line for each, so that a protocol can be removed by deleting the lines with its name.
  kafkaProtocol,
  amqpProtocol,
  mqttProtocol,
  rocketmqProtocol,
];
