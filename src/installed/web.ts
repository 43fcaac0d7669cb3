import type { ProtocolPages } from "../console/web/shell/protocol-pages.ts";
import { amqpPages } from "../protocols/amqp/web/amqp-pages.tsx";
import { mqttPages } from "../protocols/mqtt/web/mqtt-pages.tsx";
import { rocketmqPages } from "../protocols/rocketmq/web/rocketmq-pages.tsx";

/** The protocols' pages in the console. This list runs in the browser. */
export const protocolPages: readonly ProtocolPages[] = [
  // The navigation keeps this order.
  amqpPages,
  mqttPages,
  rocketmqPages,
];
