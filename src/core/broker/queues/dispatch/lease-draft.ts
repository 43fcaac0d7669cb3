import { KIB, queueLimits } from "../../../../base/limits.ts";
import { priorityIn } from "../../../../base/queues/fine-priority.ts";
import type { JobRecords } from "../leader/job-batch.ts";
import type { LeaseDelivery } from "../queues-port.ts";
import type { LeasedJobs } from "../state/lease.ts";
import { type OwnRetries, withOwnRetries } from "../state/own-retries.ts";

/** The approximate size of what a message says about a job, without its record and id. */
const JOB_BYTES = 16;

/** Jobs whose records are one slice of their batch. `first` and `last` are positions in that batch. */
interface Run {
  readonly batch: JobRecords;
  readonly first: number;
  last: number;
}

/** Sets the value of job number `at` in a list that stays empty while all values are `blank`. */
function note<Value>(values: Value[], at: number, value: Value, blank: Value): void {
  if (value === blank && values.length === 0) return;
  while (values.length < at) values.push(blank);
  values.push(value);
}

/** The jobs that are collected for one lease, in the order in which they should begin. */
export class LeaseDraft {
  /**
   * A lease is full at this size. Two such leases and the largest record of a usual topic still fit into the 4 MiB of
   * gRPC.
   */
  static readonly BYTES_MAX = 512 * KIB;
  readonly offsets: number[] = [];
  /** One item for each job if tenants have limits, otherwise empty. */
  readonly tenants: number[] = [];
  readonly #runs: Run[] = [];
  readonly #priorities: number[] = [];
  readonly #keys: number[] = [];
  readonly #earlierAttempts: number[] = [];
  readonly #expiresMs: number[] = [];
  #isSorted = true;
  bytes = 0;
  isAlone = false;
  /** Whether the next job needs a lease of its own. */
  isClosed = false;
  /** Whether the worker gets jobs of other partitions together with these. */
  hasCompany = false;
  /** Whether the jobs are sent only after their lease is committed, although the group is not strict. */
  mustWait = false;
  retries: OwnRetries[] | undefined;
  /** Whether the worker should send what its handler returns. */
  wantsResults = false;

  get isFull(): boolean {
    return (
      this.isAlone ||
      this.isClosed ||
      this.bytes >= LeaseDraft.BYTES_MAX ||
      this.offsets.length >= queueLimits.jobsAtOnce
    );
  }

  /** `key` is the key that the job has taken in an ordered group, or 0. `expiresMs` is 0 if the job cannot expire. */
  add(batch: JobRecords, offset: number, priority: number, key: number, earlierAttempts: number, expiresMs = 0): void {
    const position = batch.positionOf(offset);
    const at = this.offsets.push(offset) - 1;
    if (at > 0 && offset < (this.offsets[at - 1] as number)) this.#isSorted = false;
    const run = this.#runs.at(-1);
    if (run?.batch === batch && batch.isContiguous && position === run.last + 1) run.last = position;
    else this.#runs.push({ batch, first: position, last: position });
    note(this.#priorities, at, priority, 0);
    note(this.#keys, at, key, 0);
    note(this.#earlierAttempts, at, earlierAttempts, 0);
    note(this.#expiresMs, at, expiresMs, 0);
    const job = batch.options(position);
    if (job?.retries !== undefined) this.retries = withOwnRetries(this.retries ?? [], offset, job.retries);
    this.bytes += JOB_BYTES + batch.size(position) + (job?.jobId.length ?? 0);
  }

  keyOf(offset: number): number {
    return this.#keys[this.offsets.indexOf(offset)] ?? 0;
  }

  /** Returns the jobs as the replicated state keeps them. */
  sorted(): LeasedJobs {
    const { offsets } = this;
    const order = this.#isSorted
      ? undefined
      : offsets.map((_, at) => at).sort((a, b) => (offsets[a] as number) - (offsets[b] as number));
    const sort = (values: number[]): number[] => order?.map((at) => values[at] as number) ?? values;
    const unlessZero = (values: number[]): number[] | undefined => (values.length > 0 ? sort(values) : undefined);
    return {
      offsets: sort(offsets),
      priorities: unlessZero(this.#priorities),
      keys: unlessZero(this.#keys),
      tenants: unlessZero(this.tenants),
    };
  }

  /**
   * Returns the jobs for the worker, without the `refused` ones. May be called once: the draft lets go of its batches,
   * because it may live until its grant is committed, and their buffers would grow old meanwhile.
   */
  takeDelivery(partition: number, leaseId: number, refused: readonly number[], nowMs: number): LeaseDelivery {
    if (refused.length > 0) return this.#without(new Set(refused)).takeDelivery(partition, leaseId, [], nowMs);
    const baseTimestampsMs: number[] = [];
    const jobIds: string[] = [];
    const slices = this.#runs.splice(0).map(({ batch, first, last }) => {
      for (let position = first; position <= last; position++) {
        note(jobIds, baseTimestampsMs.length, batch.options(position)?.jobId ?? "", "");
        baseTimestampsMs.push(batch.baseTimestampMs(position));
      }
      return batch.slice(first, last);
    });
    return {
      partition,
      leaseId,
      offsets: this.offsets,
      baseTimestampsMs,
      earlierAttempts: this.#earlierAttempts,
      priorities: this.#priorities.map(priorityIn),
      jobIds,
      records: slices.length === 1 ? (slices[0] as Buffer) : Buffer.concat(slices),
      alone: this.isAlone,
      ...(this.tenants.length > 0 && { tenants: this.tenants }),
      expiresMs: this.#expiresMs,
      sentMs: this.#expiresMs.length > 0 ? nowMs : 0,
      ...(this.wantsResults && { wantsResults: true }),
    };
  }

  #without(refused: ReadonlySet<number>): LeaseDraft {
    const rest = new LeaseDraft();
    rest.isAlone = this.isAlone;
    rest.wantsResults = this.wantsResults;
    const batches = this.#runs
      .splice(0)
      .flatMap(({ batch, first, last }) => Array<JobRecords>(last - first + 1).fill(batch));
    this.offsets.forEach((offset, at) => {
      if (!refused.has(offset))
        rest.add(
          batches[at] as JobRecords,
          offset,
          this.#priorities[at] ?? 0,
          this.#keys[at] ?? 0,
          this.#earlierAttempts[at] ?? 0,
          this.#expiresMs[at],
        );
    });
    rest.tenants.push(...this.tenants.filter((_, at) => !refused.has(this.offsets[at] as number)));
    return rest;
  }
}
