import { partInUse } from "../../base/queues/served-queue-guards.ts";
import { countedJobs } from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption, yesOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";
import { queueArgument, queueTitle, queueTopicOption, withQueue } from "../queues/find-queue.ts";

export const queueDeleteCommand = command({
  usage: "queue delete <group>",
  summary: "Delete a queue group with the state of its jobs, and end its workers",
  positionals: queueArgument,
  options: { ...queueTopicOption, ...yesOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 queue delete mailer --yes", "without confirmation. The records stay in the topic"]],
  run: (args) =>
    withQueue(args, async (queue, found) => {
      const { topic, group, waiting, delayed, running, retrying, dead } = found;
      if (found.amqpQueue !== undefined) throw partInUse("the queue group", found.amqpQueue);
      const jobs =
        `${countedJobs(waiting + delayed + running + retrying, found, "unfinished job")} ` +
        `and ${countedJobs(dead, found, "dead letter")}`;
      const question =
        `This deletes ${queueTitle(found)} with ${jobs}, and ends its workers.\n` +
        "A worker that starts later creates the group again, and may run finished jobs again.";
      if (!(await isConfirmed({ question, word: group, yes: args.yes }))) return;
      await queue.delete();
      if (args.json) return printJson({ topic, deleted: group });
      print(`Queue group ${group} is deleted. Its records stay in topic ${topic}.`);
    }),
});
