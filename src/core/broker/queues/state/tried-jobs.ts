import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import type { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { JOB_BYTES } from "./dead-letters.ts";
import type { DeadReason } from "./queue-steps.ts";

/** The history of an unfinished job. A job in its first attempt has none. */
export interface TriedJob {
  /** The attempts that have ended. The next or the running attempt has the following number. */
  readonly attempts: number;
  readonly failures: number;
  readonly lostLeases: number;
  readonly priority: number;
  /** The hash of the key in an ordered group, otherwise 0. */
  readonly key: number;
  /**
   * Whether the job has begun, so that no other job of its key may begin. False for a retried dead letter that waits
   * for its turn.
   */
  readonly holdsKey: boolean;
  /** The time of the next attempt; 0 for immediately. */
  readonly dueMs: number;
  readonly error: string;
  /** The id of the last lease that has ended, or 0. */
  readonly lastLease: number;
  /** Whether that lease has ended without a result, which may still arrive. */
  readonly awaitsResult: boolean;
  readonly mayExpire: boolean;
  /** Whether the job was cancelled while it was running. */
  readonly isCancelled: boolean;
  /** Set while the job waits to be written to the dead-letter topic. */
  readonly deadReason: DeadReason | undefined;
  /** Whether the history comes from the source of this copy, and no worker has had the job here. */
  readonly isCopied?: boolean;
}

export const UNTRIED: TriedJob = {
  attempts: 0,
  failures: 0,
  lostLeases: 0,
  priority: 0,
  key: 0,
  holdsKey: false,
  dueMs: 0,
  error: "",
  lastLease: 0,
  awaitsResult: false,
  mayExpire: true,
  isCancelled: false,
  deadReason: undefined,
};

/** Whether the job has its history only because it was moved to another time. It counts as delayed, not as retrying. */
export const isOnlyRescheduled = ({ attempts, lastLease }: TriedJob): boolean => attempts + lastLease === 0;

/** Whether the history has nothing but another due time. */
export const isMoved = (job: TriedJob | undefined): boolean =>
  job !== undefined && isOnlyRescheduled(job) && job.dueMs > 0 && job.deadReason === undefined;

/** Whether the source of a copy may replace the history, or finish the job. */
export const followsSource = (job: TriedJob | undefined): boolean =>
  isMoved(job) || (job?.isCopied === true && job.deadReason === undefined);

/** The position of a reason is stored in snapshots. */
const REASONS: readonly (DeadReason | undefined)[] = [
  undefined,
  "failed",
  "rejected",
  "lost",
  "expired",
  "unreadable",
  "maxlen",
  "delivery_limit",
];

/** The jobs of one group and partition that have a history, by offset. */
export class TriedJobs {
  readonly #jobs = new LazyMap<number, TriedJob>();
  #bytes = 0;
  #dying = 0;

  get all(): ReadonlyMap<number, TriedJob> {
    return this.#jobs;
  }

  /** The approximate size in a snapshot. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The number of jobs that are on their way to the dead letters. */
  get dying(): number {
    return this.#dying;
  }

  get(offset: number): TriedJob | undefined {
    return this.#jobs.size === 0 ? undefined : this.#jobs.get(offset);
  }

  /** Whether a job of a range has a history. */
  hasAny(from: number, to: number): boolean {
    for (let offset = from; offset < to && this.all.size > 0; offset++) if (this.all.has(offset)) return true;
    return false;
  }

  set(offset: number, job: TriedJob): void {
    const before = this.#jobs.get(offset);
    this.#bytes += bytesOf(job) - bytesOf(before);
    this.#dying += Number(job.deadReason !== undefined) - Number(before?.deadReason !== undefined);
    this.#jobs.set(offset, job);
  }

  delete(offset: number): void {
    const before = this.get(offset);
    this.#bytes -= bytesOf(before);
    this.#dying -= Number(before?.deadReason !== undefined);
    this.#jobs.delete(offset);
  }

  write(writer: ByteWriter): void {
    writer.number(this.#jobs.size);
    for (const [offset, job] of this.#jobs) {
      const flags =
        Number(job.holdsKey) |
        (Number(job.awaitsResult) << 1) |
        (Number(job.mayExpire) << 2) |
        (Number(job.isCancelled) << 3) |
        (job.isCopied ? 16 : 0);
      const numbers = [
        offset,
        flags,
        job.attempts,
        job.failures,
        job.lostLeases,
        job.priority,
        job.dueMs,
        job.lastLease,
        REASONS.indexOf(job.deadReason),
      ];
      for (const value of numbers) writer.number(value);
      writer.hash(job.key);
      writer.text(job.error);
    }
  }

  read(reader: ByteReader): void {
    for (let left = reader.number(); left > 0; left--) {
      const offset = reader.number();
      const flags = reader.number();
      this.set(offset, {
        ...UNTRIED,
        holdsKey: (flags & 1) !== 0,
        awaitsResult: (flags & 2) !== 0,
        mayExpire: (flags & 4) !== 0,
        isCancelled: (flags & 8) !== 0,
        ...((flags & 16) !== 0 && { isCopied: true }),
        attempts: reader.number(),
        failures: reader.number(),
        lostLeases: reader.number(),
        priority: reader.number(),
        dueMs: reader.number(),
        lastLease: reader.number(),
        deadReason: REASONS[reader.number()],
        key: reader.hash(),
        error: reader.text(),
      });
    }
  }
}

const bytesOf = (job: TriedJob | undefined): number => (job === undefined ? 0 : JOB_BYTES + job.error.length);
