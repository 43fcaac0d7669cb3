import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import { printable } from "../../base/text/printable.ts";
import { DELAY_MS_MAX } from "../../base/waiting.ts";
import type { JobDetails } from "../../client/index.ts";
import { formatShare } from "../../console/web/model/format.ts";
import { formatFromNow, formatPlace } from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions } from "../options/connection.ts";
import { durationWithin, jobOf, whichJobOptions } from "../options/job-options.ts";
import { jsonOption } from "../options/shared-options.ts";
import { jsonTextWith } from "../output/json-text-with.ts";
import { jsonText, print, properties } from "../output/print.ts";
import { queueArgument, queueTitle, queueTopicOption, queueWords, withQueue } from "../queues/find-queue.ts";
import { bytesCell } from "../queues/previews.ts";
import { jsonOf } from "../queues/show-jobs.ts";

const PREVIEW_WIDTH = 100;

export const queueJobCommand = command({
  usage: "queue job <group>",
  summary: "Show one job with its state, stack trace and result",
  positionals: queueArgument,
  options: {
    ...whichJobOptions,
    wait: {
      type: "string",
      describe: "First wait for the result, optionally up to a time such as 5min. Fails if the job ends without one",
    },
    ...queueTopicOption,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 queue job mailer --job 3:1200", "why a job has failed"],
    ["$0 queue job renderer --id report-7 --wait --json", "in a group that keeps finished jobs"],
  ],
  async run(args) {
    const which = jobOf(args);
    const timeoutMs = durationWithin("wait", args.wait || undefined, { min: 1, max: DELAY_MS_MAX });
    await withQueue(
      args,
      async (queue, found) => {
        const { topic, group } = found;
        if (args.wait !== undefined)
          await queue.result(which, timeoutMs === undefined ? {} : { timeoutMs }).catch(rethrowPrintable);
        const job = await queue.job(which);
        if (job !== undefined)
          return args.json ? print(jsonTextOf(withoutBytes(job))) : print(textOf(withoutBytes(job)));
        const name = typeof which === "string" ? printable(which) : formatPlace(which);
        const message =
          `${queueTitle(found)} has no job ${name}; ` +
          `to keep finished jobs, run: quire queue update ${queueWords(args, found)} --keep-finished 1h`;
        throw new QuireError("JOB_NOT_FOUND", message, { details: { topic, group } });
      },
      "read",
    );
  },
});

/** The message contains the error of a worker, which must not control the terminal. */
function rethrowPrintable(thrown: unknown): never {
  if (!(thrown instanceof QuireError) || thrown.reason === "INTERNAL") throw thrown;
  throw new QuireError(thrown.reason, printable(thrown.message.replace("(timeoutMs)", "(--wait)")), {
    details: thrown.details,
  });
}

/** `resultText` has the digits that parsing would round. */
type ShownJob = JobDetails & { readonly resultBase64?: string; readonly resultText?: string };

function withoutBytes({ rawResult, ...job }: JobDetails): ShownJob {
  if (Buffer.isBuffer(job.result)) return { ...job, result: undefined, resultBase64: job.result.toString("base64") };
  return rawResult === undefined ? job : { ...job, resultText: Buffer.from(rawResult).toString() };
}

const jsonTextOf = (job: ShownJob): string =>
  job.resultText === undefined ? jsonText(jsonOf(job), 2) : jsonTextWith(jsonOf(job), "result", job.resultText);

function textOf(job: ShownJob): string {
  const { state, timeMs, progress, keyPreview, stack } = job;
  const why = job.outcome ?? job.amqpDeadReason ?? job.deadReason;
  const time = state === "running" ? "began" : state === "dead" || state === "finished" ? "ended" : "due";
  const rows: (readonly [string, string | undefined])[] = [
    ["job", formatPlace(job)],
    ["id", job.id],
    ["state", why === undefined ? state : `${state} (${why})`],
    [time, formatFromNow(timeMs, systemClock.wallMs())],
    ["attempts", String(job.attempts)],
    ["worker", job.worker],
    ["progress", progress === undefined ? undefined : formatShare(progress)],
    ["key", keyPreview && bytesCell(keyPreview, PREVIEW_WIDTH)],
    ["value", bytesCell(job.valuePreview, PREVIEW_WIDTH)],
    ["error", job.error],
    ["result", job.resultText],
    ["result in base64", job.resultBase64],
  ];
  const list = properties(
    rows.flatMap(([name, value]) => (value === undefined ? [] : [[name, printable(value)] as const])),
  );
  return stack === undefined ? list : `${list}\n\n${stack.split("\n").map(printable).join("\n")}`;
}
