import { QuireError } from "../../base/errors.ts";
import { queueLimits } from "../../base/limits.ts";
import { printable } from "../../base/text/printable.ts";
import type { JobPlace, QueueSummary } from "../../client/index.ts";
import { formatPlace } from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { connectionOptions } from "../options/connection.ts";
import { durationWithin, jobOf, whichJobOptions } from "../options/job-options.ts";
import { parseTime } from "../options/parse-time.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson, printMessage } from "../output/print.ts";
import { queueArgument, queueTitle, queueTopicOption, withQueue } from "../queues/find-queue.ts";

const options = { ...whichJobOptions, ...queueTopicOption, ...jsonOption, ...connectionOptions };

export const queueRescheduleCommand = command({
  usage: "queue reschedule <group>",
  summary: "Move a waiting, delayed or retrying job to another time",
  positionals: queueArgument,
  options: {
    delay: {
      type: "string",
      requiresArg: true,
      conflicts: "at",
      describe: "Run the job after this time, such as 10min",
    },
    at: { type: "string", requiresArg: true, describe: "Run the job at this time, such as 2030-01-31T08:00Z" },
    ...options,
  },
  examples: [["$0 queue reschedule mailer --id reminder-7 --delay 2h", "other groups of the topic keep their time"]],
  async run(args) {
    const job = jobOf(args);
    const delayMs = durationWithin("delay", args.delay, { min: 0, max: queueLimits.delayMs });
    const time = delayMs === undefined ? { deliverAt: dateOf(args.at) } : { delayMs };
    const when = time.deliverAt === undefined ? `in ${args.delay}` : `at ${time.deliverAt.toISOString()}`;
    await withQueue(args, async (queue, found) =>
      report(found, job, await queue.reschedule(job, time), { when, json: args.json }),
    );
  },
});

export const queuePromoteCommand = command({
  usage: "queue promote <group>",
  summary: "Make a delayed or retrying job due now",
  positionals: queueArgument,
  options,
  examples: [["$0 queue promote mailer --job 3:1200", "a job from quire queue jobs"]],
  async run(args) {
    const job = jobOf(args);
    await withQueue(args, async (queue, found) =>
      report(found, job, await queue.promote(job), { when: "now", json: args.json }),
    );
  },
});

/** @throws QuireError INVALID_FIELD */
function dateOf(text: string | undefined): Date {
  if (text === undefined) throw new QuireError("INVALID_FIELD", "no time is named; give --delay or --at");
  const time = parseTime(text);
  if (time !== undefined) return time;
  throw new QuireError("INVALID_FIELD", `--at ${text} is not a time such as 2030-01-31T08:00Z`);
}

function report(
  queue: QueueSummary,
  job: string | JobPlace,
  rescheduled: boolean,
  { when, json }: { readonly when: string; readonly json: boolean },
): void {
  const name = typeof job === "string" ? printable(job) : formatPlace(job);
  if (!rescheduled) process.exitCode = ExitCode.notFound;
  if (json) printJson({ topic: queue.topic, group: queue.group, rescheduled });
  else if (rescheduled) print(`Job ${name} is due ${when}.`);
  else
    printMessage(
      `quire: nothing was changed: job ${name} is unknown, running, blocked, ` +
        `finished or a dead letter in ${queueTitle(queue)}`,
    );
}
