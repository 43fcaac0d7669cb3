import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption, topicArgument, yesOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";

export const topicDeleteCommand = command({
  usage: "topic delete <topic>",
  summary: "Delete a topic and its records",
  positionals: topicArgument,
  options: { ...yesOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 topic delete orders --yes", "without confirmation"]],
  async run(args) {
    const question =
      `This deletes topic ${args.topic} and all its records. ` +
      "If it is the topic of an AMQP queue, that queue is deleted too.";
    if (!(await isConfirmed({ question, word: args.topic, yes: args.yes }))) return;
    await withQuire(args, (quire) => quire.topic(args.topic).delete());
    if (args.json) return printJson({ deleted: args.topic });
    print(`Topic ${args.topic} and its records are deleted.`);
  },
});
