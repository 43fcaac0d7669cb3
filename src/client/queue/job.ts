import { QuireError } from "../../base/errors.ts";
import { queueLimits } from "../../base/limits.ts";
import type { RecordsCursor } from "../../wire/codecs/records-codec.ts";
import { checkNumber, refuse } from "../options/option-checks.ts";
import { type BodyCopier, ReceivedRecord } from "../read/received-record.ts";
import type { Serializer } from "../shared/serializers.ts";
import { notTransactional, Transaction } from "../transaction/transaction.ts";
import type { ChildrenReader } from "./children-reader.ts";
import type { ChildJob } from "./flow-description.ts";
import type { JobVerdict, Verdicts } from "./verdicts.ts";

/** Runs one job. The job is done when the handler returns or its promise is fulfilled, and has failed if it throws. */
export type JobHandler<Value> = (value: Value, job: Job<Value>) => unknown;

/** @internal */
export interface JobResult {
  readonly outcome: "done" | "fail" | "retry" | "deadLetter" | "release" | "progress";
  readonly error?: string;
  readonly stack?: string;
  /** What the handler has returned, as JSON. */
  readonly value?: string;
  readonly delayMs?: number;
  readonly progress?: number;
  readonly pause?: { readonly tenant: number; readonly pauseTenantMs: number };
  /**
   * The worker has discarded the records that the handler has sent, so the job is `lost` whatever the broker answers.
   */
  readonly discards?: true;
}

/** A record that a worker has leased. */
export class Job<Value> extends ReceivedRecord<Value> {
  /** The `jobId` with which the record was sent. */
  readonly id: string | undefined;
  /** The number of this attempt, starting with 1. Attempts of workers that have died count too. */
  readonly attempt: number;
  readonly priority: number;
  /** @internal */
  readonly lease: JobLease;
  /** The position of the job in its lease. @internal */
  readonly position: number;
  /** The result that the handler has chosen. @internal */
  chosen: JobResult | undefined;
  /** Whether the job is on its way to the handler, which has not seen it. @internal */
  isBeingValidated = false;
  /** @internal */
  reportedProgress: number | undefined;
  /** Undefined until the handler uses `tx`. @internal */
  usedTx: Transaction | undefined;
  #controller: AbortController | undefined;
  #stopController: AbortController | undefined;
  #abortedBy: Error | undefined;
  /** Undefined while the handler runs. */
  #verdicts: Verdicts | undefined;
  #settled: Promise<JobVerdict> | undefined;
  #resolve: ((verdict: JobVerdict) => void) | undefined;

  /** Creates the job at a position of a lease, whose record `cursor` is at. @internal */
  constructor(
    lease: JobLease,
    message: JobColumns,
    at: number,
    cursor: RecordsCursor,
    body: BodyCopier,
    serializer: Serializer<Value>,
  ) {
    super(
      lease,
      message.offsets[at] as number,
      (message.baseTimestampsMs[at] ?? 0) + cursor.timestampDeltaMs,
      cursor,
      body,
      serializer,
    );
    this.lease = lease;
    this.position = at;
    this.id = at < message.jobIds.length ? message.jobIds[at] || undefined : undefined;
    this.attempt = attemptAt(message.earlierAttempts, at);
    this.priority = at < message.priorities.length ? (message.priorities[at] as number) : 0;
  }

