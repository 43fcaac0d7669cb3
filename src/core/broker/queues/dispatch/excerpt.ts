import { ownBuffer } from "../../../../base/own-buffer.ts";
import { firstPosition } from "../../formats/first-position.ts";
import type { IndexedJob } from "../../formats/job-index.ts";
import type { JobBatch, JobRecords } from "../leader/job-batch.ts";

const RECORD_BYTES = 24;
const TENANT_BYTES = 8;
const OPTIONS_BYTES = 200;

export type ExcerptRange = Pick<JobRecords, "from" | "to">;

/**
 * Copies of some readable records of a batch. It has the options only of jobs with an id, an expiry or retries, because
 * the waitlists know the others.
 */
export class Excerpt implements JobRecords {
  /** The approximate size of an excerpt without records. */
  static readonly EMPTY_BYTES = 800;
  readonly from: number;
  readonly to: number;
  readonly bytes: number = Excerpt.EMPTY_BYTES;
  readonly isContiguous = true;
  readonly createdMs: number;
  readonly #offsets: readonly number[];
  readonly #baseTimestampsMs: readonly number[];
  readonly #ends: readonly number[];
  readonly #jobs = new Map<number, IndexedJob>();
  /** Undefined if no record names a tenant. */
  readonly #tenants: readonly number[] | undefined;
  readonly #body: Buffer;
  /** The number of records at the start that `hasAny` has rejected. */
  #rejected = 0;

  /** Returns the approximate size of a record of the batch in an excerpt. */
  static bytesOf(batch: JobBatch, position: number): number {
    const job = keptJob(batch, position);
    return (
      RECORD_BYTES +
      (batch.tenant(position) === 0 ? 0 : TENANT_BYTES) +
      batch.size(position) +
      (job === undefined ? 0 : OPTIONS_BYTES + job.jobId.length)
    );
  }

  /** @param offsets sorted, and within the range */
  constructor(batch: JobBatch, { from, to }: ExcerptRange, offsets: readonly number[], createdMs: number) {
    const positions = offsets.map((offset) => batch.positionOf(offset));
    this.from = from;
    this.to = to;
    this.createdMs = createdMs;
    this.#offsets = offsets;
    this.#baseTimestampsMs = positions.map((position) => batch.baseTimestampMs(position));
    if (positions.some((position) => batch.tenant(position) !== 0))
      this.#tenants = positions.map((position) => batch.tenant(position));
    // A buffer from Node's pool would keep the whole pool alive.
    this.#body = ownBuffer(positions.reduce((sum, position) => sum + batch.size(position), 0));
    let end = 0;
    this.#ends = positions.map((position) => (end += batch.slice(position, position).copy(this.#body, end)));
    for (const [at, position] of positions.entries()) {
      const job = keptJob(batch, position);
      if (job !== undefined) this.#jobs.set(at, job);
      this.bytes += Excerpt.bytesOf(batch, position);
    }
  }

  /** Returns whether one of the records is wanted. A record that was not wanted is never asked about again. */
  hasAny(isWanted: (offset: number) => boolean): boolean {
    while (this.#rejected < this.#offsets.length && !isWanted(this.#offsets[this.#rejected] as number))
      this.#rejected += 1;
    return this.#rejected < this.#offsets.length;
  }

  positionOf(offset: number): number {
    const position = firstPosition(this.#offsets.length, (at) => (this.#offsets[at] as number) >= offset);
    return this.#offsets[position] === offset ? position : -1;
  }

  problem(): undefined {
    return undefined;
  }

  job(position: number): IndexedJob | undefined {
    return this.#jobs.get(position);
  }

  options(position: number): IndexedJob | undefined {
    return this.job(position);
  }

  tenant(position: number): number {
    return this.#tenants?.[position] ?? 0;
  }

  baseTimestampMs(position: number): number {
    return this.#baseTimestampsMs[position] as number;
  }

  slice(first: number, last: number): Buffer {
    return this.#body.subarray(this.#start(first), this.#ends[last]);
  }

  size(position: number): number {
    return (this.#ends[position] as number) - this.#start(position);
  }

  #start(position: number): number {
    return position === 0 ? 0 : (this.#ends[position - 1] as number);
  }
}

function keptJob(batch: JobBatch, position: number): IndexedJob | undefined {
  const job = batch.options(position);
  return job !== undefined && (job.jobId !== "" || job.expiresMs !== 0 || job.retries !== undefined) ? job : undefined;
}
