import { KIB } from "../../base/limits.ts";
import { resultLimits } from "../../base/queues/job-results.ts";
import { QuireError } from "../../client/index.ts";
import type { JobResultMessage } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { queueService } from "../../wire/services.ts";
import { RECORD_PROPERTIES, RECORD_REQUIRED, recordJson } from "./record-json.ts";
import { flag, integer, list, object, type Properties, text, type V1Request, type V1Route } from "./route.ts";

const WAIT_MS = { value: 20_000, max: 60_000 };
const LEASE_MS = { min: 500, max: 43_200_000 };
const JOBS_MAX = 1_000;
/** The time of a take beyond its wait. */
const CALL_MS = 10_000;
const DELAY_MS_MAX = 366 * 86_400_000;
const ERROR_BODY = { description: "The error as text. Its first 500 characters are kept.", bytesMax: 64 * KIB };

const JOB: Properties = {
  token: text("Names the job and its lease."),
  attempt: integer("The number of this attempt, from 1."),
  jobId: text("The id with which the job was sent."),
  priority: integer("From 0 to 9."),
  ...RECORD_PROPERTIES,
};

async function take({ plain, topic, group, query, signal, checkRoom }: V1Request): Promise<object> {
  checkRoom();
  const request = {
    topic,
    group,
    maxJobs: query.wholeNumber("limit", { min: 1, max: JOBS_MAX }),
    leaseMs: query.wholeNumber("leaseMs", LEASE_MS),
    maxWaitMs: query.wholeNumber("waitMs", WAIT_MS) ?? WAIT_MS.value,
  };
  const limits = { signal, timeoutMs: request.maxWaitMs + CALL_MS };
  const { jobs } = await plain.calls.callAt(undefined, queueService.Take, request, limits, "read");
  return {
    jobs: jobs.map((job) => {
      const { token, attempt, jobId, priority } = job;
      return { token, attempt, jobId: jobId || undefined, priority, ...recordJson(job) };
    }),
  };
}

/** The names in the refusals of Settle, and those of these routes. */
const TERMS = [
  ["results[0].", ""],
  ["lease_ms", "leaseMs"],
  ["OUTCOME_PROGRESS", "/extend"],
  ["OUTCOME_RELEASE", "/release"],
  ["from Take", "from /take"],
] as const;

function inOwnTerms(thrown: unknown): never {
  if (!(thrown instanceof QuireError)) throw thrown;
  const { reason, details, retryAfterMs } = thrown;
  const message = TERMS.reduce((said, [theirs, ours]) => said.replace(theirs, ours), thrown.message);
  throw new QuireError(reason, message, { details, ...(retryAfterMs !== undefined && { retryAfterMs }) });
}

type Outcome = Pick<V1Route, "name" | "summary" | "body"> & Partial<Pick<V1Route, "query">>;

/** A result is not cancelled with its request, because the worker has done the job. */
const settling = (
  verb: string,
  outcome: Outcome,
  resultOf: (request: V1Request) => Init<JobResultMessage>,
): V1Route => ({
  kind: "change",
  path: `/v1/jobs/:token/${verb}`,
  query: {},
  ...outcome,
  answer: object({ late: flag("Whether the job counts as done although its lease had ended.") }, ["late"]),
  async run(request) {
    const results = [{ ...resultOf(request), token: request.token }];
    const { verdicts } = await request.plain.calls.call(queueService.Settle, { results }).catch(inOwnTerms);
    return { late: verdicts[0]?.late === true };
  },
});

const delayIn = ({ query }: V1Request): number | undefined => query.wholeNumber("delayMs", { max: DELAY_MS_MAX });
const errorIn = ({ body }: V1Request): string => body.toString();

function progressIn({ query }: V1Request): number | undefined {
  const given = query.text("progress");
  if (given === undefined) return undefined;
  return /^(0?\.\d+|0|1(\.0*)?)$/.test(given) ? Number(given) : query.refuse("progress", "use a number from 0 to 1");
}

/** The numbers of `Outcome` in queue.proto. */
const Outcomes = { fail: 1, retry: 2, deadLetter: 3, release: 4, progress: 5 } as const;

export const jobRoutes: readonly V1Route[] = [
  {
    kind: "change",
    path: "/v1/topics/:topic/groups/:group/take",
    name: "takeJobs",
    summary: "Leases jobs of a queue group, and waits if there are none. Creates the group if it is missing.",
    query: {
      limit: integer(`The most jobs in an answer, up to ${JOBS_MAX}. Default: 1.`),
      leaseMs: integer(`After this time, an unsettled job runs again. From ${LEASE_MS.min}. Default: 30000.`),
      waitMs: integer(`The longest wait, up to ${WAIT_MS.max}. Default: ${WAIT_MS.value}.`),
    },
    answer: object({ jobs: list(object(JOB, ["token", "attempt", "priority", ...RECORD_REQUIRED])) }, ["jobs"]),
    run: take,
  },
  settling(
    "extend",
    {
      name: "extendJob",
      summary: "Starts the job's lease again.",
      query: { progress: { type: "number", description: "How far the job is, from 0 to 1." } },
    },
    (request) => ({ outcome: Outcomes.progress, progress: progressIn(request) }),
  ),
  settling(
    "done",
    {
      name: "finishJob",
      summary: "Finishes the job.",
      body: {
        description: "Its result as JSON, if the group keeps finished jobs.",
        bytesMax: resultLimits.resultBytes,
      },
    },
    ({ body }) => ({ result: body }),
  ),
  settling(
    "fail",
    {
      name: "failJob",
      summary: "Fails the attempt. The job runs again, or becomes a dead letter after its last attempt.",
      query: { delayMs: integer("The time until the next attempt. Default: the group's backoff.") },
      body: ERROR_BODY,
    },
    (request) => ({ outcome: Outcomes.fail, error: errorIn(request), delayMs: delayIn(request) }),
  ),
  settling(
    "retry",
    {
      name: "retryJob",
      summary: "Runs the job again, without counting a failure.",
      query: { delayMs: integer("The time until the next attempt. Default: 0.") },
    },
    (request) => ({ outcome: Outcomes.retry, delayMs: delayIn(request) }),
  ),
  settling(
    "dead-letter",
    { name: "giveUpJob", summary: "Makes the job a dead letter now.", body: ERROR_BODY },
    (request) => ({ outcome: Outcomes.deadLetter, error: errorIn(request) }),
  ),
  settling(
    "release",
    { name: "releaseJob", summary: "Returns a job that has not begun. This counts as no attempt." },
    () => ({ outcome: Outcomes.release }),
  ),
];
