import { MIB } from "../../base/limits.js";

const TIMEOUT_MS_MIN = 1_000;
const TIMEOUT_MS_MAX = 8_000;
/** A larger attempt gets more time in proportion. */
const USUAL_BYTES = 8 * MIB;

/**
 * Chooses the timeout of an attempt to commit. If this client dies, readers wait that long, so it is short: four times the recent durations. An attempt that
 * exceeds it is only repeated. Timeouts are whole powers of two seconds, because each one needs producers of its own.
 */
export class AttemptTimeout {
  #recentMs = 0;

  forBytes(bytes: number): number {
    const wantedMs = Math.min(TIMEOUT_MS_MAX, Math.max(TIMEOUT_MS_MIN, 4 * this.#recentMs)) * Math.max(1, bytes / USUAL_BYTES);
    return TIMEOUT_MS_MIN * 2 ** Math.ceil(Math.log2(wantedMs / TIMEOUT_MS_MIN));
  }

  ended(durationMs: number): void {
    this.#recentMs = Math.min(TIMEOUT_MS_MAX / 4, Math.max(durationMs, this.#recentMs * 0.9));
  }
}
