import { MIB, queueLimits } from "../../../../base/limits.ts";
import { type FlowRelative, flowLimits } from "../../../../base/queues/flow-link.ts";
import { isUntouchedCopy } from "../../copies/state/is-untouched-copy.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import { expiresByItself } from "../dispatch/expires-by-itself.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { Mark } from "../state/marks.ts";
import type { GroupStep } from "../state/queue-steps.ts";
import { BacklogLoader } from "./backlog-loader.ts";
import { FlowAudit } from "./flow-audit.ts";
import { type FlowJob, type JobEnd, verdictOf } from "./flow-job.ts";
import { endOf, isCommitted, mayRun } from "./flow-lookup.ts";
import { FlowReporter } from "./flow-reporter.ts";
import type { FlowObserver, FlowState } from "./flow-state.ts";
import { ForgottenJobs } from "./forgotten-jobs.ts";

const JOBS_PER_SLICE = 2_000;
/** Beyond `flowLimits.keptMsMin`, the jobs that nobody needs are kept for operators. */
const KEPT_MS_MAX = 86_400_000;
const KEPT_BYTES = 2 * MIB;
/**
 * Above this part of `flowLimits.keptBytes`, they are forgotten at once, because they would cost running flows their
 * results.
 */
const CROWDED_PART = 0.75;

/**
 * Runs the flows of one partition that this broker leads: reports children, ends the parents of failed ones, and
 * forgets old jobs. It ends such a parent with the usual steps, because groups that begin later must do the same.
 */
export class FlowRunner implements FlowObserver {
  readonly #partition: LedQueuePartition;
  readonly #dispatchers: ReadonlyMap<number, Dispatcher>;
  readonly #flows: FlowState;
  readonly #reporter: FlowReporter;
  readonly #audit: FlowAudit;
  readonly #loader: BacklogLoader;
  /** The groups whose names this leader has proposed. */
  readonly #named = new WeakSet<Dispatcher>();
  readonly #changed = new Set<FlowJob>();
  /** The jobs that nobody needs, oldest first. */
  readonly #unneeded = new Map<
    FlowJob,
    { readonly sinceMs: number; readonly dateMs: number; readonly bytes: number }
  >();
  #unneededBytes = 0;
  /** The parents with a step that ends them and is not applied yet. */
  readonly #ending = new Set<FlowJob>();
  /** The offset at which the search for unannounced changes continues, such as those of groups and retention. */
  #next = 0;
  #tickedDateMs: number;
  readonly #forgetWhenDue = (): void => (this.#partition.isLed ? this.#forget() : undefined);

  constructor(partition: LedQueuePartition, dispatchers: ReadonlyMap<number, Dispatcher>, flows: FlowState) {
    this.#partition = partition;
    this.#dispatchers = dispatchers;
    this.#flows = flows;
    this.#reporter = new FlowReporter(partition, (job) => this.changed(job));
    this.#audit = new FlowAudit(partition, flows, (job) => this.#endParent(job, true));
    this.#loader = new BacklogLoader(partition, flows);
    this.#tickedDateMs = this.#dateMs;
    flows.observer = this;
    partition.services.clock.soon(() => this.nameGroups());
    for (const job of flows.jobs.values()) if (job.ends.length + job.fatal > 0) this.changed(job);
  }

