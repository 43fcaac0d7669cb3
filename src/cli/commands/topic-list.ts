import { command } from "../command-line/command.js";
import { connectionOptions, withQuire } from "../options/connection.js";
import { jsonOption, prefixOption } from "../options/shared-options.js";
import { print, printJson, table } from "../output/print.js";
import { servedQueueCell, servedQueueHead } from "../output/served-queue-text.js";

export const topicListCommand = command({
  usage: "topic list",
  summary: "List topics",
  options: { ...prefixOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 topic list --prefix orders.", "topics whose names begin with orders."]],
  async run(args) {
    const topics = await withQuire(args, (quire) => quire.topics({ prefix: args.prefix }));
    if (args.json) return printJson(topics);
    if (topics.length === 0) return print("No topics. To create one: quire topic create NAME");
    print(
      table(
        ["TOPIC", "PARTITIONS", "N", "W", "R", "FLUSH", ...servedQueueHead(topics)],
        topics.map(({ name, partitions, replicas, writeQuorum, readQuorum, settings, amqpQueue }) => [
          name,
          partitions,
          replicas,
          writeQuorum,
          readQuorum,
          settings.flush ?? "batch",
          ...servedQueueCell(amqpQueue),
        ]),
      ),
    );
  },
});
