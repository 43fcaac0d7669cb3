import { MIB, queueLimits } from "../../base/limits.js";
import { JOB_STATES } from "../../base/queues/job-states.js";
import { wholeCharacters } from "../../base/text/whole-characters.js";
import type { JobDescription, JobPlace, Queue, Quire, ScheduleDescription } from "../../client/index.js";
import { dataOf, LIST_PREVIEW_BYTES } from "./data.js";
import { Fields, given } from "./fields.js";
import type { CancelAnswer, CountAnswer, Data, JobsAnswer, ListedJob, ListedSchedule, SchedulesAnswer } from "./messages.js";
import type { ApiRequest, Route } from "./routes.js";

const SCHEDULES_SHOWN_MAX = 100;
/** A list has at most 1,000 jobs, each with a key, a value and an error. */
const JOBS_BYTES = 4 * MIB;
const PLACE_FIELDS = ["partition", "offset"];

const queueOf = (quire: Quire, { topic, group }: ApiRequest): Queue => quire.topic(topic).queue(group);

/** A change of a group whose request has the given fields. */
const change = (action: string, known: readonly string[], run: (queue: Queue, fields: Fields) => Promise<unknown>): Route => ({
  kind: "change",
  path: `/queues/:topic/:group/${action}`,
  run: (quire, request) => run(queueOf(quire, request), Fields.ofBody(request.body, known)),
});

/** The requests that show and change single queue groups and schedules. */
export const queueRoutes: readonly Route[] = [
  {
    kind: "read",
    path: "/queues/:topic/:group",
    async run(quire, request) {
      Fields.ofQuery(request.query, []);
      return await queueOf(quire, request).describe();
    },
  },
  {
    kind: "read",
    path: "/queues/:topic/:group/jobs",
    memoryBytes: JOBS_BYTES,
    async run(quire, request): Promise<JobsAnswer> {
      const fields = Fields.ofQuery(request.query, ["state", "limit"]);
      const state = fields.required("state", fields.oneOf("state", JOB_STATES));
      const limit = fields.wholeNumber("limit", { min: 1, max: queueLimits.jobsAtOnce });
      return { jobs: (await queueOf(quire, request).jobs(state, given({ limit }))).map(listedJob) };
    },
  },
  change("pause", [], (queue) => queue.pause()),
  change("resume", [], (queue) => queue.resume()),
  change("delete", [], (queue) => queue.delete()),
  change("drain", [], async (queue): Promise<CountAnswer> => ({ count: await queue.drain() })),
  change("cancel", ["job"], async (queue, fields): Promise<CancelAnswer> => {
    const state = await queue.cancel(fields.isText("job") ? (fields.text("job") ?? "") : placeOf(fields));
    return { cancelled: state !== undefined, wasRunning: state === "running" };
  }),
  change("retry-dead", ["job"], async (queue, fields): Promise<CountAnswer> => ({ count: await queue.retryDead(deadLettersOf(fields)) })),
  change("discard-dead", ["job"], async (queue, fields): Promise<CountAnswer> => ({ count: await queue.discardDead(deadLettersOf(fields)) })),
  {
    kind: "read",
    path: "/topics/:topic/schedules",
    async run(quire, { topic, query }): Promise<SchedulesAnswer> {
      Fields.ofQuery(query, []);
      const schedules = await quire.schedules({ topic });
      return { schedules: schedules.slice(0, SCHEDULES_SHOWN_MAX).map(listedSchedule), total: schedules.length };
    },
  },
  {
    kind: "change",
    path: "/topics/:topic/schedules/:schedule/delete",
    run(quire, { topic, schedule, body }) {
      Fields.ofBody(body, []);
      return quire.topic(topic).unschedule(schedule);
    },
  },
];

function placeOf(fields: Fields): JobPlace {
  const job = fields.required("job", fields.object("job", PLACE_FIELDS));
  return { partition: job.required("partition", job.wholeNumber("partition")), offset: job.required("offset", job.wholeNumber("offset")) };
}

const deadLettersOf = (fields: Fields): "all" | readonly JobPlace[] =>
  fields.isText("job") ? fields.required("job", fields.oneOf("job", ["all"] as const)) : [placeOf(fields)];

/** Describes a key or value of which the broker has sent only the beginning. */
function previewOf(beginning: Uint8Array | undefined, bytes = beginning?.length ?? 0): Data {
  return { ...dataOf(beginning && wholeCharacters(beginning), LIST_PREVIEW_BYTES), bytes };
}

const listedJob = ({ keyPreview, valuePreview, valueBytes, ...job }: JobDescription): ListedJob => ({
  ...job,
  key: previewOf(keyPreview),
  value: previewOf(valuePreview, valueBytes),
});

const listedSchedule = ({ keyBytes, valueBytes, ...schedule }: ScheduleDescription): ListedSchedule => ({
  ...schedule,
  key: previewOf(keyBytes),
  value: previewOf(valueBytes),
});
