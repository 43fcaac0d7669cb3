import { QuireError } from "../../base/errors.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Timer } from "../../base/ports.ts";
import type { WorkResponse } from "../../wire/generated/messages.ts";
import { isRefusal } from "../access/refusal.ts";
import type { Connections } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import { checkNames, checkNumber } from "../options/option-checks.ts";
import { calendarOf } from "../shared/calendar-of.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import type { Serializer } from "../shared/serializers.ts";
import type { Committer } from "../transaction/committer.ts";
import type { BatchSlots } from "./batch-slots.ts";
import { ChildrenReader } from "./children-reader.ts";
import { HeldJobs } from "./held-jobs.ts";
import type { HeldLease } from "./held-lease.ts";
import type { Isolation } from "./isolation.ts";
import type { Job, JobResult } from "./job.ts";
import { JobCommits } from "./job-commits.ts";
import { JobRunner } from "./job-runner.ts";
import { JobWindow, TICK_MS } from "./job-window.ts";
import { ResultSender } from "./result-sender.ts";
import { warnOnceOfReturned } from "./returned-failures.ts";
import type { JobVerdict } from "./verdicts.ts";
import type { WorkLink } from "./work-link.ts";
import { WorkLinks } from "./work-links.ts";
import type { ResolvedWorkOptions } from "./work-options.ts";

/** @internal */
export interface WorkerParts {
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly metadata: Metadata;
  readonly connections: Connections;
  readonly committer: Committer;
  readonly isolation: Isolation;
  readonly id: string;
  readonly queueId: number;
  readonly serializer: Serializer<unknown>;
  readonly run: (job: Job<unknown>) => unknown;
  readonly batches?: BatchSlots | undefined;
  readonly onEnd: () => void;
}

/** @internal */
export const CLOSE_MS = { value: 30_000, min: 0, max: 2 ** 31 - 1 };
/** The time for which a closing worker waits for the answers to its results, and then for the ends of its streams. */
const ANSWERS_MS = 5_000;
const LEAVE_MS = 500;

/** A member of a queue group. `Topic.work` starts it. */
export class Worker implements AsyncDisposable {
  readonly id: string;
  /**
   * Resolves when the worker has closed. Rejects if it cannot go on, for example with GROUP_NOT_FOUND after its group
   * was deleted, or PERMISSION_DENIED.
   */
  readonly done: Promise<void>;
  readonly #options: ResolvedWorkOptions;
  readonly #parts: WorkerParts;
  readonly #links: WorkLinks;
  readonly #results: ResultSender;
  readonly #commits: JobCommits;
  readonly #runner: JobRunner;
  readonly #held: HeldJobs;
  readonly #window: JobWindow;
  readonly #verdicts: Record<JobVerdict, number> = { accepted: 0, late: 0, lost: 0, unknown: 0 };
  readonly #cleanUps: (() => void)[] = [];
  readonly #done = Promise.withResolvers<void>();
  #phase: "working" | "draining" | "answering" | "leaving" | "closed" = "working";
  #phaseTimer: Timer | undefined;
  #failure: QuireError | undefined;
  #isFlushScheduled = false;

