import { Fifo } from "../../base/algorithms/fifo.ts";
import { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { isThenable } from "../handlers/handler.ts";
import { calendarOf } from "../shared/calendar-of.ts";
import type { BatchSlots } from "./batch-slots.ts";
import { errorText, stackText } from "./error-text.ts";
import type { HeldLease } from "./held-lease.ts";
import type { Isolation } from "./isolation.ts";
import type { Job, JobResult } from "./job.ts";
import { encodeResult } from "./job-result.ts";
import { DONE, RELEASE } from "./result-sender.ts";
import type { CheckReturned } from "./returned-failures.ts";

export interface JobRunnerParts {
  readonly clock: Clock;
  readonly isolation: Isolation;
  readonly concurrency: number;
  readonly timeoutMs: number;
  readonly batches: BatchSlots | undefined;
  readonly run: (job: Job<unknown>) => unknown;
  readonly checkReturned: CheckReturned;
  readonly report: (lease: HeldLease, position: number, result: JobResult) => void;
}

/** The time after which the runner lets the event loop send results and receive messages. */
const SLICE_MS = 5;
/** A job that has waited this long for a free slot is returned, because another worker may be idle. */
const WAIT_MS_MAX = 250;
const INTERRUPTED: JobResult = { outcome: "retry", delayMs: 0 };
/**
 * The result of a suspect for which the process has no time now. The broker then offers it to the next worker in turn.
 */
const DECLINED: JobResult = { outcome: "release", delayMs: 1_000 };

/** Calls the handler for the jobs that a worker has received, in their order, up to `concurrency` at a time. */
export class JobRunner {
  readonly #parts: JobRunnerParts;
  /** May also contain leases whose jobs were dropped meanwhile. */
  readonly #buffer = new Fifo<HeldLease>();
  #buffered = 0;
  #running = 0;
  #counts = { started: 0, ended: 0 };
  /** The time at which the runner has begun to start jobs in this turn of the event loop. */
  #sliceMs: number | undefined;
  #isStarting = false;

  constructor(parts: JobRunnerParts) {
    this.#parts = parts;
  }

  get running(): number {
    return this.#running;
  }

  /** The jobs that wait or run. Infinity while the worker must get no further ones. */
  get held(): number {
    return this.#parts.isolation.isReserved
      ? Number.POSITIVE_INFINITY
      : this.#buffered + (this.#parts.batches?.occupied ?? this.#running);
  }

  /** The jobs that wait. */
  get buffered(): number {
    return this.#buffered;
  }

  /** Returns the numbers of handlers that have started and ended since the last call. */
  takeCounts(): { readonly started: number; readonly ended: number } {
    const counts = this.#counts;
    this.#counts = { started: 0, ended: 0 };
    return counts;
  }

  add(lease: HeldLease): void {
    const { isolation, report } = this.#parts;
    if (isolation.isReserved) return lease.offsets.forEach((_, position) => report(lease, position, RELEASE));
    if (lease.isAlone && !isolation.reserve(lease)) return report(lease, 0, DECLINED);
    this.#buffer.push(lease);
    this.#buffered += lease.offsets.length;
  }

  /** Takes one job of a lease out of the buffer. The caller must change its stage. */
  remove(lease: HeldLease): void {
    this.#buffered -= 1;
    if (lease.isAlone) this.#parts.isolation.end(lease);
  }

  /** Returns the jobs of the leases for which `isSurplus` is true, from the oldest on. */
  releaseBuffered(isSurplus: (lease: HeldLease) => boolean): void {
    for (let lease = this.#next(); lease !== undefined && isSurplus(lease); lease = this.#next())
      this.#releaseFirst(lease);
  }

  /**
   * Returns the jobs that have waited too long, unless they all begin soon anyway. The brokers keep a history of each
   * returned job until it runs again.
   */
  releaseOverdue(nowMs: number, startsPerMs: number): void {
    if (this.#buffered <= startsPerMs * WAIT_MS_MAX || this.#parts.batches?.hasFreeSlot === true) return;
    this.releaseBuffered(
      (lease) =>
        !lease.isAlone &&
        nowMs - lease.receivedMs >= WAIT_MS_MAX &&
        lease.source.freshness(lease.receivedMs, nowMs) !== "unconfirmed",
    );
  }

  /** Begins a waiting suspect if the other workers have become quiet, and returns it if it has waited too long. */
  checkSuspect(): void {
    if (this.#next()?.isAlone !== true) return;
    this.start();
    const lease = this.#next();
    if (lease?.isAlone === true && this.#parts.isolation.hasWaitEnded) this.#releaseFirst(lease, DECLINED);
  }

  /** Starts as many jobs as may run. */
  start(): void {
    if (this.#isStarting) return;
    const { clock, concurrency, isolation, batches } = this.#parts;
    this.#isStarting = true;
    for (let lease = this.#next(); lease !== undefined && this.#running < concurrency; lease = this.#next()) {
      const nowMs = clock.monotonicMs();
      const freshness = lease.source.freshness(lease.receivedMs, nowMs);
      // The broker decides whether the job is cancelled or has expired, and offers it again otherwise.
      if (freshness === "stale" || lease.mayHaveExpired(nowMs, clock)) {
        this.#releaseFirst(lease);
        continue;
      }
      if (freshness === "unconfirmed") break;
      // After a pause of this process, the lease may have ended, and the next job of the same key may have run
      // elsewhere.
      if (!lease.source.isConfirmed(nowMs) || (lease.isAlone && !isolation.mayBegin)) break;
      if (batches?.isOpen !== true && this.#mustPause(lease, nowMs)) break;
      if (lease.isAlone) isolation.begin();
      this.#buffered -= 1;
      this.#running += 1;
      this.#counts.started += 1;
      if (batches === undefined) this.#run(lease, lease.begin());
      else this.#runInBatch(batches, lease, lease.begin());
    }
    batches?.seal();
    this.#isStarting = false;
  }

  #mustPause({ isAlone }: HeldLease, nowMs: number): boolean {
    return (
      this.#parts.batches?.mayOpen(this.#buffered, isAlone, this.#restart) === false ||
      nowMs - this.#beginSlice(nowMs) > SLICE_MS
    );
  }

  readonly #restart = (): void => this.start();

  #runInBatch(batches: BatchSlots, lease: HeldLease, job: Job<unknown>): void {
    batches.begin(job, () => this.#run(lease, job));
  }

  #releaseFirst(lease: HeldLease, result = RELEASE): void {
    this.remove(lease);
    this.#parts.report(lease, lease.firstBuffered, result);
  }

  #beginSlice(nowMs: number): number {
    if (this.#sliceMs !== undefined) return this.#sliceMs;
    this.#sliceMs = nowMs;
    this.#parts.clock.soon(() => {
      this.#sliceMs = undefined;
      this.start();
    });
    return nowMs;
  }

  #next(): HeldLease | undefined {
    while (this.#buffer.at(0)?.firstBuffered === -1) this.#buffer.shift();
    return this.#buffer.at(0);
  }

  #run(lease: HeldLease, job: Job<unknown>): void {
    let returned: unknown;
    try {
      returned = this.#parts.run(job);
    } catch (thrown) {
      return this.#end(lease, job, failure(job, thrown));
    }
    if (!isThenable(returned)) return this.#end(lease, job, this.#resultOf(job, returned));
    const { clock, timeoutMs } = this.#parts;
    const timer = timeoutMs === 0 ? undefined : calendarOf(clock).after(timeoutMs, () => this.#timeOut(lease, job));
    const end = (result: JobResult): void => {
      timer?.cancel();
      this.#end(lease, job, result);
    };
    returned.then(
      (value) => end(this.#resultOf(job, value)),
      (thrown: unknown) => end(failure(job, thrown)),
    );
  }

  #resultOf(job: Job<unknown>, returned: unknown): JobResult {
    if (returned !== undefined && job.chosen === undefined) this.#parts.checkReturned(returned);
    return success(job, returned);
  }

  /** The slot is freed although the handler may go on, because one that hangs would otherwise keep it forever. */
  #timeOut(lease: HeldLease, job: Job<unknown>): void {
    const error = new QuireError("DEADLINE", `the handler did not end within ${this.#parts.timeoutMs} ms (timeoutMs)`);
    job.abort(error);
    this.#end(lease, job, { outcome: "fail", error: error.message });
  }

  /** Gives up a running job whose handler has not ended in time when the worker closes, or has not been called yet. */
  interrupt(lease: HeldLease, job: Job<unknown>, reason: Error): void {
    job.abort(reason);
    this.#end(lease, job, interrupted(job));
  }

  #end(lease: HeldLease, job: Job<unknown>, result: JobResult): void {
    if (!job.isRunning) return;
    this.#running -= 1;
    this.#counts.ended += 1;
    this.#parts.batches?.ended(job);
    if (lease.isAlone) this.#parts.isolation.end(lease);
    this.#parts.report(
      lease,
      job.position,
      isDiscarded(job) && result !== job.chosen ? { ...result, discards: true } : result,
    );
    this.start();
  }
}

/** The records of a job that was cancelled or lost are not sent, even if its handler has ignored the signal. */
const isDiscarded = ({ abortedBy, usedTx }: Job<unknown>): boolean => abortedBy !== undefined && usedTx !== undefined;

const interrupted = (job: Job<unknown>): JobResult => (job.isBeingValidated ? RELEASE : INTERRUPTED);

const done = (job: Job<unknown>, returned: unknown): JobResult =>
  returned === undefined || !job.lease.wantsResults ? DONE : encodeResult(returned);

const success = (job: Job<unknown>, returned: unknown): JobResult =>
  job.chosen ?? (job.isInterrupted || isDiscarded(job) ? INTERRUPTED : done(job, returned));

const failure = (job: Job<unknown>, thrown: unknown): JobResult =>
  job.chosen ??
  (job.isInterrupted ? interrupted(job) : { outcome: "fail", error: errorText(thrown), stack: stackText(thrown) });
