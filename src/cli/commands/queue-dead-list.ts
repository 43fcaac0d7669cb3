import { command } from "../command-line/command.ts";
import { queueArgument } from "../queues/find-queue.ts";
import { jobListOptions, showJobs } from "../queues/show-jobs.ts";

export const queueDeadListCommand = command({
  usage: "queue dead list <group>",
  summary: "List the dead letters of a queue group, with their reasons and errors",
  positionals: queueArgument,
  options: jobListOptions,
  examples: [
    ["$0 queue dead list mailer --json", "with whole errors"],
    [
      "$0 consume emails.mailer.dead --to-end --json",
      "the dead-letter topic has whole records, also retried and discarded ones",
    ],
  ],
  run: (args) => showJobs(args, "dead"),
});
