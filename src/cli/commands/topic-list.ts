import { command } from "../command-line/command.js";
import { connectionOptions, withQuire } from "../options/connection.js";
import { jsonOption, prefixOption } from "../options/shared-options.js";
import { plural, print, printJson, printMessage, table } from "../output/print.js";
import { servedQueueCell, servedQueueHead } from "../output/served-queue-text.js";

export const topicListCommand = command({
  usage: "topic list",
  summary: "List topics",
  options: {
    all: { type: "boolean", default: false, describe: "Also list derived topics, as --prefix and --json do" },
    ...prefixOption,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [["$0 topic list --prefix orders.", "topics whose names begin with orders."]],
  async run(args) {
    const found = await withQuire(args, (quire) => quire.topics({ prefix: args.prefix }));
    if (args.json) return printJson(found);
    if (found.length === 0) return print("No topics. To create one: quire topic create NAME");
    const topics = args.all || args.prefix !== "" ? found : found.filter(({ display }) => display?.isDerived !== true);
    if (topics.length > 0)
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
    if (topics.length < found.length)
      printMessage(
        `--all also lists ${plural(found.length - topics.length, "derived topic")}, ` +
          "such as those of AMQP queues, replies and dead letters.",
      );
  },
});
