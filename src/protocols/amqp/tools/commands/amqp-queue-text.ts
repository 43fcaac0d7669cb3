/** Names the AMQP queue of a topic or a queue group. The output of clusters without AMQP has no such column or row. */
import { printable } from "../../../../base/text/fit-text.js";
import type { AmqpName } from "../../../../client/index.js";

export const amqpQueueHead = (rows: readonly { readonly amqpQueue?: AmqpName }[]): string[] => (rows.some(({ amqpQueue }) => amqpQueue) ? ["AMQP QUEUE"] : []);

export const amqpQueueCell = (queue: AmqpName | undefined): string[] => (queue === undefined ? [] : [printable(`${queue.name} in ${queue.vhost}`)]);

export const amqpQueueRow = (queue: AmqpName | undefined): (readonly [string, string])[] => amqpQueueCell(queue).map((text) => ["AMQP queue", text]);
