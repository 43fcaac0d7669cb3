import { BACKOFF_MS, type GroupSpec, type JobSpec, MINUTE_MS } from "./job-spec.ts";

type End = "done" | "dead" | "cancelled" | "expired" | "duplicate" | "discarded";
export type Ending = "succeed" | "throw" | "postpone" | "reject";

export const POSTPONED_MS = 20 * MINUTE_MS;
const DEDUPLICATE_MS = 5 * MINUTE_MS;

export class ModelGroup {
  readonly spec: GroupSpec;
  readonly jobs: ModelJob[] = [];
  readonly totals = { done: 0, deadLettered: 0, cancelled: 0, expired: 0, revived: 0 };
  /** The time from which the rate and the pauses of a tenant allow a start. */
  readonly tenantFreeMs = new Map<string, number>();
  isPaused = false;

  constructor(spec: GroupSpec) {
    this.spec = spec;
  }
}

/** One record in one group. */
export class ModelJob {
  readonly spec: JobSpec;
  readonly group: ModelGroup;
  readonly sentMs: number;
  /** Each in the group whose end counts. */
  children: readonly ModelJob[] = [];
  /** What `job.children()` returns. Undefined until all children have passed. */
  childEnds: { readonly state: string; readonly result: string | undefined }[] | undefined;
  stage: "waiting" | "running" | End = "waiting";
  /** The job becomes due within `jitterMs` before this time. */
  dueMs: number;
  jitterMs = 0;
  expiresMs: number;
  attempts = 0;
  failures = 0;
  holdsKey = false;
  isRevived = false;
  isRescheduled = false;
  /** These take effect when the running attempt ends without success. */
  isCancelled = false;
  isReplaced = false;

  constructor(spec: JobSpec, group: ModelGroup, nowMs: number) {
    this.spec = spec;
    this.group = group;
    this.sentMs = nowMs;
    this.dueMs = nowMs + (spec.options.delayMs ?? spec.options.debounceMs ?? 0);
    this.expiresMs = nowMs + (spec.expiryMs ?? Number.POSITIVE_INFINITY);
  }

  get name(): string {
    return `${this.spec.name} in ${this.group.spec.name}`;
  }

  get tenant(): string {
    return this.spec.options.tenant ?? this.spec.options.key ?? "";
  }

  get isUnfinished(): boolean {
    return this.stage === "waiting" || this.stage === "running";
  }

  get result(): string | undefined {
    return this.stage === "done" ? `${this.name}, attempt ${this.attempts}` : undefined;
  }

  stateAt(nowMs: number): string {
    if (this.stage !== "waiting") return this.stage;
    if (this.childEnds === undefined) return "blocked";
    return this.dueMs <= nowMs ? "waiting" : this.attempts > 0 || this.isRevived ? "retrying" : "delayed";
  }
}

/**
 * What the manual promises about jobs, without partitions, logs or leases. The cluster chooses which job starts, and
 * `start-rules.ts` judges the choice.
 */
export class JobModel {
  readonly groups: readonly ModelGroup[];
  nowMs: number;

  constructor(groups: readonly GroupSpec[], nowMs: number) {
    this.groups = groups.map((spec) => new ModelGroup(spec));
    this.nowMs = nowMs;
  }

  get jobs(): ModelJob[] {
    return this.groups.flatMap(({ jobs }) => jobs);
  }

  /** Whether all groups would skip the job. */
  isDuplicate(spec: JobSpec): boolean {
    return this.#groupsOf(spec).every((group) => this.#skips(group, spec));
  }

  /** Whether any group would skip a job of the flow. */
  hasTakenId(spec: JobSpec): boolean {
    return (
      this.#groupsOf(spec).some((group) => this.#skips(group, spec)) ||
      (spec.children ?? []).some((child) => this.hasTakenId(child))
    );
  }

