import { command } from "../command-line/command.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";
import { queueArgument, queueSubject, queueTopicOption, queueWords, withQueue } from "../queues/find-queue.ts";

export const queuePauseCommand = command({
  usage: "queue pause <group>",
  summary: "Stop handing out the jobs of a queue group. Running jobs go on",
  positionals: queueArgument,
  options: { ...queueTopicOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 queue pause mailer", "producers can still send jobs, which then wait"]],
  run: (args) =>
    withQueue(args, async (queue, found) => {
      const { topic, group, paused } = found;
      await queue.pause();
      if (args.json) return printJson({ topic, group, paused: true });
      print(
        `${queueSubject(found)} ${paused ? "was paused already" : "is paused"}. ` +
          `No jobs begin until quire queue resume ${queueWords(args, found)}`,
      );
    }),
});
