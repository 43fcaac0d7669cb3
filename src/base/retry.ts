/** Decides whether and when a failed request is retried. */
import type { QuireError } from "./errors.ts";
import type { Random } from "./ports.ts";

export interface RetryDelays {
  readonly retryDelayMsMin: number;
  readonly retryDelayMsMax: number;
}

/**
 * Returns the pause in whole milliseconds before the next attempt. It doubles with each attempt, up to the maximum. Its
 * second half is random ("equal jitter", M. Brooker, Exponential Backoff and Jitter, 2015), which keeps many clients
 * from retrying at the same moment. If the broker asks for a longer pause, that pause is used, up to ten times the
 * maximum.
 *
 * @param attempt the number of consecutive failures, at least 1
 */
export function retryDelayMs(attempt: number, delays: RetryDelays, random: Random, error?: QuireError): number {
  const ceiling = Math.min(delays.retryDelayMsMax, delays.retryDelayMsMin * 2 ** Math.min(attempt - 1, 30));
  const half = Math.ceil(ceiling / 2);
  const delayMs = half + random.below(ceiling - half + 1);
  return Math.max(delayMs, Math.min(error?.retryAfterMs ?? 0, delays.retryDelayMsMax * 10));
}

/** Returns whether a request that changes nothing can be retried after `error`. */
export const mayRetryRead = (error: QuireError): boolean => error.retry !== "never";

/**
 * Whether a limit has refused something new, and the broker expects no room without an operator. A caller that waits is
 * told at once. A stream that has worked goes on trying.
 */
export const isAtLimit = ({ reason, retryAfterMs }: QuireError): boolean =>
  reason === "QUOTA_EXCEEDED" && retryAfterMs === undefined;

/** Pauses that double with each failure, without jitter. */
export class Backoff {
  readonly #msMin: number;
  readonly #msMax: number;
  #pauseMs: number;

  constructor(msMin: number, msMax: number) {
    this.#msMin = msMin;
    this.#msMax = msMax;
    this.#pauseMs = msMin;
  }

  /** The pause that `next` returns. */
  get pauseMs(): number {
    return this.#pauseMs;
  }

  get isAtMax(): boolean {
    return this.#pauseMs === this.#msMax;
  }

  /** Returns the pause, and doubles the next one. */
  next(): number {
    const pauseMs = this.#pauseMs;
    this.#pauseMs = Math.min(2 * pauseMs, this.#msMax);
    return pauseMs;
  }

  reset(): void {
    this.#pauseMs = this.#msMin;
  }
}
