import { MIB, queueLimits } from "../../base/limits.ts";
import { JOB_STATES } from "../../base/queues/job-states.ts";
import { wholeCharacters } from "../../base/text/whole-characters.ts";
import type { JobDescription, JobDetails, JobPlace, Queue } from "../../client/index.ts";
import { dataOf, LIST_PREVIEW_BYTES, WHOLE_PREVIEW_BYTES } from "./data.ts";
import { Fields, given } from "./fields.ts";
import type {
  CancelAnswer,
  CountAnswer,
  Data,
  FlowAnswer,
  JobAnswer,
  JobsAnswer,
  ListedJob,
  WholeJob,
} from "./messages.ts";
import { queueChange, queueOf } from "./queue-routes.ts";
import type { Route } from "./routes.ts";

/** A list has at most 1,000 jobs, each with a key, a value and an error. A flow arrives in one message. */
const ANSWER_BYTES = 4 * MIB;
const PLACE_FIELDS = ["partition", "offset"];

const read = (
  part: string,
  known: readonly string[],
  run: (queue: Queue, fields: Fields) => Promise<unknown>,
): Route => ({
  kind: "read",
  path: `/queues/:topic/:group/${part}`,
  memoryBytes: ANSWER_BYTES,
  run: (quire, request) => run(queueOf(quire, request), Fields.ofQuery(request.query, known)),
});

/** The requests that show and change the jobs of a queue group. */
export const jobRoutes: readonly Route[] = [
  read("jobs", ["state", "limit", "search"], listJobs),
  read("job", ["id", ...PLACE_FIELDS], async (queue, fields): Promise<JobAnswer> => {
    const job = await queue.job(fields.text("id") ?? placeOf(fields));
    return { job: job && wholeJob(job) };
  }),
  read(
    "flow",
    PLACE_FIELDS,
    async (queue, fields): Promise<FlowAnswer> => ({ root: await queue.flow(placeOf(fields)) }),
  ),
  queueChange("cancel", ["job"], async (queue, fields): Promise<CancelAnswer> => {
    const state = await queue.cancel(fields.isText("job") ? (fields.text("job") ?? "") : jobOf(fields));
    return { cancelled: state !== undefined, wasRunning: state === "running" };
  }),
  queueChange("reschedule", ["job", "delayMs", "deliverAtMs"], async (queue, fields): Promise<CountAnswer> => {
    const atMs = fields.wholeNumber("deliverAtMs");
    if (atMs !== undefined && fields.has("delayMs")) fields.refuse("delayMs", "set either delayMs or deliverAtMs");
    const time =
      atMs === undefined
        ? { delayMs: fields.required("delayMs", fields.wholeNumber("delayMs")) }
        : { deliverAt: new Date(atMs) };
    return { count: Number(await queue.reschedule(jobOf(fields), time)) };
  }),
  queueChange(
    "retry-dead",
    ["job"],
    async (queue, fields): Promise<CountAnswer> => ({ count: await queue.retryDead(deadLettersOf(fields)) }),
  ),
  queueChange(
    "discard-dead",
    ["job"],
    async (queue, fields): Promise<CountAnswer> => ({ count: await queue.discardDead(deadLettersOf(fields)) }),
  ),
];

async function listJobs(queue: Queue, fields: Fields): Promise<JobsAnswer> {
  const state = fields.required("state", fields.oneOf("state", [...JOB_STATES, "blocked", "finished"] as const));
  const options = given({
    limit: fields.wholeNumber("limit", { min: 1, max: queueLimits.jobsAtOnce }),
    search: fields.text("search"),
  });
  if (state === "dead")
    return { jobs: (await queue.jobs(state, { ...options, order: "newest" })).map(listedJob), isNewestFirst: true };
  return { jobs: (await queue.jobs(state, options)).map(listedJob), isNewestFirst: state === "finished" };
}

const placeOf = (fields: Fields): JobPlace => ({
  partition: fields.required("partition", fields.wholeNumber("partition")),
  offset: fields.required("offset", fields.wholeNumber("offset")),
});

const jobOf = (fields: Fields): JobPlace => placeOf(fields.required("job", fields.object("job", PLACE_FIELDS)));

function deadLettersOf(fields: Fields): "all" | readonly JobPlace[] {
  if (fields.isText("job")) return fields.required("job", fields.oneOf("job", ["all"] as const));
  return fields.isList("job")
    ? fields.required("job", fields.objects("job", queueLimits.jobsAtOnce, PLACE_FIELDS)).map(placeOf)
    : [jobOf(fields)];
}

/** Describes data of which the broker has sent only the beginning. */
function previewOf(beginning: Uint8Array | undefined, bytes = beginning?.length ?? 0): Data {
  return { ...dataOf(beginning && wholeCharacters(beginning), LIST_PREVIEW_BYTES), bytes };
}

const listedJob = ({
  keyPreview,
  valuePreview,
  valueBytes,
  resultPreview,
  resultBytes,
  ...job
}: JobDescription): ListedJob => ({
  ...job,
  key: previewOf(keyPreview),
  value: previewOf(valuePreview, valueBytes),
  result: previewOf(resultPreview, resultBytes),
});

const wholeJob = (job: JobDetails): WholeJob => ({
  ...listedJob(job),
  state: job.state,
  stack: job.stack,
  result: dataOf(job.rawResult && Buffer.from(job.rawResult), WHOLE_PREVIEW_BYTES),
});
