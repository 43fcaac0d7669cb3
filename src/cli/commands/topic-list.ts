import { type DisplayName, distinctName } from "../../base/topics/display-name.ts";
import type { TopicDescription } from "../../client/index.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption, prefixOption } from "../options/shared-options.ts";
import { isForPerson, plural, print, printJson, printMessage, table } from "../output/print.ts";
import { servedQueueCell, servedQueueHead } from "../output/served-queue-text.ts";
import { sortedByName } from "../output/sorted-by-name.ts";
import { pendingInList } from "../status/pending-changes.ts";

export const topicListCommand = command({
  usage: "topic list",
  summary: "List topics",
  options: {
    all: { type: "boolean", default: false, describe: "Also list derived topics. Only a terminal hides them" },
    ...prefixOption,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [["$0 topic list --prefix orders.", "topics whose names begin with orders."]],
  async run(args) {
    const { found, pending } = await withQuire(args, async (quire) => {
      const found = await quire.topics({ prefix: args.prefix, quorumsInEffect: true });
      return { found, pending: await pendingInList(quire, found) };
    });
    if (args.json) printJson(found);
    else printTopics(found, args.all || args.prefix !== "");
    for (const sentence of pending) printMessage(sentence);
  },
});

function printTopics(found: readonly TopicDescription[], withDerived: boolean): void {
  if (found.length === 0) return print("No topics. To create one: quire topic create NAME");
  const topics = isForPerson() ? shownTopics(found, withDerived) : found;
  const hasOwnNames = isForPerson() && topics.some(({ display }) => display?.vhost);
  if (topics.length > 0)
    print(
      table(
        ["TOPIC", "PARTITIONS", "N", "W", "R", "FLUSH", ...(hasOwnNames ? ["STORED AS"] : servedQueueHead(topics))],
        topics.map(({ name, partitions, replicas, writeQuorum, readQuorum, settings, amqpQueue, display }) => [
          hasOwnNames ? shownTopic({ name, display }) : name,
          partitions,
          replicas,
          writeQuorum,
          readQuorum,
          settings.flush ?? "batch",
          ...(hasOwnNames ? [display?.vhost ? name : ""] : servedQueueCell(amqpQueue)),
        ]),
      ),
    );
  if (topics.length < found.length)
    printMessage(
      `--all also lists ${plural(found.length - topics.length, "derived topic")}, ` +
        "such as those of AMQP queues, replies and dead letters.",
    );
}

const shownTopic = ({ name, display }: { name: string; display?: DisplayName | undefined }): string =>
  display?.vhost ? distinctName({ topic: name, display }) : name;

const shownTopics = (all: readonly TopicDescription[], withDerived: boolean): TopicDescription[] =>
  sortedByName(
    all.filter(({ display }) => withDerived || display?.isDerived !== true),
    shownTopic,
  );
