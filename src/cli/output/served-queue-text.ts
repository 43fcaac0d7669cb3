/** Names the AMQP queue of a topic or a queue group. The output of clusters without AMQP has no such column or row. */
import type { ScopedName } from "../../base/queues/served-queue.ts";
import { printable } from "../../base/text/printable.ts";
import { type Displayed, partitionTitle } from "../../base/topics/display-name.ts";
import { isForPerson } from "./print.ts";

type Row = readonly [string, string];

export const servedQueueHead = (rows: readonly { readonly amqpQueue?: ScopedName }[]): string[] =>
  rows.some(({ amqpQueue }) => amqpQueue) ? ["AMQP QUEUE"] : [];

export const servedQueueCell = (queue: ScopedName | undefined): string[] =>
  queue === undefined ? [] : [printable(`${queue.name} in ${queue.vhost}`)];

export const servedQueueRows = (queue: ScopedName | undefined): Row[] =>
  servedQueueCell(queue).map((text) => ["AMQP queue", text]);

/** Scripts get `TOPIC/PARTITION` also for an AMQP queue, because commands take a partition by these two. */
export const partitionCell = ({ topic, partition, display }: Displayed & { readonly partition: number }): string =>
  partitionTitle({ topic, partition, display: isForPerson() ? display : undefined });
