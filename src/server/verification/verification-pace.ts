import { KIB } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import { pause } from "../../base/waiting.ts";

/** A small read costs the disk about as much as one of this size. */
const READ_BYTES_MIN = 32 * KIB;
/** The header of an entry costs about as much CPU time as this many bytes. */
const ENTRY_BYTES = 2 * KIB;
/** Shorter pauses add up, because each would cost a timer. */
const PAUSE_MS_MIN = 5;

interface VerificationPaceOptions {
  readonly bytesPerSecond: number;
  readonly clock: Clock;
  readonly lane: Lane;
  readonly signal: AbortSignal;
}

/**
 * Limits the rate of a verification. Idle time earns no credit, so there are no bursts. One read of at most 256 KiB is
 * in progress at a time.
 */
export class VerificationPace {
  readonly #options: VerificationPaceOptions;
  /** The monotonic time until which the work so far has used up the rate. */
  #usedUntilMs = 0;

  constructor(options: VerificationPaceOptions) {
    this.#options = options;
  }

  /** Waits until the rate allows more work, and then for a turn of the lane. Throws once the signal is aborted. */
  async after({ bytes, entries }: { readonly bytes: number; readonly entries: number }): Promise<void> {
    const { bytesPerSecond, clock, lane, signal } = this.#options;
    const costBytes = (bytes === 0 ? 0 : Math.max(bytes, READ_BYTES_MIN)) + entries * ENTRY_BYTES;
    const nowMs = clock.monotonicMs();
    this.#usedUntilMs = Math.max(this.#usedUntilMs, nowMs) + (1_000 * costBytes) / bytesPerSecond;
    if (this.#usedUntilMs - nowMs >= PAUSE_MS_MIN) await pause(clock, this.#usedUntilMs - nowMs, signal);
    await lane.turn();
    signal.throwIfAborted();
  }
}