  changed(job: FlowJob): void {
    if (this.#changed.size === 0) this.#partition.services.clock.soon(() => this.#examineSome());
    this.#changed.add(job);
  }

  unblocked(offset: number, mark: Mark | undefined): void {
    for (const dispatcher of this.#dispatchers.values()) dispatcher.unblocked(offset, mark);
  }

  /** Called every second. */
  tick(): void {
    const seconds = Math.max(1, Math.floor((this.#dateMs - this.#tickedDateMs) / 1_000));
    this.#tickedDateMs = this.#dateMs;
    const offsets = this.#flows.offsets.list(this.#next, seconds * JOBS_PER_SLICE);
    this.#next = (offsets[seconds * JOBS_PER_SLICE - 1] ?? -1) + 1;
    for (const offset of offsets) {
      const job = this.#flows.jobs.get(offset) as FlowJob;
      // A cancelled parent still receives results.
      if (this.#unneeded.get(job)?.bytes !== job.bytes) this.changed(job);
    }
    if (this.#isActive) this.#audit.tick(seconds);
    this.#forget();
    this.#loader.tick();
    this.nameGroups();
  }

  /** Must be called before the dispatcher of a deleted group is removed. */
  nameGroups(): void {
    const { state, writer, isLed } = this.#partition;
    if (!isLed) return;
    for (const [group, dispatcher] of this.#dispatchers) {
      if (state.flowEntries.groupNames.present.has(group) || this.#named.has(dispatcher)) continue;
      this.#named.add(dispatcher);
      writer.add({ kind: "name-group", group, name: dispatcher.group.info.name });
    }
  }

  close(): void {
    if (this.#flows.observer !== this) return;
    this.#flows.observer = undefined;
    this.#flows.forgotten = new ForgottenJobs();
  }

  /** The calendar of a test cluster, whose leaps count as time that has passed. 0 in a real broker. */
  get #dateMs(): number {
    const { clock } = this.#partition.services;
    return clock.calendar === undefined ? 0 : clock.wallMs();
  }

  /** A copy may lack jobs that its source has, so it draws no conclusions until it is in use. */
  get #isActive(): boolean {
    const { replica } = this.#partition;
    if (!isUntouchedCopy(replica)) return true;
    return [...this.#dispatchers.values()].some(
      ({ group: { info, hasDemand } }) =>
        expiresByItself(replica, info.settings) || (hasDemand && !info.settings.paused),
    );
  }

  get #isCrowded(): boolean {
    return this.#flows.bytes > CROWDED_PART * flowLimits.keptBytes;
  }

  #examineSome(): void {
    if (!this.#partition.isLed) return;
    const isActive = this.#isActive;
    const sinceMs = this.#partition.services.clock.monotonicMs();
    let left = JOBS_PER_SLICE;
    for (const job of this.#changed) {
      if (left-- === 0) return this.#partition.services.clock.soon(() => this.#examineSome());
      this.#changed.delete(job);
      if (this.#flows.jobs.get(job.offset) !== job || !isCommitted(this.#partition, job)) continue;
      if (isActive) this.#endParent(job, false);
      if (this.#report(job, isActive) === "needed") continue;
      const known = this.#unneeded.get(job);
      this.#unneeded.set(job, {
        sinceMs: known?.sinceMs ?? sinceMs,
        dateMs: known?.dateMs ?? this.#dateMs,
        bytes: job.bytes,
      });
      this.#unneededBytes += job.bytes - (known?.bytes ?? 0);
    }
    if (this.#isCrowded) this.#forget();
  }

  #report(job: FlowJob, isActive: boolean): "needed" | "unneeded" {
    const end = endOf(this.#partition, job);
    // An imported success is a fact. The parent in a copy may lack it, so the job must not be forgotten before its
    // report.
    if (end === undefined || ((isActive || end.state === "done") && !this.#reporter.report(job, end))) return "needed";
    if (end.state === "dead" || end.state === "pending") return "needed";
    // Every group of a parent's topic waits for the children, and gets their results.
    if (job.childEnds.length > 0)
      for (const group of this.#partition.state.groups.values()) if (mayRun(group, job.offset)) return "needed";
    return "unneeded";
  }

  /** A retried parent ends again only after an audit, because its child may have been retried a moment ago. */
  #endParent(job: FlowJob, isAudited: boolean): void {
    if (job.fatal === 0 || this.#ending.has(job)) return;
    const { offset } = job;
    for (const [id, { state, filter }] of this.#dispatchers) {
      const isRetried = state.tried.get(offset)?.mayExpire === false;
      if (
        !state.isWaiting(offset) ||
        !filter.hasPassed(offset) ||
        (state.isFull && !isRetried) ||
        (isRetried && !isAudited)
      )
        continue;
      this.#ending.add(job);
      this.#partition.writer.add(endingStep(job, id), () => this.#ending.delete(job));
    }
  }

  #forget(): void {
    const { state, services, writer } = this.#partition;
    const nowMs = services.clock.monotonicMs();
    const isActive = this.#isActive;
    const offsets: number[] = [];
    for (const [job, { sinceMs, dateMs, bytes }] of this.#unneeded) {
      const ageMs = Math.max(nowMs - sinceMs, this.#dateMs - dateMs);
      const keptMs =
        this.#unneededBytes > KEPT_BYTES || state.flowEntries.hasBacklog ? flowLimits.keptMsMin : KEPT_MS_MAX;
      if (!this.#isCrowded && ageMs < keptMs) {
        if (keptMs < KEPT_MS_MAX) services.clock.calendar?.wakeAt(dateMs + keptMs, this.#forgetWhenDue);
        break;
      }
      this.#unneeded.delete(job);
      this.#unneededBytes -= bytes;
      // A group may have begun meanwhile.
      if (this.#report(job, isActive) === "needed") continue;
      offsets.push(job.offset);
      if (ageMs < flowLimits.keptMsMin)
        this.#flows.forgotten.add(job, { stamp: this.#flows.newestStampOf(job), sinceMs });
    }
    this.#flows.forgotten.sweep(nowMs);
    offsets.sort((a, b) => a - b);
    for (let at = 0; at < offsets.length; at += JOBS_PER_SLICE)
      writer.addLater({ kind: "flow-forget", offsets: offsets.slice(at, at + JOBS_PER_SLICE) });
  }
}

const FATES: Readonly<Record<JobEnd["state"], string>> = {
  done: "has no result",
  dead: "is a dead letter",
  pending: "runs again",
  cancelled: "was cancelled",
  expired: "has expired",
  duplicate: "was a duplicate",
  discarded: "was discarded",
  skipped: "did not match the filter of its group",
  missing: "is missing: its record, topic or group was deleted, or its group began after it",
};

/** A child that fails the parent outranks one that skips it. */
function endingStep({ offset, link, childEnds }: FlowJob, group: number): GroupStep {
  const position = link.children.findIndex((child, at) => verdictOf(child, childEnds[at]) === "fail");
  const end = childEnds[position];
  if (end === undefined) return { kind: "cancel", group, offsets: [offset] };
  const { topic, partition } = link.children[position] as FlowRelative;
  const name = end.jobId || (end.offset < 0 ? `number ${position + 1}` : `${partition}:${end.offset}`);
  const error = `its child ${name} in topic ${topic} ${FATES[end.state]}${end.error && `: ${end.error}`}`;
  return {
    kind: "condemn",
    group,
    offsets: [offset],
    reason: "failed",
    error: error.slice(0, queueLimits.errorLength),
  };
}
