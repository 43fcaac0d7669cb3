import { command } from "../command-line/command.js";
import { connectionOptions, withQuire } from "../options/connection.js";
import { jsonOption, topicArgument, yesOption } from "../options/shared-options.js";
import { print, printJson } from "../output/print.js";
import { isConfirmed } from "../output/prompt.js";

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
