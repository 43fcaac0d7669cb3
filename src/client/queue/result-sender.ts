import { InFlightMap } from "../../base/algorithms/in-flight-map.ts";
import { queueLimits } from "../../base/limits.ts";
import { resultLimits } from "../../base/queues/job-results.ts";
import { PackedResults } from "../../base/queues/packed-results.ts";
import type { SettlementResultMessage } from "../../wire/generated/messages.ts";
import { OUTCOMES } from "../../wire/messages/queue-messages.ts";
import { fromStatus } from "../../wire/status.ts";
import type { HeldLease } from "./held-lease.ts";
import type { Job, JobResult } from "./job.ts";
import { utf8BytesAtMost } from "./job-result.ts";
import { type JobVerdict, Verdicts } from "./verdicts.ts";
import type { WorkLink } from "./work-link.ts";

/** The same result for jobs of one lease. */
interface Settlement {
  readonly partition: number;
  readonly leaseId: number;
  readonly result: JobResult;
  readonly offsets: number[];
  /** Undefined for jobs that the worker has never received. */
  readonly jobs: SettledJobs | undefined;
  /** The stream on which it waits for its answer. */
  link: WorkLink | undefined;
  /** Whether an earlier attempt may have been applied. */
  wasSent: boolean;
}

interface SettledJobs {
  readonly lease: HeldLease;
  readonly positions: number[];
  readonly verdicts: Verdicts;
  /** What the handlers have returned, one item for each job. Empty while none has returned anything. */
  readonly values: string[];
  /** An upper bound of their size. */
  valueBytes: number;
}

export interface ResultSenderParts {
  readonly toLeader: (partition: number) => WorkLink | undefined;
  readonly onVerdict: (lease: HeldLease, position: number, result: JobResult, verdict: JobVerdict) => void;
  readonly onRefused: (partition: number, leader: SettlementResultMessage["leader"]) => void;
}

export const DONE: JobResult = { outcome: "done" };
export const RELEASE: JobResult = { outcome: "release" };
const NO_VALUE = "";
const ACCEPTED = (): JobVerdict => "accepted";
const LOST = (): JobVerdict => "lost";

/** Sends the results of a worker's jobs to the leaders of their partitions, again and again until each is answered. */
export class ResultSender {
  readonly #parts: ResultSenderParts;
  #unsent: Settlement[] = [];
  /** Settlements that a broker has refused. They wait for the next `retry`. */
  #refused: Settlement[] = [];
  /** The unsent settlement of each lease to which further jobs with the same result are added. */
  #open = new Map<HeldLease, Settlement & { readonly jobs: SettledJobs }>();
  readonly #unanswered = new InFlightMap<number, Settlement>();
  readonly #progressed = new Set<Job<unknown>>();
  #nextId = 1;

  constructor(parts: ResultSenderParts) {
    this.#parts = parts;
  }

  get isIdle(): boolean {
    return this.#unsent.length + this.#refused.length + this.#unanswered.size === 0;
  }

