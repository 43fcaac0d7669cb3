import type { ProtocolSettings } from "../base/settings/protocol-settings.ts";
import { amqpSettings } from "../protocols/amqp/model/amqp-settings.ts";
import { kafkaSettings } from "../protocols/kafka/model/kafka-settings.ts";
import { mqttSettings } from "../protocols/mqtt/model/mqtt-settings.ts";
import { rocketmqSettings } from "../protocols/rocketmq/model/rocketmq-settings.ts";

/** The listeners and settings of the protocols. */
export const protocolSettings: readonly ProtocolSettings[] = [
  // Help texts and `quire config` keep this order.
  kafkaSettings,
  amqpSettings,
  mqttSettings,
  rocketmqSettings,
];