  /** Adds a job or a flow that is no duplicate. Returns the job in the group that counts. */
  send(spec: JobSpec): ModelJob {
    const children = (spec.children ?? []).map((child) => this.send(child));
    const jobs = this.#groupsOf(spec).map((group) => {
      const job = new ModelJob(spec, group, this.nowMs);
      job.children = children;
      if (this.#skips(group, spec)) job.stage = "duplicate";
      for (const earlier of spec.options.replace || spec.options.debounceMs ? namesakes(group, spec) : []) {
        if (earlier.stage === "waiting") finish(earlier, "cancelled");
        earlier.isReplaced = true;
      }
      group.jobs.push(job);
      return job;
    });
    return jobs.find(({ group }) => group.spec.name === spec.group) as ModelJob;
  }

  /** Returns the id of a job if it stands for that job. */
  idOf(job: ModelJob): string | undefined {
    return namesakes(job.group, job.spec).findLast((each) => each.isUnfinished && !each.isReplaced) === job
      ? job.spec.options.jobId
      : undefined;
  }

  /** A lookup of a duplicate leads to the earlier job that its id stands for. */
  originalOf(job: ModelJob): ModelJob {
    const all = namesakes(job.group, job.spec);
    const earlier = job.stage === "duplicate" ? all.slice(0, all.indexOf(job)) : [];
    return (
      earlier.findLast((each) => each.isUnfinished && !each.isReplaced) ??
      earlier.findLast(({ stage }) => stage !== "duplicate") ??
      job
    );
  }

  start(job: ModelJob): void {
    job.stage = "running";
    job.attempts += 1;
    job.holdsKey = true;
    job.expiresMs = Number.POSITIVE_INFINITY;
    this.pauseTenant(job, job.group.spec.tenantIntervalMs);
  }

  pauseTenant({ group: { tenantFreeMs }, tenant }: ModelJob, pauseMs: number): void {
    if (pauseMs > 0) tenantFreeMs.set(tenant, Math.max(tenantFreeMs.get(tenant) ?? 0, this.nowMs + pauseMs));
  }

  end(job: ModelJob, ending: Ending): void {
    const { attempts = job.group.spec.attempts, delayMsMin = BACKOFF_MS } = job.spec.options.retries ?? {};
    if (ending === "succeed" && !(job.isCancelled && job.group.spec.isTransactional)) finish(job, "done");
    else if (job.isCancelled || job.isReplaced) finish(job, "cancelled");
    else if (ending === "postpone") this.#wait(job, POSTPONED_MS);
    else if (ending === "reject" || ++job.failures >= attempts) finish(job, "dead");
    else this.#wait(job, delayMsMin, delayMsMin / 2);
  }

  cancel(job: ModelJob): string | undefined {
    const { stage, isUnfinished } = job;
    if (stage === "waiting") finish(job, "cancelled");
    if (stage === "running") job.isCancelled = true;
    return isUnfinished ? stage : undefined;
  }

  reschedule(job: ModelJob, delayMs: number): boolean {
    if (job.stage !== "waiting" || job.childEnds === undefined) return false;
    if (delayMs === 0 && job.dueMs <= this.nowMs) return true;
    job.isRescheduled = true;
    this.#wait(job, delayMs);
    return true;
  }

  retryDead(job: ModelJob): void {
    Object.assign(job, { failures: 0, isRevived: true, isReplaced: false, expiresMs: Number.POSITIVE_INFINITY });
    job.group.totals.revived += 1;
    this.#wait(job, 0);
  }

  discardDead(job: ModelJob): void {
    finish(job, "discarded");
  }

  /** Lets jobs expire, and parents follow their children. */
  advanceTo(nowMs: number): void {
    this.#followChildren();
    this.nowMs = nowMs;
    for (const job of this.jobs.filter(({ expiresMs }) => expiresMs <= nowMs)) {
      if (job.stage === "waiting") finish(job, job.group.spec.onExpiry === "discard" ? "expired" : "dead");
    }
    this.#followChildren();
  }

  #followChildren(): void {
    for (const job of this.jobs.filter(({ childEnds }) => childEnds === undefined)) {
      const verdicts = job.children.map(verdictOf);
      if (verdicts.every((verdict) => verdict === "pass")) {
        job.childEnds = job.children.map(({ stage, result }) => ({
          state: stage === "discarded" ? "cancelled" : stage,
          result,
        }));
        job.dueMs = Math.max(job.dueMs, this.nowMs);
      } else if (job.stage === "waiting" && (verdicts.includes("fail") || verdicts.includes("skip"))) {
        finish(job, verdicts.includes("fail") ? "dead" : "cancelled");
        return this.#followChildren();
      }
    }
  }

  #wait(job: ModelJob, delayMs: number, jitterMs = 0): void {
    job.stage = "waiting";
    job.dueMs = this.nowMs + delayMs;
    job.jitterMs = jitterMs;
  }

  #skips(group: ModelGroup, spec: JobSpec): boolean {
    const { unique, replace, debounceMs } = spec.options;
    if (replace || debounceMs) return false;
    return namesakes(group, spec).some((job) =>
      unique ? job.isUnfinished && !job.isCancelled && !job.isReplaced : this.nowMs < job.sentMs + DEDUPLICATE_MS,
    );
  }

  #groupsOf({ topic }: JobSpec): ModelGroup[] {
    return this.groups.filter(({ spec }) => spec.topic === topic);
  }
}

const namesakes = ({ jobs }: ModelGroup, { options: { jobId } }: JobSpec): ModelJob[] =>
  jobs.filter(({ spec }) => jobId && spec.options.jobId === jobId);

function finish(job: ModelJob, end: Exclude<End, "duplicate">): void {
  job.stage = end;
  job.holdsKey &&= end === "dead" && job.group.spec.afterDeadLetter === "hold";
  if (end !== "discarded") job.group.totals[end === "dead" ? "deadLettered" : end] += 1;
}

function verdictOf({ stage, isUnfinished, spec }: ModelJob): "wait" | "pass" | "fail" | "skip" {
  const { onFailure = "fail" } = spec.options;
  if (isUnfinished) return "wait";
  if (stage === "done" || onFailure === "ignore") return "pass";
  if (onFailure !== "hold") return onFailure;
  return stage === "dead" ? "wait" : stage === "cancelled" || stage === "discarded" ? "pass" : "fail";
}
