/** Finds the queue group that a command names. */

import { QuireError } from "../../base/errors.ts";
import { ifGiven } from "../../base/if-given.ts";
import { checkQueueGroupName } from "../../base/names.ts";
import { printable } from "../../base/text/printable.ts";
import { optionWords, shellWord } from "../../base/text/shell-word.ts";
import { type Displayed, scopedTitle, titleOf } from "../../base/topics/display-name.ts";
import { queueWords as wordsOfFound } from "../../base/topics/name-words.ts";
import type { Queue, QueueDescription, QueueSummary, Quire } from "../../client/index.ts";
import { type ConnectionArgs, withQuire } from "../options/connection.ts";

export const queueArgument = {
  group: { type: "string", demandOption: true, describe: "Name of the queue group or AMQP queue" },
} as const;

export const queueTopicOption = {
  topic: {
    type: "string",
    requiresArg: true,
    describe: "Topic of the group. Needed only if several topics have a group with this name",
  },
  vhost: { type: "string", requiresArg: true, describe: "Read the name as that of an AMQP queue in this virtual host" },
} as const;

export interface QueueName {
  readonly group: string;
  readonly topic: string | undefined;
  readonly vhost?: string | undefined;
}

type Use = "read" | "change";

const TOPICS_SHOWN_MAX = 10;

/**
 * The name is that of a queue group, or else that of an AMQP queue. A change of an AMQP queue needs its virtual host:
 * otherwise, a command for a group that was deleted, or that the user may not see, would hit an unrelated queue.
 *
 * @throws QuireError INVALID_NAME, GROUP_NOT_FOUND, TOPIC_NOT_FOUND, and INVALID_FIELD if the name is ambiguous
 */
export async function findQueue(quire: Quire, name: QueueName, use: Use = "read"): Promise<QueueDescription> {
  const { group, vhost } = name;
  if (vhost !== undefined) {
    const [found] = await amqpQueuesNamed(quire, name);
    if (found !== undefined) return found;
    throw new QuireError(
      "GROUP_NOT_FOUND",
      `no queue group serves an ${scopedTitle("AMQP queue", { vhost, name: group })}; ` +
        "streams and temporary queues have none, and quire queue list shows the others",
    );
  }
  try {
    return await findGroup(quire, name);
  } catch (thrown) {
    if (!(thrown instanceof QuireError && ["GROUP_NOT_FOUND", "INVALID_NAME"].includes(thrown.reason))) throw thrown;
    // The original error matters more than a failure of this lookup.
    const [found, ...others] = await amqpQueuesNamed(quire, name).catch(() => []);
    if (found === undefined) throw thrown;
    if (use === "change") {
      const option = others.length === 0 ? optionWords("vhost", found.amqpQueue?.vhost ?? "/") : "--vhost";
      const message = `no queue group has this name; to change the AMQP queue '${group}', add ${option}`;
      throw new QuireError(thrown.reason, printable(message), { details: { group } });
    }
    if (others.length === 0) return found;
    const vhosts = [found, ...others].slice(0, TOPICS_SHOWN_MAX).map(({ amqpQueue }) => amqpQueue?.vhost);
    throw new QuireError(
      "INVALID_FIELD",
      printable(
        `${others.length + 1} virtual hosts have an AMQP queue '${group}' ` +
          `(${vhosts.join(", ")}${others.length < TOPICS_SHOWN_MAX ? "" : ", …"}); name one with --vhost`,
      ),
    );
  }
}

async function amqpQueuesNamed(quire: Quire, { group, topic, vhost }: QueueName): Promise<QueueDescription[]> {
  const named = await quire.queues({ displayName: group, ...ifGiven("topic", topic) });
  return named.filter(({ amqpQueue }) => amqpQueue?.name === group && amqpQueue.vhost === (vhost ?? amqpQueue.vhost));
}

async function findGroup(quire: Quire, { group, topic }: QueueName): Promise<QueueDescription> {
  checkQueueGroupName(group);
  if (topic !== undefined) return await quire.topic(topic).queue(group).describe();
  const found = await quire.queues({ group });
  if (found.length > 1) {
    const topics = found.slice(0, TOPICS_SHOWN_MAX).map((queue) => queue.topic);
    const more = found.length > topics.length ? ", …" : "";
    throw new QuireError(
      "INVALID_FIELD",
      `${found.length} topics have a queue group ${group} (${topics.join(", ")}${more}); name one with --topic`,
    );
  }
  if (found[0] !== undefined) return found[0];
  throw new QuireError("GROUP_NOT_FOUND", await whyMissing(quire, group), { details: { group } });
}

async function whyMissing(quire: Quire, group: string): Promise<string> {
  const isConsumerGroup = (await quire.groups().list({ prefix: group })).some(({ name }) => name === group);
  if (isConsumerGroup) return `${group} is a consumer group, not a queue group; use quire group describe ${group}`;
  const ofTopic = (await quire.queues({ topic: group })).map((queue) =>
    queueWords({ ...queue, topic: undefined }, queue),
  );
  if (ofTopic.length > 0) return `${group} is a topic; name one of its queue groups: ${ofTopic.join(", ")}`;
  return `there is no queue group ${group}; quire queue list shows the existing ones`;
}

/**
 * Throws the error of `quire group COMMAND` again. If the missing consumer group is a queue group, the error names the
 * command for it.
 */
export async function rethrowWithQueueHint(
  quire: Quire,
  thrown: unknown,
  { group, command }: { group: string; command: string },
): Promise<never> {
  if (!(thrown instanceof QuireError && thrown.reason === "GROUP_NOT_FOUND")) throw thrown;
  // The original error matters more than a failure of this lookup.
  const queues = await quire.queues({ group }).catch(() => []);
  if (queues.length === 0) throw thrown;
  throw new QuireError(
    "GROUP_NOT_FOUND",
    `${group} is a queue group, not a consumer group; use quire queue ${command} ${group}`,
    { details: { group } },
  );
}

/** Connects to the cluster, and calls `run` with the group and its present state. */
export const withQueue = <T>(
  args: ConnectionArgs & QueueName,
  run: (queue: Queue, found: QueueDescription) => Promise<T>,
  use: Use = "change",
): Promise<T> =>
  withQuire(args, async (quire) => {
    const found = await findQueue(quire, args, use);
    return await run(quire.topic(found.topic).queue(found.group), found);
  });

/** `queue group mailer of topic emails`, or `AMQP queue 'orders'`. */
export const queueTitle = ({ group, topic, display }: Displayed): string =>
  titleOf({ group, topic, display: display?.vhost ? display : undefined });

/** Names a group at the beginning of a sentence. */
export const queueSubject = (queue: Displayed): string =>
  queue.display?.vhost ? titleOf(queue) : `Queue group ${queue.group}`;

/** The name that commands take: that of the AMQP queue, or of the group. */
export const typedName = ({ group, display }: Pick<QueueSummary, "group" | "display">): string =>
  display?.vhost ? printable(display.name) : group;

/** Returns the arguments with which a further command names the same group, also to change it. */
export function queueWords({ group, topic, vhost }: QueueName, found?: QueueSummary): string {
  if (found?.amqpQueue !== undefined) return wordsOfFound(found);
  const options = [topic !== undefined && `--topic ${topic}`, vhost !== undefined && optionWords("vhost", vhost)];
  return printable([shellWord(group), ...options.filter(Boolean)].join(" "));
}
