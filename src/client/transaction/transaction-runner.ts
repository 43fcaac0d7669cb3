import { AsyncLocalStorage } from "node:async_hooks";
import { QuireError } from "../../base/errors.ts";
import { transactionLimits } from "../../base/limits.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Clock } from "../../base/ports.ts";
import { closedError } from "../connection/connections.ts";
import { isThenable } from "../handlers/handler.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import { checkNames, checkNumber, refuse } from "../options/option-checks.ts";
import type { SendResult } from "../produce/send-options.ts";
import { sendResultOf } from "../produce/send-options.ts";
import { calendarOf } from "../shared/calendar-of.ts";
import type { Committer } from "./committer.ts";
import type { StagedRecord } from "./staged-record.ts";
import { Transaction, withValidations } from "./transaction.ts";

export interface TransactionOptions {
  /**
   * The time in milliseconds that the function may take. It holds up no reader meanwhile. 1 to 900,000; default 15,000.
   */
  readonly timeoutMs?: number;
  /**
   * Aborts the transaction, which then rejects with the signal's reason. A transaction that is already being committed
   * ends as if there were no signal.
   */
  readonly signal?: AbortSignal;
}

/** The result of a committed transaction. */
export interface TransactionResult<Returned> {
  /** What the function has returned. */
  readonly value: Returned;
  /** The position of each record, in the order of the calls to `tx.send`. */
  readonly records: readonly SendResult[];
}

const TIMEOUT = { value: transactionLimits.timeoutMs, min: 1, max: transactionLimits.timeoutMsMax };

/** Runs the functions of `Quire.transaction`, and commits what they have sent. @internal */
export class TransactionRunner {
  readonly #committer: Committer;
  readonly #clock: Clock;
  readonly #options: ClientOptions;
  /** Finds nested transactions. */
  readonly #enclosing = new AsyncLocalStorage<Transaction>();
  readonly #running = new Set<Transaction>();
  /**
   * Whether the handler of a transactional consumer or worker is being called. Following it beyond its first `await`
   * would cost too much for each record.
   */
  #isInHandler = false;
  #isStopped = false;
  #whenIdle: (() => void) | undefined;

  constructor(committer: Committer, clock: Clock, options: ClientOptions) {
    this.#committer = committer;
    this.#clock = clock;
    this.#options = options;
  }

  /**
   * Returns a handler that refuses transactions of its own, because they would be repeated with each call. It ends when
   * the records of its transaction are validated.
   */
  guard<First, Second>(
    handler: (first: First, second: Second) => unknown,
    txOf: (second: Second) => Transaction | undefined,
  ): (first: First, second: Second) => unknown {
    return (first, second) => {
      const wasInHandler = this.#isInHandler;
      this.#isInHandler = true;
      try {
        return withValidations(handler(first, second), () => txOf(second));
      } finally {
        this.#isInHandler = wasInHandler;
      }
    };
  }

  /** Refuses further transactions. Resolves when the running functions have ended, and all commits are settled. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await new Promise<void>((resolve) => {
      this.#whenIdle = resolve;
      if (this.#running.size === 0) resolve();
    });
    await this.#committer.stop();
  }

  async run<Returned>(
    run: (tx: Transaction) => Returned | PromiseLike<Returned>,
    options: TransactionOptions,
  ): Promise<TransactionResult<Returned>> {
    if (typeof run !== "function") refuse("run", `a transaction needs a function, not ${typeof run}`);
    checkNames("transaction", options, ["timeoutMs", "signal"]);
    const timeoutMs = checkNumber("timeoutMs", options.timeoutMs ?? TIMEOUT.value, TIMEOUT);
    const { signal } = options;
    signal?.throwIfAborted();
    const outer = this.#enclosing.getStore();
    if (this.#isInHandler || (outer !== undefined && this.#running.has(outer))) throw nested();
    if (this.#isStopped) throw closedError();
    const tx = new Transaction();
    let value: Returned;
    this.#running.add(tx);
    try {
      const returned = withValidations(this.#enclosing.run(tx, run, tx), () => tx);
      value = isThenable(returned)
        ? await this.#within(returned as PromiseLike<Returned>, timeoutMs, signal)
        : (returned as Returned);
    } finally {
      tx.end();
      this.#running.delete(tx);
      if (this.#running.size === 0) this.#whenIdle?.();
    }
    if (tx.records.length > 0 || tx.offset !== undefined) await this.#commit(tx, signal);
    return { value, records: tx.records.map(resultOf) };
  }

  #within<Returned>(
    returned: PromiseLike<Returned>,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Returned> {
    let stopListening = (): void => {};
    let cancel = (): void => {};
    const ended = new Promise<Returned>((resolve, reject) => {
      const timer = calendarOf(this.#clock).after(timeoutMs, () => reject(abandoned(timeoutMs)));
      cancel = () => timer.cancel();
      if (signal !== undefined) stopListening = onAbort(signal, () => reject(signal.reason));
      returned.then(resolve, reject);
    });
    return ended.finally(() => {
      cancel();
      stopListening();
    });
  }

  #commit({ records, bytes, offset }: Transaction, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const done = (error: QuireError | undefined): void => {
        if (error === undefined) resolve();
        else reject(error.reason === "CANCELLED" && signal?.aborted === true ? signal.reason : error);
      };
      const deadlineMs = this.#clock.monotonicMs() + this.#options.deliveryTimeoutMs;
      this.#committer.add({ records, bytes, ...(offset && { offset }), deadlineMs, signal, done });
    });
  }
}

const resultOf = ({ partition, offset, timestampMs, duplicate }: StagedRecord): SendResult =>
  sendResultOf(partition, offset, timestampMs, duplicate);

const nested = (): QuireError =>
  new QuireError(
    "INVALID_TRANSACTION",
    "a transaction cannot begin inside another one or a transactional handler, " +
      "because they would commit separately; use the outer tx instead",
  );

const abandoned = (timeoutMs: number): QuireError =>
  new QuireError(
    "TRANSACTION_ABORTED",
    `the function of the transaction did not end within ${timeoutMs} ms (timeoutMs); none of its records was sent`,
  );
