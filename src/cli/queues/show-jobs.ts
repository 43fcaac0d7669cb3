/** The output of `queue jobs` and `queue dead list`. */
import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import { wholeCharacters } from "../../base/text/whole-characters.ts";
import type { JobDescription, JobState, QueueDescription } from "../../client/index.ts";
import { formatShare } from "../../console/web/model/format.ts";
import { countedJobs, formatFromNow, formatPlace } from "../../console/web/model/queues.ts";
import { bytesField } from "../lines/json-record.ts";
import { showReport, watchOption } from "../live/show-report.ts";
import { type ConnectionArgs, connectionOptions } from "../options/connection.ts";
import { numberWithin } from "../options/job-options.ts";
import { jsonOption } from "../options/shared-options.ts";
import { table } from "../output/print.ts";
import { findQueue, type QueueName, queueTitle, queueTopicOption, queueWords } from "./find-queue.ts";
import { bytesCell, textCell } from "./previews.ts";

const LIMIT = { min: 1, max: 100_000 };
/** The widths of cells in columns. */
const WIDTH = { name: 32, error: 60, value: 40 };

export const jobListOptions = {
  ...queueTopicOption,
  limit: { type: "number", alias: "n", requiresArg: true, default: 100, describe: "Maximum number of jobs" },
  newest: {
    type: "boolean",
    default: false,
    describe: "List dead letters newest first, like finished jobs, instead of by partition and offset",
  },
  search: {
    type: "string",
    requiresArg: true,
    describe: "Only jobs with this text in their id, error, or the start of key or value. Examines 10,000",
  },
  ...watchOption,
  ...jsonOption,
  ...connectionOptions,
} as const;

type ListedState = JobState | "blocked" | "finished";

interface JobListArgs extends ConnectionArgs, QueueName {
  readonly limit: number;
  readonly newest: boolean;
  readonly search: string | undefined;
  readonly watch: boolean;
  readonly json: boolean;
}

/** @throws QuireError as `findQueue` */
export async function showJobs(args: JobListArgs, state: ListedState): Promise<void> {
  const { limit, newest, search = "" } = args;
  if (newest && state !== "dead" && state !== "finished")
    throw new QuireError("INVALID_FIELD", "--newest needs --state dead or --state finished");
  numberWithin("limit", limit, LIMIT);
  await showReport(args, {
    title: `quire queue jobs ${queueWords(args)} --state ${state}`,
    get: async (quire) => {
      const queue = await findQueue(quire, args);
      return {
        queue,
        jobs: await quire
          .topic(queue.topic)
          .queue(queue.group)
          .jobs(state, { limit, search, ...(newest && { order: "newest" }) }),
      };
    },
    json: ({ jobs }) => jobs.map(jsonOf),
    text: ({ queue, jobs }) => textOf(jobs, { queue, state, limit, search }),
  });
}

/** Every job has the same fields. Keys and values are text or base64, as in `quire consume --json`. */
export function jsonOf({ keyPreview, valuePreview, resultPreview, ...job }: JobDescription): object {
  return {
    ...Object.fromEntries(Object.entries(job).map(([name, value]) => [name, value ?? null])),
    ...bytesField("keyPreview", keyPreview && wholeCharacters(keyPreview)),
    ...bytesField("valuePreview", valuePreview && wholeCharacters(valuePreview)),
    ...(resultPreview && bytesField("resultPreview", wholeCharacters(resultPreview))),
  };
}

type Column = readonly [head: string, cell: (job: JobDescription, nowMs: number) => string | number];

const time = (head: string): Column => [head, ({ timeMs }, nowMs) => formatFromNow(timeMs, nowMs)];
const PRIORITY: Column = ["PRIORITY", ({ priority }) => priority];
const ATTEMPTS: Column = ["ATTEMPTS", ({ attempts }) => attempts];
const ERROR: Column = ["ERROR", ({ error }) => textCell(error, WIDTH.error)];

const COLUMNS: Readonly<Record<ListedState, readonly Column[]>> = {
  waiting: [PRIORITY, ATTEMPTS, time("DUE")],
  delayed: [PRIORITY, time("DUE")],
  running: [
    ["ATTEMPT", ({ attempts }) => attempts],
    time("BEGAN"),
    ["WORKER", ({ worker }) => textCell(worker, WIDTH.name)],
    ["PROGRESS", ({ progress }) => (progress === undefined ? "-" : formatShare(progress))],
  ],
  retrying: [ATTEMPTS, time("NEXT ATTEMPT"), ERROR],
  dead: [
    ["REASON", (job) => `${job.amqpDeadReason ?? job.deadReason ?? "?"}${job.holdsKey ? ", holds its key" : ""}`],
    ATTEMPTS,
    time("DIED"),
    ERROR,
  ],
  blocked: [PRIORITY],
  finished: [
    ["OUTCOME", ({ outcome = "?" }) => outcome],
    ATTEMPTS,
    time("ENDED"),
    ["RESULT", ({ resultPreview }) => bytesCell(resultPreview, WIDTH.value)],
    ERROR,
  ],
};

function textOf(
  jobs: readonly JobDescription[],
  { queue, state, limit, search }: { queue: QueueDescription; state: ListedState; limit: number; search: string },
): string {
  const thing = state === "dead" ? "dead letter" : `${state} job`;
  if (state === "finished" && queue.keepFinished === undefined)
    return `No finished jobs are kept in ${queueTitle(queue)}; see quire queue update --keep-finished.`;
  if (jobs.length === 0) return `No ${search && "matching "}${thing}s in ${queueTitle(queue)}.`;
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
  if (state === "finished" || search !== "")
    return jobs.length < limit ? list : `${list}\n\nThe first ${limit.toLocaleString("en")}. --limit shows more.`;
  if (jobs.length < limit || queue[state] <= limit) return list;
  return (
    `${list}\n\nThe first ${limit.toLocaleString("en")} of ${countedJobs(queue[state], queue, thing)}. ` +
    "--limit shows more."
  );
}
