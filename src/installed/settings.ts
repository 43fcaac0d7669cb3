import type { ProtocolSettings } from "../base/settings/protocol-settings.js";
import { amqpSettings } from "../protocols/amqp/model/amqp-settings.js";
import { kafkaSettings } from "../protocols/kafka/model/kafka-settings.js";
import { mqttSettings } from "../protocols/mqtt/model/mqtt-settings.js";
import { rocketmqSettings } from "../protocols/rocketmq/model/rocketmq-settings.js";

/** The listeners and settings of the protocols. */
export const protocolSettings: readonly ProtocolSettings[] = [
  // Help texts and `quire config` keep this order.
  kafkaSettings,
  amqpSettings,
  mqttSettings,
  rocketmqSettings,
];
