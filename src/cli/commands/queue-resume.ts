import { command } from "../command-line/command.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";
import { queueArgument, queueSubject, queueTopicOption, withQueue } from "../queues/find-queue.ts";

export const queueResumeCommand = command({
  usage: "queue resume <group>",
  summary: "Hand out the jobs of a paused queue group again",
  positionals: queueArgument,
  options: { ...queueTopicOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 queue resume mailer", "the jobs that have waited begin"]],
  run: (args) =>
    withQueue(args, async (queue, found) => {
      const { topic, group, paused } = found;
      await queue.resume();
      if (args.json) return printJson({ topic, group, paused: false });
      print(`${queueSubject(found)} ${paused ? "hands out jobs again" : "was not paused"}.`);
    }),
});
