import { command } from "../../../cli/command-line/command.ts";
import { connectionOptions, withQuire } from "../../../cli/options/connection.ts";
import { jsonOption, yesOption } from "../../../cli/options/shared-options.ts";
import { jsonText, plural, print } from "../../../cli/output/print.ts";
import { isConfirmed } from "../../../cli/output/prompt.ts";
import { HALF_DECISIONS } from "../web/rocketmq-answers.ts";

const decideCommand = (verb: keyof typeof HALF_DECISIONS, summary: string) =>
  command({
    usage: `half-message ${verb} <topic> <ids..>`,
    summary,
    positionals: {
      topic: { type: "string", demandOption: true, describe: "Name of the topic" },
      ids: {
        type: "string",
        array: true,
        demandOption: true,
        describe: "Transaction ids from quire half-message list",
      },
    },
    options: { ...yesOption, ...jsonOption, ...connectionOptions },
    examples: [
      [
        `$0 half-message ${verb} orders 0-5f1c9a7e20b4d8365f1c9a7e20b4d836`,
        "with several ids, the command stops at the first failure",
      ],
    ],
    async run(args) {
      const { topic, ids } = args;
      const { outcome, effect } = HALF_DECISIONS[verb];
      const question = `This ${verb}s ${plural(ids.length, "half message")} of topic ${topic}.\n${effect}`;
      if (!(await isConfirmed({ question, word: verb, yes: args.yes }))) return;
      await withQuire(args, async (quire) => {
        for (const transactionId of ids) {
          await quire.halfMessages()[verb](topic, transactionId);
          print(args.json ? jsonText({ transactionId, outcome }) : `Half message ${transactionId} is ${outcome}.`);
        }
      });
    },
  });

export const halfMessageCommitCommand = decideCommand("commit", "Commit half messages, so that consumers receive them");

export const halfMessageDiscardCommand = decideCommand(
  "discard",
  "Roll back half messages, so that they are never delivered",
);
