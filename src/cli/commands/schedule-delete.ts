import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption, yesOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";
import { scheduleArguments } from "../queues/schedule-output.ts";

export const scheduleDeleteCommand = command({
  usage: "schedule delete <topic> <name>",
  summary: "Delete a schedule. The records that it has appended stay",
  positionals: scheduleArguments,
  options: { ...yesOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 schedule delete emails digest --yes", "without confirmation"]],
  async run(args) {
    const { topic, name } = args;
    const question = `This deletes schedule ${name} of topic ${topic}. It appends no further records.`;
    if (!(await isConfirmed({ question, word: name, yes: args.yes }))) return;
    await withQuire(args, (quire) => quire.topic(topic).unschedule(name));
    if (args.json) return printJson({ topic, deleted: name });
    print(`Schedule ${name} of topic ${topic} is deleted.`);
  },
});