  /**
   * Aborted when the handler should stop: the job was cancelled (JOB_CANCELLED), its lease is lost (LEASE_LOST), it has
   * reached `timeoutMs` (DEADLINE), or the worker closes and waits no longer (CANCELLED). If a handler has used the
   * signal and it is aborted, the job does not count as done, however the handler ends.
   */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#abortedBy !== undefined) this.#controller.abort(this.#abortedBy);
    }
    return this.#controller.signal;
  }

  /**
   * The signal for code that wraps the program's handler. Using it does not keep the job from being done. It ignores a
   * lost lease unless the handler has used `signal`, because the handler's success may still count.
   * @internal
   */
  get stopSignal(): AbortSignal {
    if (this.#stopController === undefined) {
      this.#stopController = new AbortController();
      if (this.#abortedBy !== undefined) this.abort(this.#abortedBy);
    }
    return this.#stopController.signal;
  }

  /**
   * The records that the handler sends through this transaction are committed together with the job's success, and are
   * discarded after any other result.
   *
   * @throws QuireError INVALID_TRANSACTION unless the worker has `transactional: true`
   */
  get tx(): Transaction {
    if (!this.lease.isTransactional) throw notTransactional("work");
    this.usedTx ??= new Transaction();
    if (!this.isRunning) this.usedTx.end();
    return this.usedTx;
  }

  /**
   * Resolves after the handler has ended, when the cluster has answered its result. The handler itself must not wait
   * for it.
   */
  get settled(): Promise<JobVerdict> {
    this.#settled ??= new Promise((resolve) => {
      this.#resolve = resolve;
      this.#verdicts?.whenKnown(this.offset, resolve);
    });
    return this.#settled;
  }

  /**
   * Lets the job run again after a delay, when the handler has ended. This does not count as a failure.
   *
   * @throws QuireError INVALID_SETTING
   */
  retryAfter(delayMs: number): void {
    const rounded = typeof delayMs === "number" ? Math.ceil(delayMs) : delayMs;
    this.chosen = {
      outcome: "retry",
      delayMs: checkNumber("the delay of retryAfter", rounded, { min: 0, max: queueLimits.delayMs }),
    };
  }

  /**
   * Hands out no further job of this job's tenant for a time, from now on and to any worker of the group. Never
   * shortens a pause. This job ends as it would otherwise; call `retryAfter` to run it again.
   *
   * @throws QuireError INVALID_SETTING, also unless the group has `tenantLimits`
   */
  pauseTenant(pauseMs: number): void {
    const rounded = typeof pauseMs === "number" ? Math.ceil(pauseMs) : pauseMs;
    checkNumber("the time of pauseTenant", rounded, { min: 0, max: queueLimits.delayMs });
    this.lease.pauseTenant(this.position, rounded);
  }

  /** Makes the job a dead letter without further attempts, when the handler has ended. */
  deadLetter(reason: string): void {
    this.chosen = { outcome: "deadLetter", error: String(reason) };
  }

  /**
   * Returns the children of a job in a flow with their results, in the order in which they were sent. Other jobs have
   * none.
   */
  children<Result = unknown>(): Promise<readonly ChildJob<Result>[]> {
    return this.lease.children.read(this) as Promise<ChildJob<Result>[]>;
  }

  /** Tells operators and listeners how far the job is, from 0 to 1. @throws QuireError INVALID_SETTING */
  progress(part: number): void {
    if (typeof part !== "number" || !(part >= 0 && part <= 1))
      refuse("progress", `progress is ${part}; use a number from 0 to 1`);
    this.reportedProgress = part;
    if (this.isRunning) this.lease.onProgress(this);
  }

  /** @internal */
  get abortedBy(): Error | undefined {
    return this.#abortedBy;
  }

  /** Whether the handler may have stopped early because of its signal. @internal */
  get isInterrupted(): boolean {
    return this.#abortedBy !== undefined && this.#controller !== undefined;
  }

  /** @internal */
  abort(reason: Error): void {
    this.#abortedBy ??= reason;
    this.#controller?.abort(reason);
    if (this.#controller !== undefined || !(reason instanceof QuireError && reason.reason === "LEASE_LOST"))
      this.#stopController?.abort(reason);
  }

  /** @internal */
  get isRunning(): boolean {
    return this.#verdicts === undefined;
  }

  /** Notes that the job has its result. @internal */
  finish(verdicts: Verdicts): void {
    this.#verdicts = verdicts;
    this.usedTx?.end();
    if (this.#resolve !== undefined) verdicts.whenKnown(this.offset, this.#resolve);
  }
}

/** @internal */
export const attemptAt = (earlierAttempts: readonly number[], at: number): number =>
  at < earlierAttempts.length ? (earlierAttempts[at] as number) + 1 : 1;

/** The lease of a job, as the job sees it. @internal */
export interface JobLease {
  readonly topic: string;
  readonly partition: number;
  readonly id: number;
  readonly isTransactional: boolean;
  readonly children: ChildrenReader;
  readonly wantsResults: boolean;
  onProgress(job: Job<unknown>): void;
  pauseTenant(position: number, pauseMs: number): void;
}

/** @internal */
export interface JobColumns {
  readonly offsets: readonly number[];
  readonly baseTimestampsMs: readonly number[];
  readonly earlierAttempts: readonly number[];
  readonly priorities: readonly number[];
  readonly jobIds: readonly string[];
}
