import { JOB_STATES } from "../../base/queues/job-states.ts";
import { command } from "../command-line/command.ts";
import { queueArgument } from "../queues/find-queue.ts";
import { jobListOptions, showJobs } from "../queues/show-jobs.ts";

export const queueJobsCommand = command({
  usage: "queue jobs <group>",
  summary: "List the jobs of a queue group that are in one state",
  positionals: queueArgument,
  options: {
    state: {
      choices: [...JOB_STATES, "blocked", "finished"] as const,
      default: JOB_STATES[0],
      describe: "State of the jobs",
    },
    ...jobListOptions,
  },
  examples: [
    ["$0 queue jobs mailer --state retrying", "jobs that have failed, with their errors and next attempts"],
    ["$0 queue jobs mailer --state running --watch", "workers and progress"],
    ["$0 queue jobs mailer --state finished --search ada", "results, in a group that keeps finished jobs"],
    ["$0 consume emails --partition 3 --from 1200 --count 1", "the whole record of job 3:1200"],
  ],
  run: (args) => showJobs(args, args.state),
});
