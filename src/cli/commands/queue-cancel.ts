import { printable } from "../../base/text/printable.ts";
import { formatPlace } from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { connectionOptions } from "../options/connection.ts";
import { jobOf, whichJobOptions } from "../options/job-options.ts";
import { jsonOption, yesOption } from "../options/shared-options.ts";
import { print, printJson, printMessage } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";
import { queueArgument, queueTitle, queueTopicOption, typedName, withQueue } from "../queues/find-queue.ts";

export const queueCancelCommand = command({
  usage: "queue cancel <group>",
  summary: "Cancel a waiting, delayed, running or retrying job",
  positionals: queueArgument,
  options: {
    ...whichJobOptions,
    ...queueTopicOption,
    ...yesOption,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 queue cancel mailer --id welcome-7", "other groups of the topic still run the job"],
    ["$0 queue cancel mailer --job 3:1200 --yes", "a job from quire queue jobs, without confirmation"],
  ],
  async run(args) {
    const job = jobOf(args);
    const name = typeof job === "string" ? printable(job) : formatPlace(job);
    await withQueue(args, async (queue, found) => {
      const { topic, group } = found;
      const question = `This cancels job ${name} of ${queueTitle(found)}. It will not run again.`;
      if (!(await isConfirmed({ question, word: typedName(found), yes: args.yes }))) return;
      const state = await queue.cancel(job);
      if (state === undefined) process.exitCode = ExitCode.notFound;
      if (args.json)
        return printJson({ topic, group, cancelled: state !== undefined, wasRunning: state === "running" });
      if (state === undefined)
        return printMessage(
          `quire: nothing was cancelled: job ${name} is unknown, finished or a dead letter in ${queueTitle(found)}`,
        );
      print(
        state === "running"
          ? `Job ${name} is cancelled. It was running, and its worker is asked to stop it.`
          : `Job ${name} is cancelled.`,
      );
    });
  },
});
