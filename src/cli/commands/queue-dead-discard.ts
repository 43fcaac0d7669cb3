import { countedJobs } from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption, yesOption } from "../options/shared-options.ts";
import { plural, print, printJson } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";
import { deadLetterChoice, deadLetterOptions, reportMissing } from "../queues/dead-letter-choice.ts";
import { queueArgument, queueTitle, queueTopicOption, queueWords, typedName, withQueue } from "../queues/find-queue.ts";
import { mayBePartial } from "../queues/partial-change.ts";

export const queueDeadDiscardCommand = command({
  usage: "queue dead discard <group>",
  summary: "Remove dead letters from a queue group, and free the keys that they hold",
  positionals: queueArgument,
  options: { ...deadLetterOptions, ...queueTopicOption, ...yesOption, ...jsonOption, ...connectionOptions },
  examples: [
    ["$0 queue dead discard mailer --job 3:1200", "its copy in the dead-letter topic stays"],
    ["$0 queue dead discard mailer --all --yes", "without confirmation"],
  ],
  async run(args) {
    const choice = deadLetterChoice(args);
    await withQueue(args, async (queue, found) => {
      const { topic, group, dead } = found;
      const which =
        choice === "all"
          ? `all dead letters of ${queueTitle(found)}, at present ${countedJobs(dead, found, "dead letter")}`
          : `${plural(choice.length, "dead letter")} of ${queueTitle(found)}`;
      const question = `This discards ${which}. A discarded dead letter cannot be retried.`;
      if (!(await isConfirmed({ question, word: typedName(found), yes: args.yes }))) return;
      const discarded = await queue.discardDead(choice).catch(mayBePartial);
      if (args.json) printJson({ topic, group, discarded });
      else print(`Discarded ${plural(discarded, "dead letter")} of ${queueTitle(found)}.`);
      reportMissing(choice, discarded, queueWords(args, found));
    });
  },
});
