import { QuireError } from "../../base/errors.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import { type BrokerChecks, type Condition, RANKS, TICKS_PER_STALL } from "./broker-checks.ts";

/** The number of other brokers that are checked at once. In a larger cluster, they take turns. */
const OTHERS_AT_ONCE = 3;

export interface WaitTerms {
  readonly address: string;
  /**
   * Whether the broker should have answered by now. Without it, the broker is checked only while the cluster reports it
   * as down. That suits long polls, and large messages, behind which a check would wait on a slow link.
   */
  readonly isOverdue?: ((waitedMs: number) => boolean) | undefined;
  /** Whether the wait also ends at a broker that is not ready, but still answers and has its links. */
  readonly needsReadyBroker: boolean;
}

/** @param better the address of a broker in a better condition */
type Leave = (error: BrokerLeftError, better: string) => void;

interface Wait extends WaitTerms {
  readonly sinceMs: number;
  readonly leave: Leave;
}

export interface BrokerWaitsParts {
  readonly clock: Clock;
  readonly stallMs: number;
  readonly checks: BrokerChecks;
  readonly addresses: () => Iterable<string>;
}

/** The client has stopped waiting for a broker. Like after a lost connection, the request may have been carried out. */
export class BrokerLeftError extends QuireError {
  constructor(address: string, condition: Condition) {
    const problem = condition === "unready" ? "is not ready to serve" : "does not answer";
    super("BROKER_UNREACHABLE", `broker at ${address} ${problem}`, { details: { address } });
  }
}

/**
 * Ends the calls and streams that wait at a broker that hangs or is cut off. Time alone never ends a wait, because a
 * call may be slow for good reasons: the broker must fail a health check, and another one must do better.
 *
 * Streams with records do not use this. They follow the leaders in the metadata, whose stream does. Only keepalive
 * pings end a silent connection to a healthy leader: a health check on another connection cannot tell it from a slow
 * one, and a new connection would send the same records from their start.
 */
export class BrokerWaits {
  readonly #parts: BrokerWaitsParts;
  readonly #waits = new Set<Wait>();
  /** The addresses that are being examined. */
  readonly #examined = new Set<string>();
  #down: ReadonlySet<string> = new Set();
  #turn = 0;
  #timer: Timer | undefined;

  constructor(parts: BrokerWaitsParts) {
    this.#parts = parts;
  }

  /** The `isOverdue` of a small request that brokers answer at once. */
  readonly isSlow = (waitedMs: number): boolean => waitedMs >= this.#parts.stallMs / 2;

  /** Sets the addresses of the brokers that the metadata reports as down. */
  setDown(addresses: readonly string[]): void {
    this.#down = new Set(addresses);
  }

  /**
   * Returns the first of the most promising `addresses`. An attempt at a silent broker costs more than a second, so
   * `failed`, the address of the last attempt, is better than that.
   */
  choose(addresses: readonly string[], failed?: string): string {
    const best = addresses.reduce((a, b) => (this.#promiseOf(b) > this.#promiseOf(a) ? b : a));
    const isFailedBetter = failed !== undefined && this.#promiseOf(best) === 0 && this.#promiseOf(failed) > 0;
    return isFailedBetter && [...this.#parts.addresses()].includes(failed) ? failed : best;
  }

  /** Calls `leave` at most once if the wait should end, unless the returned function was called before. */
  add(terms: WaitTerms, leave: Leave): () => void {
    const { clock, stallMs } = this.#parts;
    const wait: Wait = { ...terms, sinceMs: clock.monotonicMs(), leave };
    this.#waits.add(wait);
    this.#timer ??= clock.every(stallMs / TICKS_PER_STALL, () => this.#tick());
    return () => void this.#waits.delete(wait);
  }

  /**
   * Runs one attempt of a call, with a signal that is aborted together with `signal`, and when the wait should end.
   *
   * @throws BrokerLeftError if the wait was ended; otherwise the error of `run`
   */
  async attempt<Result>(
    terms: WaitTerms,
    signal: AbortSignal,
    run: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const ended = new AbortController();
    if (signal.aborted) ended.abort(signal.reason);
    const stopListening = onAbort(signal, () => ended.abort(signal.reason));
    const stopWaiting = this.add(terms, (error) => ended.abort(error));
    try {
      return await run(ended.signal);
    } catch (thrown) {
      const { reason } = ended.signal;
      throw reason instanceof BrokerLeftError ? reason : thrown;
    } finally {
      stopListening();
      stopWaiting();
    }
  }

  close(): void {
    this.#waits.clear();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Returns how likely a broker serves a call, from 0 for a silent one to 3. */
  #promiseOf(address: string): number {
    const last = this.#parts.checks.lastResult(address);
    const isDown = this.#down.has(address);
    if (last?.condition === "silent" && (last.isRecent || isDown)) return 0;
    if (last?.isRecent === true) return 1 + RANKS[last.condition];
    return isDown ? 1 : 3;
  }

  #tick(): void {
    if (this.#waits.size === 0) return this.close();
    for (const wait of this.#waits)
      if (!this.#examined.has(wait.address) && this.#isDoubtful(wait)) void this.#examine(wait.address);
  }

  #isDoubtful({ address, isOverdue, sinceMs }: Wait): boolean {
    return this.#down.has(address) || isOverdue?.(this.#parts.clock.monotonicMs() - sinceMs) === true;
  }

  async #examine(address: string): Promise<void> {
    const { checks } = this.#parts;
    const others = [...this.#parts.addresses()].filter((other) => other !== address);
    if (others.length === 0) return;
    this.#examined.add(address);
    const condition = await checks.check(address);
    const hasWaits = this.#waitsToEnd(address, condition).length > 0;
    const better = hasWaits ? await checks.findBroker(this.#nextOf(others), RANKS[condition] + 1) : undefined;
    this.#examined.delete(address);
    if (better === undefined) return;
    const error = new BrokerLeftError(address, condition);
    for (const wait of this.#waitsToEnd(address, condition)) if (this.#waits.delete(wait)) wait.leave(error, better);
  }

  #waitsToEnd(address: string, condition: Condition): Wait[] {
    if (condition === "serving") return [];
    const isLost = condition === "silent" || this.#down.has(address);
    return [...this.#waits].filter(
      (wait) => wait.address === address && (isLost || wait.needsReadyBroker) && this.#isDoubtful(wait),
    );
  }

  #nextOf(others: readonly string[]): readonly string[] {
    const first = this.#turn % others.length;
    this.#turn += OTHERS_AT_ONCE;
    return [...others.slice(first), ...others.slice(0, first)].slice(0, OTHERS_AT_ONCE);
  }
}

/** Returns the `addresses` without `last`, beginning with the one after it. Returns `last` if there is no other. */
export function othersInTurn(addresses: readonly string[], last: string | undefined): readonly string[] {
  const at = last === undefined ? -1 : addresses.indexOf(last);
  return at < 0 || addresses.length === 1 ? addresses : [...addresses.slice(at + 1), ...addresses.slice(0, at)];
}
