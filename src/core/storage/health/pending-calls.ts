import { MIB } from "../../../base/limits.ts";
import type { Clock, Timer } from "../../../base/ports.ts";

interface PendingCallsOptions {
  readonly clock: Clock;
  readonly hungAfterMs: number;
  /** Called when `isHung` has become true. */
  readonly onHung: () => void;
}

/** The calls that began between two ticks. */
export interface Cohort {
  readonly tick: number;
  pending: number;
}

const TICKS_UNTIL_HUNG = 8;
/** Writes wait behind a large snapshot. Each such amount of it extends the limit by a tick. */
const BYTES_PER_TICK = MIB;
const EXTRA_TICKS_MAX = 3 * TICKS_UNTIL_HUNG;

/**
 * Notices a call to the disk that does not end. It needs only a timer, because a hung disk can block every thread of
 * the pool. The age of a call is counted in ticks, so a pause of this process does not look like a hung disk. The timer
 * runs only while there are calls.
 */
export class PendingCalls {
  readonly #options: PendingCallsOptions;
  #newest: Cohort = { tick: 0, pending: 0 };
  /** The earlier cohorts that had pending calls at the last tick, oldest first. */
  #earlier: Cohort[] = [];
  #timer: Timer | undefined;
  #isHung = false;
  #isClosed = false;
  /** The size of the snapshots that are being written. */
  snapshotBytes = 0;

  constructor(options: PendingCallsOptions) {
    this.#options = options;
  }

  get isHung(): boolean {
    return this.#isHung;
  }

  /** Counts a call until `end` is called with the result. */
  begin(): Cohort {
    if (this.#timer === undefined && !this.#isClosed) {
      const { clock, hungAfterMs } = this.#options;
      this.#timer = clock.every(hungAfterMs / TICKS_UNTIL_HUNG, () => this.#tick());
    }
    this.#newest.pending += 1;
    return this.#newest;
  }

  end(cohort: Cohort): void {
    cohort.pending -= 1;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #tick(): void {
    const ended = this.#newest;
    this.#earlier = [...this.#earlier, ended].filter(({ pending }) => pending > 0);
    this.#newest = { tick: ended.tick + 1, pending: 0 };
    const [oldest] = this.#earlier;
    if (oldest === undefined) {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
    const extraTicks = Math.min(EXTRA_TICKS_MAX, Math.floor(this.snapshotBytes / BYTES_PER_TICK));
    const wasHung = this.#isHung;
    this.#isHung = oldest !== undefined && ended.tick - oldest.tick >= TICKS_UNTIL_HUNG + extraTicks;
    if (this.#isHung && !wasHung) this.#options.onHung();
  }
}
