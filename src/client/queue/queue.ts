import { QuireError } from "../../base/errors.ts";
import { queueLimits } from "../../base/limits.ts";
import { QUEUE_OPTION_NAMES } from "../../base/queues/queue-setting-rows.ts";
import { shown } from "../../base/shown.ts";
import { DELAY_MS_MAX } from "../../base/waiting.ts";
import type { JobReferenceMessage, QueueMessage } from "../../wire/generated/messages.ts";
import { JOB_STATE_NAMES } from "../../wire/messages/queue-messages.ts";
import { queueService } from "../../wire/services.ts";
import { type CallLimits, LIMIT_NAMES } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";
import { checkNames, checkNumber, refuse } from "../options/option-checks.ts";
import { jobOptionsOf, type SendJobOptions } from "../produce/send-job-options.ts";
import { allPages } from "../shared/all-pages.ts";
import { configureQueue, type QueueConfiguration } from "./configure-queue.ts";
import { type FlowDescription, flowDescription } from "./flow-description.ts";
import { JobEvents, type JobEventsParts } from "./job-events.ts";
import { getJob, referenceToId, resultOf } from "./job-lookup.ts";
import {
  type JobDescription,
  type JobDetails,
  type JobPlace,
  type JobReference,
  type JobState,
  jobDescription,
  type QueueDescription,
  type QueueSummary,
  queueDescription,
  queueSummary,
} from "./queue-description.ts";
import type { ResultWaits } from "./result-waits.ts";
import { checkQueueName, isSecond, type QueueOptions, rethrowWithOptionName, settingsOf } from "./work-options.ts";

export interface ListQueuesOptions extends CallLimits {
  /** Only the groups of this topic. */
  readonly topic?: string;
  /** Only the groups with this name. */
  readonly group?: string;
  /** Only the groups with this `display.name`, such as those of the AMQP queues with this name. */
  readonly displayName?: string;
}

export interface ListJobsOptions extends CallLimits {
  /** Default: 100. */
  readonly limit?: number;
  /** Sorts dead letters by their time, as finished jobs always are. */
  readonly order?: "newest";
  /**
   * Only jobs whose id, error, key preview or value preview contains this text, in any case. About the first 10,000
   * jobs are examined.
   */
  readonly search?: string;
}

/** @internal */
export interface QueueParts extends JobEventsParts {
  readonly resultWaits: ResultWaits;
}

/** A page of a search examines up to 1,000 jobs. */
const SEARCH_PAGES = 10;
const COUNT = { value: 100, min: 1, max: Number.MAX_SAFE_INTEGER };

/**
 * Shows and administers one queue group. `Topic.queue` returns this object. Its methods throw GROUP_NOT_FOUND if the
 * group does not exist, except `create`.
 */
export class Queue {
  readonly topic: string;
  readonly group: string;
  readonly #parts: QueueParts;

  /** @internal */
  constructor(topic: string, group: string, parts: QueueParts) {
    checkQueueName(group);
    this.topic = topic;
    this.group = group;
    this.#parts = parts;
  }

