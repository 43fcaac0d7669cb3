import { countedJobs } from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption, yesOption } from "../options/shared-options.ts";
import { plural, print, printJson } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";
import { queueArgument, queueTitle, queueTopicOption, typedName, withQueue } from "../queues/find-queue.ts";
import { mayBePartial } from "../queues/partial-change.ts";

export const queueDrainCommand = command({
  usage: "queue drain <group>",
  summary: "Discard all waiting, delayed and retrying jobs of a queue group, without running them",
  positionals: queueArgument,
  options: { ...queueTopicOption, ...yesOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 queue drain mailer", "running jobs, dead letters and the records in the topic stay"]],
  run: (args) =>
    withQueue(args, async (queue, found) => {
      const { topic, group, waiting, delayed, retrying } = found;
      const now = countedJobs(waiting + delayed + retrying, found);
      const question =
        `This discards all waiting, delayed and retrying jobs of ${queueTitle(found)}, at present ${now}. ` +
        "They will never run.";
      if (!(await isConfirmed({ question, word: typedName(found), yes: args.yes }))) return;
      const discarded = await queue.drain().catch(mayBePartial);
      if (args.json) return printJson({ topic, group, discarded });
      print(`Discarded ${plural(discarded, "job")} of ${queueTitle(found)}.`);
    }),
});
