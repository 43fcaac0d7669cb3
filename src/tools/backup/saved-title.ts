/** Names the topics of a backup in messages. */
import { scopedTitle } from "../../base/topics/display-name.ts";
import type { TopicDescription } from "../../client/index.ts";
import type { TopicBackup } from "./manifest.ts";

type Saved = Pick<TopicBackup, "name" | "amqpQueues">;

/** Returns `AMQP queue 'new orders'` if that queue owns the topic, because its users do not know the topic's name. */
export function ownerTitle({ amqpQueues }: Saved): string | undefined {
  const owner = amqpQueues?.find(({ ownsTopic }) => ownsTopic);
  return owner && scopedTitle(owner.group === undefined ? "AMQP stream" : "AMQP queue", owner);
}

/** @param name the name of the restored topic. Under another name, it is an ordinary topic */
export const savedTitle = (saved: Saved, name = saved.name): string =>
  (name === saved.name ? ownerTitle(saved) : undefined) ?? `topic ${name}`;

/** Names the topic in the cluster that is in the way of `saved`. */
export function foundTitle(found: Pick<TopicDescription, "name" | "amqpQueue" | "display">, saved: Saved): string {
  if (found.amqpQueue !== undefined) return scopedTitle(found.display?.kind ?? "AMQP queue", found.amqpQueue);
  const owner = found.name === saved.name ? ownerTitle(saved) : undefined;
  return owner === undefined ? `topic ${found.name}` : `topic ${found.name}, which ${owner} needs,`;
}

/** Returns `queue group mailer`, or the AMQP queue that the group serves. */
export function savedGroupTitle({ amqpQueues }: Saved, group: string): string {
  const served = amqpQueues?.find((queue) => queue.group === group);
  return served === undefined ? `queue group ${group}` : scopedTitle("AMQP queue", served);
}