  /**
   * Creates the group without starting a worker, or changes the given settings if it exists. From then on, retention
   * keeps the records until the group has finished them.
   *
   * @throws QuireError INVALID_SETTING, TOPIC_NOT_FOUND, INCONSISTENT_GROUP, GROUP_KIND_MISMATCH
   */
  async create(
    options: QueueOptions & CallLimits & { readonly from?: "earliest" | "latest" } = {},
  ): Promise<QueueSummary> {
    checkNames("create", options, [...QUEUE_OPTION_NAMES, ...LIMIT_NAMES, "from"]);
    const fromLatest = isSecond("from", options.from, ["earliest", "latest"]) ?? false;
    return queueSummary(await this.#configure({ settings: settingsOf(options), fromLatest }, options));
  }

  /** Changes the given settings and keeps all others. @throws QuireError INVALID_SETTING, INCONSISTENT_GROUP */
  async update(options: QueueOptions & CallLimits): Promise<QueueSummary> {
    checkNames("update", options, [...QUEUE_OPTION_NAMES, ...LIMIT_NAMES]);
    return queueSummary(await this.#configure({ settings: settingsOf(options), mustExist: true }, options));
  }

  async describe(limits: CallLimits = {}): Promise<QueueDescription> {
    return queueDescription(
      (await this.#calls.call(queueService.DescribeQueue, this.#name, limits)).queue as QueueMessage,
    );
  }

  /** Stops handing out jobs. Those that workers hold go on. */
  async pause(limits: CallLimits = {}): Promise<void> {
    await this.#configure({ settings: { paused: true }, mustExist: true }, limits);
  }

  async resume(limits: CallLimits = {}): Promise<void> {
    await this.#configure({ settings: { paused: false }, mustExist: true }, limits);
  }

  /** Discards all waiting, delayed and retrying jobs, and returns their number. Running jobs and dead letters stay. */
  async drain(limits: CallLimits = {}): Promise<number> {
    return (await this.#calls.call(queueService.DrainQueue, this.#name, this.#limits(limits), () => {})).discarded;
  }

  /** Deletes the group with the state of its jobs, and ends its workers. The records stay in the topic. */
  async delete(limits: CallLimits = {}): Promise<void> {
    await deleteOnce((onOutcomeUnknown) =>
      this.#calls.call(queueService.DeleteQueue, this.#name, this.#limits(limits), onOutcomeUnknown),
    );
  }

  /**
   * Looks a job up by its `jobId` or by the result of `send`. Returns undefined if it is unknown, or finished and not
   * kept (see `keepFinished`).
   */
  async job<Result = unknown>(job: JobReference, limits: CallLimits = {}): Promise<JobDetails<Result> | undefined> {
    checkNames("job", limits, LIMIT_NAMES);
    return (await getJob(this.#parts.metadata, { ...this.#name, job: referenceTo(job) }, limits)) as
      | JobDetails<Result>
      | undefined;
  }

  /**
   * Waits until a job is done, through retries and failovers, and returns what its handler has returned. The group
   * needs `keepFinished`. An id follows a replaced job to its successor. `timeoutMs` limits the whole wait, which has
   * no limit by default.
   *
   * @throws QuireError JOB_FAILED, JOB_CANCELLED, JOB_NOT_FOUND, RESULT_NOT_KEPT, DEADLINE
   */
  async result<Result = unknown>(job: JobReference, limits: CallLimits = {}): Promise<Result> {
    checkNames("result", limits, LIMIT_NAMES);
    if (limits.timeoutMs !== undefined) checkNumber("timeoutMs", limits.timeoutMs, { min: 1, max: DELAY_MS_MAX });
    const named = { ...this.#name, job: referenceTo(job) };
    return resultOf(named, await this.#parts.resultWaits.ended(named, limits)) as Result;
  }

  /**
   * Returns the first `limit` jobs in a state (default 100), sorted by partition and offset. Finished jobs come newest
   * first.
   */
  async jobs(
    state: JobState | "blocked" | "finished",
    options: ListJobsOptions = {},
  ): Promise<readonly JobDescription[]> {
    checkNames("jobs", options, [...LIMIT_NAMES, "limit", "order", "search"]);
    const { order, search = "" } = options;
    const newestFirst = order !== undefined;
    if (typeof search !== "string") refuse("search", `search must be a text, not ${typeof search}`);
    if (newestFirst && !(order === "newest" && (state === "dead" || state === "finished")))
      refuse(
        "order",
        `order is ${JSON.stringify(order)} for ${state} jobs; the only order is "newest", for dead and finished ones`,
      );
    if (!JOB_STATE_NAMES.includes(state))
      refuse("state", `state is ${JSON.stringify(state)}; use one of ${JOB_STATE_NAMES.join(", ")}`);
    const limit = checkNumber("limit", options.limit ?? COUNT.value, COUNT);
    const jobs: JobDescription[] = [];
    let pagesLeft = search === "" ? Number.POSITIVE_INFINITY : SEARCH_PAGES;
    let pageToken = "";
    do {
      const request = {
        ...this.#name,
        state: JOB_STATE_NAMES.indexOf(state),
        pageSize: Math.min(limit - jobs.length, queueLimits.jobsAtOnce),
        pageToken,
      };
      const page = await this.#calls.call(queueService.ListJobs, { ...request, newestFirst, search }, options);
      jobs.push(...page.jobs.map(jobDescription));
      pageToken = page.nextPageToken;
    } while (pageToken !== "" && jobs.length < limit && --pagesLeft > 0);
    return jobs;
  }

  /**
   * Cancels a job, given by its `jobId` or by the result of `send`. Returns the state in which it was: a `running`
   * job's signal is aborted, and it does not run again. Returns undefined if the job is unknown, finished or a dead
   * letter. The result of a duplicate `send` cancels the first job with its id.
   */
  async cancel(job: JobReference, limits: CallLimits = {}): Promise<"waiting" | "running" | undefined> {
    const which = whichJob(job);
    const { cancelled, wasRunning } = await this.#calls.call(
      queueService.CancelJob,
      { ...this.#name, ...which },
      this.#limits(limits),
      () => {},
    );
    return !cancelled ? undefined : wasRunning ? "running" : "waiting";
  }

  /**
   * Moves a waiting, delayed or retrying job to another time, in this group only. Returns false if the job is unknown
   * or in another state.
   *
   * @throws QuireError QUOTA_EXCEEDED if too many jobs of the partition are rescheduled or have failed
   */
  async reschedule(
    job: JobReference,
    options: CallLimits & ({ readonly delayMs: number } | { readonly deliverAt: Date }),
  ): Promise<boolean> {
    checkNames("reschedule", options, [...LIMIT_NAMES, "delayMs", "deliverAt"]);
    const time: SendJobOptions = options;
    if ((time.delayMs ?? time.deliverAt) === undefined)
      refuse("delayMs", "reschedule needs a time; set delayMs or deliverAt");
    // The broker checks how far ahead the time is.
    const { delayMs, deliverAtMs } = jobOptionsOf(time, Number.POSITIVE_INFINITY) ?? {};
    const request = { ...this.#name, ...whichJob(job), delayMs, deliverAtMs };
    return (await this.#calls.call(queueService.RescheduleJob, request, this.#limits(options), () => {})).rescheduled;
  }

  /** Makes a delayed or retrying job due now, like `reschedule` without a delay. */
  promote(job: JobReference, limits: CallLimits = {}): Promise<boolean> {
    return this.reschedule(job, { ...limits, delayMs: 0 });
  }

  /**
   * Lets dead letters run again, in this group only and with all their attempts. Returns their number.
   *
   * @throws QuireError THROTTLED if no worker takes them
   */
  retryDead(jobs: "all" | readonly JobPlace[], limits: CallLimits = {}): Promise<number> {
    return this.#resolve(jobs, false, limits);
  }

  /**
   * Removes dead letters from the group, which also frees the keys that they hold. Returns their number. Their copies
   * in the dead-letter topic stay.
   */
  discardDead(jobs: "all" | readonly JobPlace[], limits: CallLimits = {}): Promise<number> {
    return this.#resolve(jobs, true, limits);
  }

  /**
   * Returns the whole flow that a job belongs to, from its root. Undefined if the job is in no flow, or is finished and
   * no longer kept.
   */
  async flow(which: string | JobPlace, limits: CallLimits = {}): Promise<FlowDescription | undefined> {
    const job = typeof which === "string" ? await this.job(which, limits) : which;
    if (typeof which === "string" && job === undefined) return undefined;
    return flowDescription(
      (await this.#calls.call(queueService.GetFlow, { topic: this.topic, ...placeOf(job as JobPlace) }, limits)).jobs,
    );
  }

  /**
   * Resolves when the brokers report what happens to the jobs. Close the result, or leave its loop, when it is no
   * longer needed.
   */
  async events(limits: CallLimits = {}): Promise<JobEvents> {
    const { id } = await this.#configure({ settings: {}, mustExist: true }, limits);
    const events = new JobEvents(this.#parts, id, limits.signal);
    await events.started(limits.timeoutMs ?? this.#parts.options.adminTimeoutMs);
    return events;
  }

  get #calls(): Metadata["calls"] {
    return this.#parts.metadata.calls;
  }

  get #name(): { readonly topic: string; readonly group: string } {
    return { topic: this.topic, group: this.group };
  }

  #limits({ timeoutMs = this.#parts.options.adminTimeoutMs, signal }: CallLimits): CallLimits {
    return { timeoutMs, ...(signal && { signal }) };
  }

  #configure(request: Omit<QueueConfiguration, "topic" | "group">, limits: CallLimits): Promise<QueueMessage> {
    return configureQueue(this.#parts.metadata, { ...this.#name, ...request }, this.#limits(limits)).catch(
      rethrowWithOptionName,
    );
  }

  async #resolve(jobs: "all" | readonly JobPlace[], discard: boolean, limits: CallLimits): Promise<number> {
    if (jobs !== "all" && !Array.isArray(jobs))
      refuse("jobs", 'name the dead letters as a list of partitions and offsets, or as "all"');
    const call = (which: object) =>
      this.#calls.call(
        queueService.ResolveDeadLetters,
        { ...this.#name, discard, ...which },
        this.#limits(limits),
        () => {},
      );
    let count = 0;
    if (jobs !== "all") {
      // The dead letters of a key must stay in order across calls.
      const places = jobs.map(placeOf).sort((a, b) => a.offset - b.offset);
      for (let at = 0; at < places.length; at += queueLimits.jobsAtOnce)
        count += (await call({ places: places.slice(at, at + queueLimits.jobsAtOnce) })).count;
      return count;
    }
    for (const page of await allPages((pageToken) => call({ all: true, pageToken }))) count += page.count;
    return count;
  }
}

const WHOLE = { value: 0, min: 0, max: Number.MAX_SAFE_INTEGER };
/** The protocol would cut a larger number to 32 bits, which names another partition. */
const PARTITION = { ...WHOLE, max: 2 ** 31 - 1 };

function placeOf(job: JobPlace): JobPlace {
  if (job instanceof Promise) refuse("job", "the job is a promise; await it, and pass its result");
  if (typeof job === "number")
    refuse("job", `the job is the number ${job}; pass the result of send, or of queue.job with the jobId as a string`);
  if (typeof job === "string")
    refuse("job", `the job is the id ${shown(job)}; look it up with queue.job, and pass the result`);
  return {
    partition: checkNumber("partition", job?.partition, PARTITION),
    offset: checkNumber("offset", job?.offset, WHOLE),
  };
}

/** The result of a duplicate `send` stands for the first job with its id. */
const originalOf = (job: Exclude<JobReference, string>): JobPlace =>
  placeOf(job?.duplicateOf == null ? job : (job.original ?? { partition: job.partition, offset: job.duplicateOf }));

const whichJob = (job: JobReference) =>
  typeof job === "string"
    ? ({ job: "jobId", jobId: job } as const)
    : ({ job: "place", place: originalOf(job) } as const);

const referenceTo = (job: JobReference): JobReferenceMessage =>
  typeof job === "string" ? referenceToId(job) : { jobId: "", place: originalOf(job) };

/** Calls `remove`. If its first attempt may have succeeded, it is no error that the retry finds nothing. @internal */
export async function deleteOnce(remove: (onOutcomeUnknown: () => void) => Promise<unknown>): Promise<void> {
  let mayBeDeleted = false;
  try {
    await remove(() => {
      mayBeDeleted = true;
    });
  } catch (thrown) {
    if (!(mayBeDeleted && thrown instanceof QuireError && thrown.status === "NOT_FOUND")) throw thrown;
  }
}

/** Implements `Quire.queues`. @internal */
export async function listQueues({ calls }: Metadata, options: ListQueuesOptions): Promise<QueueDescription[]> {
  checkNames("queues", options, [...LIMIT_NAMES, "topic", "group", "displayName"]);
  const { topic, group, displayName } = options;
  const pages = await allPages((pageToken) =>
    calls.call(queueService.ListQueues, { topic, group, displayName, pageToken }, options),
  );
  return pages.flatMap(({ queues }) => queues.map(queueDescription));
}
