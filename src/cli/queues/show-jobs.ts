/** The output of `queue jobs` and `queue dead list`. */
import { systemClock } from "../../base/system-ports.js";
import { wholeCharacters } from "../../base/text/whole-characters.js";
import type { JobDescription, JobState, QueueDescription } from "../../client/index.js";
import { formatShare } from "../../console/web/model/format.js";
import { countedJobs, formatFromNow, formatPlace } from "../../console/web/model/queues.js";
import { bytesField } from "../lines/json-record.js";
import { showReport, watchOption } from "../live/show-report.js";
import { type ConnectionArgs, connectionOptions } from "../options/connection.js";
import { numberWithin } from "../options/job-options.js";
import { jsonOption } from "../options/shared-options.js";
import { table } from "../output/print.js";
import { findQueue, type QueueName, queueTitle, queueTopicOption } from "./find-queue.js";
import { bytesCell, textCell } from "./previews.js";

const LIMIT = { min: 1, max: 100_000 };
/** The widths of cells in columns. */
const WIDTH = { name: 32, error: 60, value: 40 };

export const jobListOptions = {
  ...queueTopicOption,
  limit: { type: "number", alias: "n", requiresArg: true, default: 100, describe: "Maximum number of jobs, by partition and offset" },
  ...watchOption,
  ...jsonOption,
  ...connectionOptions,
} as const;

interface JobListArgs extends ConnectionArgs, QueueName {
  readonly limit: number;
  readonly watch: boolean;
  readonly json: boolean;
}

/** @throws QuireError as `findQueue` */
export async function showJobs(args: JobListArgs, state: JobState): Promise<void> {
  const { group, limit } = args;
  numberWithin("limit", limit, LIMIT);
  await showReport(args, {
    title: `quire queue jobs ${group} --state ${state}`,
    get: async (quire) => {
      const queue = await findQueue(quire, args);
      return { queue, jobs: await quire.topic(queue.topic).queue(group).jobs(state, { limit }) };
    },
    json: ({ jobs }) => jobs.map(jsonOf),
    text: ({ queue, jobs }) => textOf(jobs, { queue, state, limit }),
  });
}

/** Every job has the same fields. Keys and values are text or base64, as in `quire consume --json`. */
function jsonOf({ keyPreview, valuePreview, ...job }: JobDescription): object {
  return {
    ...Object.fromEntries(Object.entries(job).map(([name, value]) => [name, value ?? null])),
    ...bytesField("keyPreview", keyPreview && wholeCharacters(keyPreview)),
    ...bytesField("valuePreview", valuePreview && wholeCharacters(valuePreview)),
  };
}

type Column = readonly [head: string, cell: (job: JobDescription, nowMs: number) => string | number];

const time = (head: string): Column => [head, ({ timeMs }, nowMs) => formatFromNow(timeMs, nowMs)];
const PRIORITY: Column = ["PRIORITY", ({ priority }) => priority];
const ATTEMPTS: Column = ["ATTEMPTS", ({ attempts }) => attempts];
const ERROR: Column = ["ERROR", ({ error }) => textCell(error, WIDTH.error)];

const COLUMNS: Readonly<Record<JobState, readonly Column[]>> = {
  waiting: [PRIORITY, ATTEMPTS, time("DUE")],
  delayed: [PRIORITY, time("DUE")],
  running: [
    ["ATTEMPT", ({ attempts }) => attempts],
    time("BEGAN"),
    ["WORKER", ({ worker }) => textCell(worker, WIDTH.name)],
    ["PROGRESS", ({ progress }) => (progress === undefined ? "-" : formatShare(progress))],
  ],
  retrying: [ATTEMPTS, time("NEXT ATTEMPT"), ERROR],
  dead: [["REASON", (job) => `${job.amqpDeadReason ?? job.deadReason ?? "?"}${job.holdsKey ? ", holds its key" : ""}`], ATTEMPTS, time("DIED"), ERROR],
};

function textOf(jobs: readonly JobDescription[], { queue, state, limit }: { queue: QueueDescription; state: JobState; limit: number }): string {
  const thing = state === "dead" ? "dead letter" : `${state} job`;
  if (jobs.length === 0) return `No ${thing}s in ${queueTitle(queue)}.`;
  const nowMs = systemClock.wallMs();
  // An id is never cut, because `queue cancel --id` needs all of it.
  const id: Column = ["ID", (job) => job.id ?? "-"];
  const key: Column = ["KEY", ({ keyPreview }) => bytesCell(keyPreview, WIDTH.name)];
  const columns: readonly Column[] = [
    ["JOB", formatPlace],
    ...(jobs.some((job) => job.id !== undefined) ? [id] : []),
    ...(jobs.some(({ keyPreview }) => keyPreview !== undefined) ? [key] : []),
    ...COLUMNS[state],
    ["VALUE", ({ valuePreview }) => bytesCell(valuePreview, WIDTH.value)],
  ];
  const list = table(
    columns.map(([head]) => head),
    jobs.map((job) => columns.map(([, cell]) => cell(job, nowMs))),
  );
  if (jobs.length < limit || queue[state] <= limit) return list;
  return `${list}\n\nThe first ${limit.toLocaleString("en")} of ${countedJobs(queue[state], queue, thing)}. --limit shows more.`;
}
