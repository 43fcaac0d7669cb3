import { MIB } from "../../base/limits.ts";

const TIMEOUT_MS_MIN = 1_000;
const TIMEOUT_MS_MAX = 8_000;
/** The highest power of two seconds that a coordinator accepts. */
const EXTENDED_MS_MAX = 512_000;
/** A larger attempt gets more time in proportion. */
const USUAL_BYTES = 8 * MIB;
/**
 * The slowest link for which attempts get more time. Only large attempts do, because a broker that is cut off looks
 * like a slow link.
 */
const BYTES_PER_MS_MIN = 32;
/** The time for each partition, which may be parked. An aborted attempt costs each of them two entries. */
const PARTITION_MS = 2;

const roundUp = (ms: number): number => TIMEOUT_MS_MIN * 2 ** Math.ceil(Math.log2(ms / TIMEOUT_MS_MIN));

/**
 * Chooses the timeout of an attempt to commit. If this client dies, readers wait that long, so it is short: four times
 * the recent durations. An attempt that exceeds it is only repeated. Timeouts are whole powers of two seconds, because
 * each one needs producers of its own.
 */
export class AttemptTimeout {
  #recentMs = 0;
  /** The time that attempts need because of a quota or a slow link. */
  #extendedMs = 0;

  /** @param remainingMs the time until the last deadline of the attempt's requests */
  forBytes(bytes: number, remainingMs = Number.POSITIVE_INFINITY): number {
    const usualMs =
      Math.min(TIMEOUT_MS_MAX, Math.max(TIMEOUT_MS_MIN, 4 * this.#recentMs)) * Math.max(1, bytes / USUAL_BYTES);
    return roundUp(Math.max(usualMs, Math.min(this.#extendedMs, remainingMs)));
  }

  forPartitions(count: number, remainingMs = Number.POSITIVE_INFINITY): number {
    return roundUp(Math.max(TIMEOUT_MS_MIN, Math.min(count * PARTITION_MS, remainingMs)));
  }

  ended(durationMs: number): void {
    this.#recentMs = Math.min(TIMEOUT_MS_MAX / 4, Math.max(durationMs, this.#recentMs * 0.9));
    this.#extendedMs = Math.min(this.#extendedMs, Math.max(4 * durationMs, this.#extendedMs * 0.9));
  }

  /**
   * Notes that an attempt has ended before its records were answered. Each repetition would fill a slow link and fail
   * in the same way.
   */
  unanswered({ timeoutMs, bytes }: { readonly timeoutMs: number; readonly bytes: number }): void {
    if (timeoutMs >= TIMEOUT_MS_MAX) this.#extendTo(Math.min(4 * timeoutMs, bytes / BYTES_PER_MS_MIN));
  }

  /**
   * Notes that a quota has made an attempt fail. Without more time, each repetition would use up the quota and fail in
   * the same way.
   */
  throttled(durationMs: number): void {
    this.#extendTo(4 * durationMs);
  }

  #extendTo(timeoutMs: number): void {
    this.#extendedMs = Math.min(EXTENDED_MS_MAX, Math.max(this.#extendedMs, timeoutMs));
  }
}
