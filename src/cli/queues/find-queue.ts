/** Finds the queue group that a command names. */
import { QuireError } from "../../base/errors.js";
import { checkQueueGroupName } from "../../base/names.js";
import type { Queue, QueueDescription, Quire } from "../../client/index.js";
import { type ConnectionArgs, withQuire } from "../options/connection.js";

export const queueArgument = {
  group: { type: "string", demandOption: true, describe: "Name of the queue group" },
} as const;

export const queueTopicOption = {
  topic: {
    type: "string",
    requiresArg: true,
    describe: "Topic of the group. Needed only if several topics have a group with this name",
  },
} as const;

export interface QueueName {
  readonly group: string;
  readonly topic: string | undefined;
}

const TOPICS_SHOWN_MAX = 10;

/** @throws QuireError INVALID_NAME, GROUP_NOT_FOUND, TOPIC_NOT_FOUND, and INVALID_FIELD if the name is ambiguous */
export async function findQueue(quire: Quire, { group, topic }: QueueName): Promise<QueueDescription> {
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
  const ofTopic = (await quire.queues({ topic: group })).map((queue) => queue.group);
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
  // The original error matters more than a failure of this lookup, which older brokers do not support.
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
): Promise<T> =>
  withQuire(args, async (quire) => {
    const found = await findQueue(quire, args);
    return await run(quire.topic(found.topic).queue(found.group), found);
  });

/** `queue group mailer of topic emails` */
export const queueTitle = ({ group, topic }: { readonly group: string; readonly topic: string }): string =>
  `queue group ${group} of topic ${topic}`;

/** Returns the arguments with which a further command names the same group. */
export const queueWords = ({ group, topic }: QueueName): string =>
  topic === undefined ? group : `${group} --topic ${topic}`;
