import { QuireError } from "../../../../base/errors.ts";
import type { AmqpName, Quire } from "../../../../client/index.ts";

/**
 * Counts the dead letters that their exchange has not taken yet. No list of AMQP shows them. Returns 0 if the user may
 * not see the queue's group.
 */
export async function waitingDeadLetters(quire: Quire, { vhost, name }: AmqpName): Promise<number> {
  try {
    const queues = await quire.amqp().list("queue", { vhost, contains: name });
    const { topic, group } = queues.find((queue) => queue.name === name) ?? {};
    return topic === undefined || group === undefined
      ? 0
      : (await quire.topic(topic).queue(group).describe()).unwrittenDeadLetters;
  } catch (thrown) {
    if (thrown instanceof QuireError) return 0;
    throw thrown;
  }
}
