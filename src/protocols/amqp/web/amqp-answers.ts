/**
 * The JSON that the console's pages for AMQP exchange with their server, below `/api`.
 *
 * | Request | Response |
 * | --- | --- |
 * | `GET /amqp` | `AmqpAnswer` |
 * | `GET /amqp/objects?kind=&vhost=&source=&contains=&order=&after=&pageSize=` | `StatisticsPage` of the client's `AmqpObjects[kind]` |
 */
import type { AmqpObjects } from "../client/public-types.js";

export interface AmqpAnswer {
  readonly vhosts: readonly AmqpObjects["vhost"][];
}
