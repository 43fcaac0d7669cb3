/** Names the AMQP queue of a topic or a queue group. The output of clusters without AMQP has no such column or row. */
import type { ScopedName } from "../../base/queues/served-queue.js";
import { printable } from "../../base/text/fit-text.js";

export const servedQueueHead = (rows: readonly { readonly amqpQueue?: ScopedName }[]): string[] =>
  rows.some(({ amqpQueue }) => amqpQueue) ? ["AMQP QUEUE"] : [];

export const servedQueueCell = (queue: ScopedName | undefined): string[] =>
  queue === undefined ? [] : [printable(`${queue.name} in ${queue.vhost}`)];

export const servedQueueRow = (queue: ScopedName | undefined): (readonly [string, string])[] =>
  servedQueueCell(queue).map((text) => ["AMQP queue", text]);
