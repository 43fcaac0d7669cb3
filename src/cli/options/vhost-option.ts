/** Lets a command take the name of an AMQP queue or stream in place of the name of its topic. */
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { scopedTitle } from "../../base/topics/display-name.ts";
import type { Quire } from "../../client/index.ts";
import { type ConnectionArgs, withQuire } from "./connection.ts";

export const vhostOption = {
  vhost: {
    type: "string",
    requiresArg: true,
    describe: "Read the name as that of an AMQP queue or stream in this virtual host",
  },
} as const;

/** Returns the arguments with the name of the topic. @throws QuireError TOPIC_NOT_FOUND */
export async function withTopicName<
  Args extends ConnectionArgs & { readonly topic: string; readonly vhost: string | undefined },
>(args: Args): Promise<Args> {
  const { topic: name, vhost } = args;
  return vhost === undefined ? args : { ...args, topic: await withQuire(args, (quire) => topicOf(quire, name, vhost)) };
}

export async function topicOf(quire: Quire, name: string, vhost: string): Promise<string> {
  const search = { contains: name.slice(0, limits.topicNameLength), pageSize: limits.pageSize };
  let after: string | undefined = "";
  while (after !== undefined) {
    const { items, next } = await quire.statistics().topics({ ...search, after: after as string });
    const found = items.find(({ display }) => display?.name === name && display.vhost === vhost);
    if (found !== undefined) return found.topic;
    after = next;
  }
  // The statistics lack a topic that is a second old.
  const owned = (await quire.topics()).find(({ amqpQueue }) => amqpQueue?.name === name && amqpQueue.vhost === vhost);
  if (owned !== undefined) return owned.name;
  throw new QuireError(
    "TOPIC_NOT_FOUND",
    `no topic belongs to an ${scopedTitle("AMQP queue or stream", { vhost, name })}; ` +
      "quire topic list --all shows the topics",
  );
}