  /** Adds the result of a buffered or running job. */
  add(lease: HeldLease, position: number, own: JobResult): void {
    const { value = NO_VALUE } = own;
    const result = value === NO_VALUE ? own : DONE;
    const job = this.#progressed.size === 0 ? undefined : lease.stages[position];
    if (typeof job === "object" && this.#progressed.has(job)) this.#sendProgress(job);
    let settlement = this.#open.get(lease);
    const bytes = utf8BytesAtMost(value);
    if (settlement?.result !== result || settlement.jobs.valueBytes + bytes > resultLimits.settlementBytes) {
      const jobs = { lease, positions: [], verdicts: new Verdicts(), values: [], valueBytes: 0 };
      settlement = {
        partition: lease.partition,
        leaseId: lease.id,
        result,
        offsets: [],
        jobs,
        link: undefined,
        wasSent: false,
      };
      this.#open.set(lease, settlement);
      this.#unsent.push(settlement);
    }
    settlement.offsets.push(lease.offsets[position] as number);
    if (bytes + settlement.jobs.valueBytes > 0) addValue(settlement.jobs, value);
    settlement.jobs.positions.push(position);
    lease.settle(position, settlement.jobs.verdicts);
  }

  /** Returns jobs that the worker has never received, or that it no longer keeps track of. */
  release(partition: number, leaseId: number, offsets: number[], result = RELEASE): void {
    this.#unsent.push({ partition, leaseId, result, offsets, jobs: undefined, link: undefined, wasSent: false });
  }

  /** A pause precedes the results that wait, because each of them may let another job of the tenant begin. */
  pause(
    { partition, id: leaseId, offsets }: HeldLease,
    position: number,
    pause: NonNullable<JobResult["pause"]>,
  ): void {
    const result = { outcome: "progress", pause } as const;
    this.#unsent.unshift({
      partition,
      leaseId,
      result,
      offsets: [offsets[position] as number],
      jobs: undefined,
      link: undefined,
      wasSent: false,
    });
  }

  /** Only the latest progress of a job is sent, and it is not sent again if it gets lost. */
  progress(job: Job<unknown>): void {
    this.#progressed.add(job);
  }

  /** Passes the settlements to the streams. Those of partitions without a leader stay. */
  flush(): void {
    for (const job of this.#progressed) this.#sendProgress(job);
    // `clear` would keep the leases in memory for long (see `InFlightMap`).
    if (this.#open.size > 0) this.#open = new Map();
    if (this.#unsent.length === 0) return;
    this.#unsent = this.#unsent.filter((settlement) => {
      const { partition, leaseId, offsets, result } = settlement;
      settlement.link = this.#parts.toLeader(partition);
      if (settlement.link === undefined) return true;
      const id = this.#nextId++;
      this.#unanswered.set(id, settlement);
      const error = result.error?.slice(0, queueLimits.errorLength);
      const results = settlement.jobs?.values.length ? PackedResults.ofTexts(settlement.jobs.values) : undefined;
      const reported = { results, stack: result.stack, ...result.pause };
      settlement.link.settle({
        id,
        partition,
        leaseId,
        offsets,
        outcome: OUTCOMES.indexOf(result.outcome),
        error,
        delayMs: result.delayMs,
        ...reported,
      });
      return false;
    });
  }

  /** Sends refused settlements again, and those whose stream no longer goes to the leader. */
  retry(): void {
    this.#unsent.push(...this.#refused.splice(0));
    for (const [id, settlement] of this.#unanswered) {
      if (settlement.link === this.#parts.toLeader(settlement.partition)) continue;
      settlement.wasSent = true;
      this.#unanswered.delete(id);
      this.#unsent.push(settlement);
    }
  }

  answered({ id, late, lost, settled, error, leader }: SettlementResultMessage): void {
    const settlement = this.#unanswered.get(id);
    if (settlement === undefined) return;
    this.#unanswered.delete(id);
    if (error !== null) {
      settlement.wasSent ||= fromStatus(error).retry === "idempotent";
      this.#refused.push(settlement);
      return this.#parts.onRefused(settlement.partition, leader);
    }
    const verdicts = new Map<number, JobVerdict>();
    for (const offset of late) verdicts.set(offset, "late");
    // A success that has counted has finished its job. After another result, the job may be in a later attempt, where
    // the broker no longer knows this one.
    for (const offset of lost)
      verdicts.set(offset, settlement.wasSent && settlement.result.outcome !== "done" ? "unknown" : "lost");
    for (const offset of settled) verdicts.set(offset, settlement.wasSent ? "unknown" : "lost");
    this.#judge(settlement, verdicts.size === 0 ? ACCEPTED : (offset) => verdicts.get(offset) ?? "accepted");
  }

  /** Gives up all settlements. */
  close(): void {
    for (const settlement of [...this.#unsent.splice(0), ...this.#refused.splice(0), ...this.#unanswered.values()])
      this.#judge(settlement, () => "unknown");
    this.#unanswered.clear();
  }

  #judge({ jobs, offsets, result }: Settlement, answerFor: (offset: number) => JobVerdict): void {
    const verdictOf = result.discards === true ? LOST : answerFor;
    jobs?.verdicts.set(verdictOf);
    jobs?.positions.forEach((position, at) => {
      jobs.lease.end(position);
      this.#parts.onVerdict(jobs.lease, position, result, verdictOf(offsets[at] as number));
    });
  }

  #sendProgress(job: Job<unknown>): void {
    const { partition, id: leaseId } = job.lease;
    this.#progressed.delete(job);
    this.#parts.toLeader(partition)?.settle({
      partition,
      leaseId,
      offsets: [job.offset],
      outcome: OUTCOMES.indexOf("progress"),
      progress: job.reportedProgress,
    });
  }
}

function addValue(jobs: SettledJobs, value: string): void {
  while (jobs.values.length < jobs.positions.length) jobs.values.push(NO_VALUE);
  jobs.values.push(value);
  jobs.valueBytes += utf8BytesAtMost(value);
}
