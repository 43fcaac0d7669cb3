import type { Route } from "../console/api/routes.ts";
import { amqpRoutes } from "../protocols/amqp/tools/amqp-routes.ts";
import { mqttRoutes } from "../protocols/mqtt/tools/mqtt-routes.ts";
import { rocketmqRoutes } from "../protocols/rocketmq/tools/rocketmq-routes.ts";

/** The requests of the protocols' pages in the console. */
export const protocolRoutes: readonly Route[] = [
  // No two routes match the same request, so the order does not matter.
  ...amqpRoutes,
  ...mqttRoutes,
  ...rocketmqRoutes,
];
