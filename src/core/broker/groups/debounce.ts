import type { Clock, Timer } from "../../../base/ports.ts";

export interface DebounceOptions {
  readonly clock: Clock;
  /** The time from the last call to `soon` until the work is due. */
  readonly quietMs: number;
  /** The maximum time from the first call to `soon` until the work is due. */
  readonly waitMsMax: number;
  /** Called when the work becomes due after a wait. `now` does not call it. */
  readonly due: () => void;
}

/** Combines several requests for the same work, so that the work is done once. */
export class Debounce {
  readonly #options: DebounceOptions;
  #timer: Timer | undefined;
  #sinceMs = 0;
  #isDue = false;

  constructor(options: DebounceOptions) {
    this.#options = options;
  }

  get isDue(): boolean {
    return this.#isDue;
  }

  /** Whether the work is due, or will be due after a wait. */
  get isPending(): boolean {
    return this.#isDue || this.#timer !== undefined;
  }

  now(): void {
    this.#isDue = true;
    this.#stopWaiting();
  }

  soon(): void {
    if (this.#isDue) return;
    const { clock, quietMs, waitMsMax, due } = this.#options;
    const nowMs = clock.monotonicMs();
    if (this.#timer === undefined) this.#sinceMs = nowMs;
    this.#stopWaiting();
    this.#timer = clock.after(Math.max(0, Math.min(quietMs, this.#sinceMs + waitMsMax - nowMs)), () => {
      this.#timer = undefined;
      this.#isDue = true;
      due();
    });
  }

  /** Marks the work as begun. Later calls to `now` and `soon` make it due again. */
  taken(): void {
    this.#isDue = false;
    this.#stopWaiting();
  }

  cancel(): void {
    this.taken();
  }

  #stopWaiting(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
