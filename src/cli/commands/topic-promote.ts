import { promote } from "../../tools/mirror/promote.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { plural, print, printJson } from "../output/print.ts";

export const topicPromoteCommand = command({
  usage: "topic promote <topics..>",
  summary: "Let a mirror's copies deliver their delayed RocketMQ messages. The mirror cannot continue them",
  positionals: {
    topics: {
      type: "string",
      array: true,
      demandOption: true,
      default: undefined,
      describe: "Names of topics, or patterns such as 'orders.*'",
    },
  },
  options: { ...jsonOption, ...connectionOptions },
  examples: [["$0 topic promote '*'", "after a failover, all topics, including the retry topics of groups"]],
  async run(args) {
    const topics = await withQuire(args, (quire) => promote(quire, args.topics));
    if (args.json) return printJson({ topics });
    print(
      topics.length === 0
        ? "No matching topic has delayed messages."
        : `The delayed messages of ${plural(topics.length, "topic")} are now delivered when they are due.`,
    );
  },
});
