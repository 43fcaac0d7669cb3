import type { SessionCall } from "../../../server/security/session-call.ts";
import { DEFAULT_EXCHANGE_NAME } from "../model/amqp-permissions.ts";
import type { StoredQueueInfo } from "../model/topology.ts";
import type { Published, Refusals } from "./amqp-queue.ts";

/** Counts the stored messages of a publisher for the topic of their queue, by exchange. */
export function countPublished(
  { subscriptions }: SessionCall,
  { topic, vhost }: Pick<StoredQueueInfo, "topic" | "vhost">,
  messages: readonly Published[],
  refusals: Refusals,
): void {
  let count = 0;
  for (let at = 0; at < messages.length; at++) {
    const { exchange } = (messages[at] as Published).message;
    if (refusals.size === 0 || !refusals.has(at)) count += 1;
    if (count === 0 || messages[at + 1]?.message.exchange === exchange) continue;
    subscriptions?.wrote(topic, count, { vhost, name: exchange || DEFAULT_EXCHANGE_NAME });
    count = 0;
  }
}
