import { amqpProtocol } from "../protocols/amqp/amqp-protocol.js";
import { kafkaProtocol } from "../protocols/kafka/kafka-protocol.js";
import { mqttProtocol } from "../protocols/mqtt/mqtt-protocol.js";
import type { Protocol } from "../protocols/protocol.js";
import { rocketmqProtocol } from "../protocols/rocketmq/rocketmq-protocol.js";

/** The protocols that a broker runs. They start and stop in this order. */
export const protocols: readonly Protocol[] = [
  // One line for each, so that a protocol can be removed by deleting the lines with its name.
  kafkaProtocol,
  amqpProtocol,
  mqttProtocol,
  rocketmqProtocol,
];
