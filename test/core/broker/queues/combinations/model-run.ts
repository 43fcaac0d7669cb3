import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { Job, JobPlace, Queue, Quire, QuireError } from "../../../../../src/client/index.ts";
import type { TestCluster } from "../../../../../src/testing/test-cluster.ts";
import { type Ending, JobModel, type ModelGroup, type ModelJob, POSTPONED_MS } from "./job-model.ts";
import { BACKOFF_MS, type GroupSpec, type JobSpec, LONG_BACKOFF_MS } from "./job-spec.ts";
import { isOverdue, obstacleOf, overtakesPriority } from "./start-rules.ts";

type Value = Pick<JobSpec, "name" | "isInvalid">;

/** A call of a handler, which lasts until the test ends it. */
interface Call {
  readonly job: Job<Value>;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
}

const EFFECTS = "effects";
/** Each round lets the timers of the brokers run for a moment, while the calendar stands still. */
const ROUNDS_MAX = 25;
const PRIORITY_TURN = 16;

/** A cluster with a worker for each group, and the model with which it must agree. */
export class ModelRun {
  readonly cluster: TestCluster;
  readonly quire: Quire;
  readonly model: JobModel;
  readonly places = new Map<JobSpec, JobPlace>();
  readonly #lines: string[];
  readonly #beginMs: number;
  /** The starts that the model has not seen yet. An invalid job has no call. */
  readonly #starts: { readonly name: string; readonly atMs: number; readonly call?: Call }[] = [];
  readonly #calls = new Map<ModelJob, Call>();
  /** What `Queue.result` has returned or thrown. Undefined while it waits. */
  readonly #awaited = new Map<ModelJob, unknown>();
  readonly #compared = new Map<ModelJob, unknown>();
  readonly #overtakers: ModelJob[] = [];

