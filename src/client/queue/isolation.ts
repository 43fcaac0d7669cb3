import type { Clock } from "../../base/ports.ts";

/** A worker, as the isolation of its process sees it. @internal */
export interface IsolatedWorker {
  /** Whether a job waits or runs. */
  hasJobs(): boolean;
  /** Whether no handler runs and every result is answered, so that the end of the process would cost no job a lease. */
  isQuiet(): boolean;
  /** Called when `isReserved` has changed. */
  onChange(): void;
}

/** The time for which a suspect waits for the running jobs. It doubles after each wait in vain. */
const WAIT_MS_MIN = 1_000;
const WAIT_MS_MAX = 10_000;
/**
 * After this many waits in vain, which take about five minutes, a suspect begins beside the remaining jobs. They may
 * never end.
 */
const FAILED_WAITS_MAX = 9;
/**
 * The waits are forgotten when no suspect has come for this time. A returned suspect may wait in each of 2,000 other
 * processes before it comes again.
 */
const FORGET_MS = 2_000 * WAIT_MS_MAX;
/** Other jobs begin again when a suspect has run for this time. */
const ALONE_MS_MAX = 10_000;
/** When reservations add up to `RESERVED_MS_MIN`, a busy process accepts no suspect for `REST_FACTOR` times as long. */
const RESERVED_MS_MIN = 1_000;
const REST_FACTOR = 3;
/** The time in which the workers get jobs again after a reservation. */
const REFILL_MS = 250;

interface Suspect {
  readonly lease: object;
  readonly sinceMs: number;
  begunMs: number | undefined;
}

/**
 * Lets a suspect, a job that may be what ends its workers, run while no other job runs in the process. One instance
 * serves all workers of all clients. A suspect reserves the process: no other job begins while it waits for the running
 * ones, or runs. Both times are bounded, and reservations take at most a quarter of a busy process's time. Two suspects
 * never run together, and only a suspect can lose its last lease.
 *
 * @internal
 */
export class Isolation {
  readonly #clock: Clock;
  readonly #workers = new Set<IsolatedWorker>();
  #suspect: Suspect | undefined;
  #isReserved = false;
  #failedWaits = 0;
  /** The time of the reservations since the last rest. */
  #reservedMs = 0;
  #rest = { fromMs: Number.NEGATIVE_INFINITY, toMs: Number.NEGATIVE_INFINITY };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the workers must hold no job except the suspect and those that run. */
  get isReserved(): boolean {
    return this.#isReserved;
  }

  /** Whether the waiting suspect may begin. */
  get mayBegin(): boolean {
    return (
      [...this.#workers].every((worker) => worker.isQuiet()) ||
      (this.#failedWaits >= FAILED_WAITS_MAX && this.hasWaitEnded)
    );
  }

  /** Whether the waiting suspect must be returned unless it begins now. */
  get hasWaitEnded(): boolean {
    const waitMs = Math.min(WAIT_MS_MAX, WAIT_MS_MIN * 2 ** this.#failedWaits);
    return (
      this.#suspect !== undefined &&
      this.#suspect.begunMs === undefined &&
      this.#clock.monotonicMs() - this.#suspect.sinceMs >= waitMs
    );
  }

  /** Returns the function that removes the worker again. */
  add(worker: IsolatedWorker): () => void {
    this.#workers.add(worker);
    return () => this.#workers.delete(worker);
  }

  /** Reserves the process for the job of a lease. Returns false if that job must run later or elsewhere. */
  reserve(lease: object): boolean {
    const nowMs = this.#clock.monotonicMs();
    const { fromMs, toMs } = this.#rest;
    const rests = nowMs < toMs && (nowMs < fromMs + REFILL_MS || [...this.#workers].some((worker) => worker.hasJobs()));
    if (this.#suspect !== undefined || rests) return false;
    if (nowMs > toMs + FORGET_MS) this.#failedWaits = 0;
    this.#suspect = { lease, sinceMs: nowMs, begunMs: undefined };
    this.#setReserved(true);
    return true;
  }

  /** Notes that the handler of the suspect is called. */
  begin(): void {
    if (this.#suspect !== undefined) this.#suspect.begunMs = this.#clock.monotonicMs();
  }

  /** Notes that the job of a lease has ended or is returned. Ignores all leases but the suspect's. */
  end(lease: object): void {
    if (this.#suspect?.lease !== lease) return;
    if (this.hasWaitEnded) this.#failedWaits += 1;
    const { sinceMs } = this.#suspect;
    this.#suspect = undefined;
    if (this.#isReserved) this.#endReservation(sinceMs);
  }

  /** Called regularly by each worker. */
  tick(): void {
    if (!this.#isReserved || this.#suspect?.begunMs === undefined) return;
    if (this.#clock.monotonicMs() - this.#suspect.begunMs >= ALONE_MS_MAX) this.#endReservation(this.#suspect.sinceMs);
  }

  #endReservation(sinceMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#reservedMs += nowMs - sinceMs;
    if (this.#reservedMs >= RESERVED_MS_MIN) {
      this.#rest = { fromMs: nowMs, toMs: nowMs + REST_FACTOR * this.#reservedMs };
      this.#reservedMs = 0;
    }
    this.#setReserved(false);
  }

  #setReserved(isReserved: boolean): void {
    this.#isReserved = isReserved;
    for (const worker of this.#workers) worker.onChange();
  }
}