  /** @internal */
  constructor(options: ResolvedWorkOptions, parts: WorkerParts) {
    const { topic, concurrency, timeoutMs, leaseMs, clientId, signal } = options;
    const { ports, metadata, id, queueId, serializer, run, isolation, batches } = parts;
    this.id = id;
    this.#options = options;
    this.#parts = parts;
    this.#window = new JobWindow(concurrency, batches?.size);
    this.done = this.#done.promise;
    this.#links = new WorkLinks({
      ...parts,
      topic,
      open: { queueId, workerId: id, description: clientId ?? ports.processName(), leaseMs, concurrency },
      onOpen: () => this.#flushSoon(),
      onResponse: (link, response) => this.#receive(link, response),
      onClosed: (link, error) => this.#linkClosed(link, error),
      onRefused: (error) => this.#fail(error),
    });
    const toLeader = (partition: number): WorkLink | undefined => this.#links.toLeader(partition);
    this.#results = new ResultSender({
      toLeader,
      onVerdict: (lease, position, result, verdict) => this.#judged(lease, position, result, verdict),
      onRefused: (partition, leader) => leader !== null && metadata.hint(topic, partition, leader),
    });
    this.#commits = new JobCommits({
      queueId,
      committer: parts.committer,
      results: this.#results,
      onVerdict: (lease, position, result, verdict) => this.#judged(lease, position, result, verdict),
      onChange: () => this.#committed(),
      onFailure: (error) => this.#leaveWith(error),
    });
    const report = (lease: HeldLease, position: number, result: JobResult): void =>
      this.#report(lease, position, result);
    const checkReturned = warnOnceOfReturned(parts.options.logger, options.group);
    this.#runner = new JobRunner({
      clock: ports.clock,
      isolation,
      concurrency,
      timeoutMs,
      batches,
      run,
      report,
      checkReturned,
    });
    this.#held = new HeldJobs({
      clock: ports.clock,
      topic,
      leaseMs,
      serializer,
      isTransactional: options.isTransactional,
      runner: this.#runner,
      results: this.#results,
      children: new ChildrenReader(topic, metadata, ports.clock),
      sourceOf: toLeader,
      onProgress: () => this.#flushSoon(),
    });
    this.#cleanUps.push(
      isolation.add({
        hasJobs: () => this.#runner.running + this.#runner.buffered > 0,
        isQuiet: () => this.#runner.running === 0 && this.#isSettled,
        onChange: () => this.#isolationChanged(),
      }),
    );
    this.#cleanUps.push(metadata.onChange(() => this.#follow(0)));
    if (signal !== undefined) this.#cleanUps.push(onAbort(signal, () => void this.close()));
    this.#follow(0);
  }

  /** The number of jobs whose handler has not ended. */
  get running(): number {
    return this.#runner.running;
  }

  /** The number of results of this worker's handler, by what the cluster has made of them. */
  get results(): Readonly<Record<JobVerdict, number>> {
    return { ...this.#verdicts };
  }

  /**
   * Takes no further jobs, returns those that have not begun, and waits for the running ones. After `timeoutMs`
   * (default 30,000), their signals are aborted and they run again elsewhere, without a failure. A later call with
   * `timeoutMs` can shorten the wait. Never rejects.
   */
  close(options: { readonly timeoutMs?: number } = {}): Promise<void> {
    checkNames("close", options, ["timeoutMs"]);
    const timeoutMs = checkNumber("timeoutMs", options.timeoutMs ?? CLOSE_MS.value, CLOSE_MS);
    const interrupt = (): void => this.#interruptAll(new QuireError("CANCELLED", "the worker has closed"));
    if (this.#phase === "working") {
      this.#enter("draining", timeoutMs, interrupt);
      this.#flush(true);
    } else if (this.#phase === "draining" && options.timeoutMs !== undefined) {
      const timer = calendarOf(this.#parts.ports.clock).after(
        timeoutMs,
        () => this.#phase === "draining" && interrupt(),
      );
      this.#cleanUps.push(() => timer.cancel());
    }
    return new Promise((resolve) => (this.#phase === "closed" ? resolve() : this.#cleanUps.push(resolve)));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Called about every `TICK_MS`. @internal */
  tick(elapsedMs: number): void {
    // While the event loop was blocked, no answer could be read.
    const runningMs = Math.min(elapsedMs, 2 * TICK_MS);
    const { buffered, running } = this.#runner;
    this.#window.tick({
      elapsedMs,
      ...this.#runner.takeCounts(),
      buffered,
      running,
      isAwaited: this.#links.hasWaitingJobs,
    });
    this.#runner.releaseOverdue(this.#parts.ports.clock.monotonicMs(), this.#window.startsPerMs);
    this.#parts.isolation.tick();
    if (this.#phase === "working") this.#runner.checkSuspect();
    this.#held.checkOrphans(runningMs);
    this.#follow(runningMs);
    this.#flush(true);
  }

  get #isSettled(): boolean {
    return this.#results.isIdle && this.#commits.isIdle;
  }

  #report(lease: HeldLease, position: number, result: JobResult): void {
    const job = lease.stages[position];
    const tx = result.outcome === "done" && typeof job === "object" ? job.usedTx : undefined;
    if (tx === undefined || tx.records.length === 0) this.#results.add(lease, position, result);
    else this.#commits.add(lease, position, tx, result);
    this.#flushSoon();
  }

  #isolationChanged(): void {
    if (this.#parts.isolation.isReserved) this.#runner.releaseBuffered(() => true);
    this.#flushSoon();
  }

  #committed(): void {
    if (this.#phase === "working") this.#runner.start();
    this.#flushSoon();
  }

  /**
   * Ends a worker whose streams still work. It returns its jobs, because the end of their leases would count as an
   * attempt.
   */
  #leaveWith(error: QuireError): void {
    this.#failure ??= error;
    void this.close();
    this.#interruptAll(error);
    this.#flushSoon();
  }

  #fail(error: QuireError): void {
    this.#failure ??= error;
    this.#end();
  }

  #follow(elapsedMs: number): void {
    if (this.#phase === "leaving" || this.#phase === "closed") return;
    this.#links.update(this.#parts.ports.clock.monotonicMs(), elapsedMs);
    this.#results.retry();
    if (elapsedMs === 0) this.#flushSoon();
  }

  #receive(link: WorkLink, { reminders, leases, lost, cancelled, askedBack, results }: WorkResponse): void {
    if (this.#phase === "leaving") return;
    const nowMs = this.#parts.ports.clock.monotonicMs();
    for (const jobs of reminders) this.#held.reminded(jobs, link);
    for (const lease of leases) {
      this.#held.received(lease, link, nowMs);
      this.#links.served(link, lease);
      this.#window.received(lease.offsets.length, lease.records.length);
    }
    for (const jobs of lost) this.#held.revoked(jobs, "lost");
    for (const jobs of cancelled) this.#held.revoked(jobs, "cancelled");
    for (const jobs of askedBack) this.#held.askedBack(jobs);
    for (const result of results) this.#results.answered(result);
    if (this.#phase === "working") this.#runner.start();
    else this.#runner.releaseBuffered(() => true);
    this.#flushSoon();
  }

  #judged(lease: HeldLease, position: number, { outcome }: JobResult, verdict: JobVerdict): void {
    if (outcome === "release") return;
    this.#verdicts[verdict] += 1;
    if (verdict !== "lost") return;
    const { topic, partition, offsets } = lease;
    this.#parts.options.logger.warn(
      { topic, group: this.#options.group, partition, offset: offsets[position], attempt: lease.attemptAt(position) },
      lease.isTransactional
        ? "the transaction of a job was not committed, and does not count"
        : "the result of a job came after its lease had ended, and does not count",
    );
  }

  #linkClosed(link: WorkLink, error: QuireError): void {
    if (this.#phase === "closed") return;
    if (this.#phase === "leaving") return void (this.#links.all.length === 0 && this.#end());
    this.#parts.options.logger.debug({ address: link.address, why: error.message }, "a work stream has ended");
    if (error.reason === "GROUP_NOT_FOUND" || error.status === "INVALID_ARGUMENT" || isRefusal(error))
      return this.#fail(error);
    this.#runner.releaseBuffered((lease) => lease.source === link);
    this.#parts.ports.clock.soon(() => this.#follow(0));
  }

  #flushSoon(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#parts.ports.clock.soon(() => {
      this.#isFlushScheduled = false;
      this.#flush(this.#parts.isolation.isReserved);
    });
  }

  #flush(mayLowerCredit: boolean): void {
    if (this.#phase === "leaving" || this.#phase === "closed") return;
    const isWorking = this.#phase === "working";
    if (!isWorking) this.#runner.releaseBuffered(() => true);
    this.#results.flush();
    const nowMs = this.#parts.ports.clock.monotonicMs();
    this.#links.divide(
      isWorking && !this.#commits.isFull ? this.#window.room(this.#runner.held, this.#runner.buffered) : 0,
      { mayLower: mayLowerCredit, isRunning: this.#runner.running > 0 },
      nowMs,
    );
    for (const link of this.#links.all) link.flush(nowMs);
    if (this.#phase === "draining" && this.#runner.running === 0)
      this.#enter("answering", ANSWERS_MS, () => this.#end());
    if (this.#phase === "answering" && this.#isSettled) this.#leave();
  }

  #enter(phase: "draining" | "answering" | "leaving", timeoutMs: number, onTimeout: () => void): void {
    this.#phase = phase;
    this.#phaseTimer?.cancel();
    const { clock } = this.#parts.ports;
    this.#phaseTimer = (phase === "draining" ? calendarOf(clock) : clock).after(timeoutMs, onTimeout);
  }

  #interruptAll(reason: QuireError): void {
    this.#runner.releaseBuffered(() => true);
    this.#held.interrupt(reason);
  }

  /** Only after every result is answered, because the brokers treat the remaining jobs as not begun. */
  #leave(): void {
    this.#enter("leaving", LEAVE_MS, () => this.#end());
    if (this.#links.all.length === 0) this.#end();
    for (const link of this.#links.all) link.leave();
  }

  #end(): void {
    if (this.#phase === "closed") return;
    this.#phase = "closed";
    this.#phaseTimer?.cancel();
    const reason = this.#failure ?? new QuireError("CANCELLED", "the worker has closed");
    this.#interruptAll(reason);
    this.#results.close();
    this.#commits.close();
    for (const link of this.#links.all) link.close(reason);
    this.#parts.onEnd();
    if (this.#failure === undefined) this.#done.resolve();
    else this.#done.reject(this.#failure);
    for (const cleanUp of this.#cleanUps.splice(0)) cleanUp();
  }
}
