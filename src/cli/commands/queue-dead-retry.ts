import { command } from "../command-line/command.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { plural, print, printJson } from "../output/print.ts";
import { deadLetterChoice, deadLetterOptions, reportMissing } from "../queues/dead-letter-choice.ts";
import { queueArgument, queueTitle, queueTopicOption, queueWords, withQueue } from "../queues/find-queue.ts";
import { mayBePartial } from "../queues/partial-change.ts";

export const queueDeadRetryCommand = command({
  usage: "queue dead retry <group>",
  summary: "Let dead letters run again, in this group only and with all their attempts",
  positionals: queueArgument,
  options: { ...deadLetterOptions, ...queueTopicOption, ...jsonOption, ...connectionOptions },
  examples: [
    ["$0 queue dead retry mailer --job 3:1200", "try one"],
    ["$0 queue dead retry mailer --all", "after the cause is repaired"],
  ],
  async run(args) {
    const choice = deadLetterChoice(args);
    await withQueue(args, async (queue, found) => {
      const { topic, group } = found;
      const retried = await queue.retryDead(choice).catch(mayBePartial);
      if (args.json) printJson({ topic, group, retried });
      else print(`Retried ${plural(retried, "dead letter")} of ${queueTitle(found)}.`);
      reportMissing(choice, retried, queueWords(args, found));
    });
  },
});