  constructor(cluster: TestCluster, quire: Quire, groups: readonly GroupSpec[], lines: string[]) {
    this.cluster = cluster;
    this.quire = quire;
    this.#beginMs = cluster.clock.now();
    this.model = new JobModel(groups, this.#beginMs);
    this.#lines = lines;
  }

  async start(): Promise<void> {
    await this.quire.topic(EFFECTS).create({ partitions: 1 });
    for (const { spec } of this.model.groups) await this.#startWorker(spec);
  }

  note(text: string): void {
    this.#lines.push(`${new Date(this.model.nowMs - this.#beginMs).toISOString().slice(11, -1)} ${text}`);
  }

  queueOf({ spec }: ModelGroup): Queue {
    return this.quire.topic(spec.topic).queue(spec.name);
  }

  placeOf({ spec }: ModelJob): JobPlace {
    return this.places.get(spec) as JobPlace;
  }

  find(name: string): ModelJob {
    return this.model.jobs.find(({ spec }) => spec.name === name) as ModelJob;
  }

  /** Compares the cluster with the model after each operation. */
  async inTurn(...operations: readonly (() => unknown)[]): Promise<void> {
    for (const operate of operations) {
      await operate();
      await this.agree();
    }
  }

  /** Ends the handler of a running job. */
  end(job: ModelJob, ending: Ending, pauseTenantMs = 0): void {
    const call = this.#calls.get(job) as Call;
    this.note(`${ending} ${job.name}${pauseTenantMs > 0 ? `, and pause its tenant for ${pauseTenantMs} ms` : ""}`);
    this.model.pauseTenant(job, pauseTenantMs);
    this.model.end(job, ending);
    if (pauseTenantMs > 0) call.job.pauseTenant(pauseTenantMs);
    if (ending === "postpone") call.job.retryAfter(POSTPONED_MS);
    if (ending === "reject") call.job.deadLetter("rejected");
    if (ending === "throw") call.reject(new Error("thrown"));
    else call.resolve(job.result);
  }

  awaitResult(job: ModelJob): void {
    if (this.#awaited.has(job)) return;
    this.#awaited.set(job, undefined);
    void this.queueOf(job.group)
      .result(this.placeOf(job))
      .catch(({ reason }: QuireError) => reason)
      .then((outcome) => this.#awaited.set(job, outcome));
  }

  /** Fails at once if a job starts that must not, and after some time if the cluster still differs from the model. */
  async agree(): Promise<void> {
    for (let round = 1; ; round++) {
      await this.cluster.clock.advance(0);
      await this.#judgeStarts();
      const difference = await this.#difference();
      if (this.#starts.length > 0) continue;
      if (difference === undefined) return;
      assert.ok(round < ROUNDS_MAX, difference);
    }
  }

  /** Makes the next `agree` look up all jobs, and not only those that the model has changed. */
  forgetLookups(): void {
    this.#compared.clear();
  }

  async checkEffects(): Promise<void> {
    const effects: unknown[] = [];
    for await (const { value } of this.quire.topic(EFFECTS).read({ from: "earliest", to: "latest" }))
      effects.push(value);
    const expected = this.model.jobs.flatMap(({ group, result }) => (group.spec.isTransactional ? (result ?? []) : []));
    assert.deepEqual(effects.sort(), expected.sort());
  }

  async #judgeStarts(): Promise<void> {
    const { model } = this;
    for (const { name, atMs, call } of this.#starts) {
      model.advanceTo(atMs);
      this.note(`> ${name} starts`);
      const job =
        model.jobs.find((each) => each.name === name) ??
        assert.fail(`${name} starts, but is a duplicate or was aborted`);
      const obstacle = obstacleOf(job, atMs);
      assert.ok(obstacle === undefined, `${name} starts, but ${obstacle}`);
      model.start(job);
      if (overtakesPriority(job, atMs)) this.#overtook(job);
      if (call === undefined) {
        model.end(job, "reject");
        continue;
      }
      this.#calls.set(job, call);
      const { attempt, priority, id } = call.job;
      assert.deepEqual(
        { attempt, priority, id },
        { attempt: job.attempts, priority: job.spec.options.priority ?? 0, id: job.spec.options.jobId },
      );
      const childEnds = (await call.job.children()).map(({ state, result }) => ({ state, result }));
      assert.deepEqual(childEnds, job.childEnds);
    }
    this.#starts.length = 0;
    model.advanceTo(this.cluster.clock.now());
  }

  #overtook(job: ModelJob): void {
    this.#overtakers.push(job);
    const starts = job.group.jobs.reduce((sum, { attempts }) => sum + attempts, 0);
    const { length } = this.#overtakers.filter(({ group }) => group === job.group);
    assert.ok(
      length <= Math.ceil(starts / PRIORITY_TURN),
      `${length} of ${starts} jobs have overtaken a higher priority`,
    );
  }

  async #difference(): Promise<string | undefined> {
    const { jobs, groups, nowMs } = this.model;
    const overdue = jobs.find((job) => isOverdue(job, nowMs));
    const differences = await Promise.all([
      ...jobs.map((job) => this.#jobDifference(job)),
      ...groups.map((group) => this.#countsDifference(group)),
    ]);
    return differences.find(Boolean) ?? (overdue && `${overdue.name} does not start`) ?? this.#resultDifference();
  }

  async #jobDifference(asked: ModelJob): Promise<string | undefined> {
    const job = asked.group.spec.keepsFinished ? this.model.originalOf(asked) : asked;
    const isKept = job.isUnfinished || job.stage === "dead" || job.group.spec.keepsFinished;
    const expected = isKept
      ? { state: job.stateAt(this.model.nowMs), attempts: job.attempts, result: job.result }
      : "unknown";
    if (isDeepStrictEqual(this.#compared.get(asked), expected)) return undefined;
    const found = await this.queueOf(job.group).job(this.model.idOf(asked) ?? this.placeOf(asked));
    const actual =
      found === undefined
        ? "unknown"
        : { state: found.outcome ?? found.state, attempts: found.attempts, result: found.result };
    this.#compared.set(asked, actual);
    return differenceOf(asked.name, actual, expected);
  }

  async #countsDifference(group: ModelGroup): Promise<string | undefined> {
    const count = (state: string): number => group.jobs.filter((job) => job.stateAt(this.model.nowMs) === state).length;
    const counts = Object.fromEntries(
      ["waiting", "blocked", "running", "retrying", "dead"].map((state) => [state, count(state)]),
    );
    const expected = {
      ...counts,
      delayed: count("delayed") + count("blocked"),
      ...group.totals,
      unreportedPartitions: 0,
    };
    const description = await this.queueOf(group).describe();
    const actual: Record<string, unknown> = { ...description, ...description.totals };
    return differenceOf(
      `group ${group.spec.name}`,
      Object.fromEntries(Object.keys(expected).map((name) => [name, actual[name]])),
      expected,
    );
  }

  #resultDifference(): string | undefined {
    for (const [asked, outcome] of this.#awaited) {
      const job = this.model.originalOf(asked);
      const expected = job.isUnfinished
        ? undefined
        : (job.result ?? (job.stage === "cancelled" ? "JOB_CANCELLED" : "JOB_FAILED"));
      if (outcome !== expected) return differenceOf(`the awaited result of ${job.name}`, outcome, expected);
      if (!job.isUnfinished) this.#awaited.delete(asked);
    }
    return undefined;
  }

  async #startWorker(spec: GroupSpec): Promise<void> {
    this.note(`group ${JSON.stringify(spec)}`);
    const { name, order, afterDeadLetter, onExpiry, attempts, tenantIntervalMs } = spec;
    const startOf = (value: Value) => ({ name: `${value.name} in ${name}`, atMs: this.cluster.clock.now() });
    const validate = (input: unknown) => {
      const value = input as Value;
      if (value.isInvalid) this.#starts.push(startOf(value));
      const verdict = value.isInvalid ? { issues: [{ message: "invalid" }] } : { value };
      return this.cluster.seed % 2 === 0 ? verdict : Promise.resolve(verdict);
    };
    const handle = (job: Job<Value>): Promise<unknown> => {
      const start = startOf(job.value);
      if (spec.isTransactional) job.tx.send(this.quire.topic(EFFECTS), `${start.name}, attempt ${job.attempt}`);
      return new Promise((resolve, reject) => this.#starts.push({ ...start, call: { job, resolve, reject } }));
    };
    const topic = this.quire.topic(spec.topic, { schema: { "~standard": { version: 1, validate } } });
    await topic.create({ partitions: spec.partitions, ifNotExists: true });
    const options = {
      ...{ order, onExpiry, ...(order === "key" && { afterDeadLetter }) },
      retries: { attempts, delayMsMin: BACKOFF_MS, delayMsMax: BACKOFF_MS },
      limits: { concurrency: spec.concurrency },
      tenantLimits: {
        concurrency: spec.tenantConcurrency,
        ...(tenantIntervalMs > 0 && { rate: 1, ratePeriodMs: tenantIntervalMs }),
      },
      keepFinished: { ms: spec.keepsFinished ? LONG_BACKOFF_MS : 0 },
      transactional: spec.isTransactional,
      // The worker has room for all jobs, so none is leased without running.
      concurrency: 500,
    };
    if (spec.takesBatches)
      await topic.workBatches(name, (_, jobs) => jobs.map((job) => handle(job as Job<Value>)), {
        ...options,
        batchSize: 3,
        batchWaitMs: 0,
      });
    else await topic.work(name, (_, job) => handle(job as Job<Value>), options);
  }
}

const differenceOf = (subject: string, actual: unknown, expected: unknown): string | undefined =>
  isDeepStrictEqual(actual, expected)
    ? undefined
    : `${subject} differs\ncluster: ${JSON.stringify(actual)}\nmodel:   ${JSON.stringify(expected)}`;
