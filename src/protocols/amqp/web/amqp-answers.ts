/**
 * The JSON that the console's pages for AMQP exchange with their server, below `/api`.
 *
 * | Request | Response |
 * | --- | --- |
 * | `GET /amqp` | `AmqpAnswer` |
 * | `GET /amqp/objects?kind=&vhost=&source=&contains=&order=&after=&pageSize=` | `StatisticsPage` of the client's `AmqpObjects[kind]` |
 * | `GET /amqp/object?kind=&vhost=&name=` | the client's `AmqpDetails` |
 * | `POST /amqp/KIND/declare`, with the client's `AmqpDeclarations[KIND]` | `{}` |
 * | `POST /amqp/KIND/delete`, with the client's `AmqpNames[KIND]` | `CountAnswer` for a queue, or else `{}` |
 * | `POST /amqp/publish`, with `AmqpNewMessage` whose body is `NewData` | `PublishedAnswer` |
 * | `POST /amqp/queue/get`, with `{ vhost, name, count, mode }` | `GotAnswer` |
 * | `POST /amqp/queue/move`, with `{ vhost, name, to, count }` | the client's `AmqpMoved` |
 * | `POST /amqp/queue/purge`, with `{ vhost, name }` | `CountAnswer` |
 */
import type { Data } from "../../../console/api/messages.ts";
import type { AmqpGotMessage, AmqpObjects } from "../client/public-types.ts";

export interface AmqpAnswer {
  readonly vhosts: readonly AmqpObjects["vhost"][];
}

export interface PublishedAnswer {
  readonly routed: boolean;
}

/** `body` has all bytes that the broker has sent, which may be fewer than `bodyBytes`. */
export type ShownMessage = Omit<AmqpGotMessage, "body"> & { readonly body: Data };

export interface GotAnswer {
  readonly messages: readonly ShownMessage[];
}
