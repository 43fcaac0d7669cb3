import type { ProtocolPages } from "../console/web/shell/protocol-pages.js";
import { amqpPages } from "../protocols/amqp/web/amqp-pages.js";
import { mqttPages } from "../protocols/mqtt/web/mqtt-pages.js";
import { rocketmqPages } from "../protocols/rocketmq/web/rocketmq-pages.js";

/** The protocols' pages in the console. This list runs in the browser. */
export const protocolPages: readonly ProtocolPages[] = [
  // The navigation keeps this order.
  amqpPages,
  mqttPages,
  rocketmqPages,
];
