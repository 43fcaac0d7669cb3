/** Sizes the batches of push consumers. */
import type { Clock } from "../../../../base/ports.ts";
import { consumeLimits } from "./consume-limits.ts";

const PERIOD_MS = 1_000;

/**
 * A push consumer has one receive in progress, and each waits for a commit, so the size of its batches limits its rate.
 * Large batches for all would hand a whole burst to one slow consumer while the others idle. A consumer therefore gets
 * only as many messages as it has recently acknowledged through this broker in a second.
 */
export class PushPace {
  readonly #clock: Clock;
  /** The acknowledgements of this period and of the one before, by group and client. */
  #current = new Map<string, number>();
  #previous = new Map<string, number>();
  #endMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  acknowledged(group: number, clientId: string): void {
    this.#advance();
    const key = `${group} ${clientId}`;
    this.#current.set(key, (this.#current.get(key) ?? 0) + 1);
  }

  /**
   * Returns how many of the `asked` messages the consumer may get. A client asks for at most the room in its cache, and
   * the Java client pauses for a second if an answer fills that. A large batch therefore takes only half.
   */
  countMax(group: number, clientId: string, asked: number): number {
    this.#advance();
    const key = `${group} ${clientId}`;
    const perPeriod = Math.max(this.#current.get(key) ?? 0, this.#previous.get(key) ?? 0);
    return Math.min(asked, Math.max(consumeLimits.pushBatchSize, Math.min(perPeriod, Math.ceil(asked / 2))));
  }

  #advance(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#endMs) return;
    this.#previous = nowMs < this.#endMs + PERIOD_MS ? this.#current : new Map();
    this.#current = new Map();
    this.#endMs = nowMs + PERIOD_MS;
  }
}
