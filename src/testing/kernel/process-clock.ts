import type { Clock, Timer } from "../../base/ports.ts";
import type { RandomStream } from "./random-stream.ts";
import type { SimProcess } from "./sim-process.ts";

/** Node's longest delay. A longer one fires after 1 ms. */
const DELAY_MS_MAX = 2 ** 31 - 1;
/** The longest delay that the event loop adds to a timer. */
const LATE_MS_MAX = 1;

/** The clocks of a process: those of its machine, with timers like Node's, which fire late but never early. */
export class ProcessClock implements Clock {
  readonly #process: SimProcess;
  readonly #random: RandomStream;
  readonly #startMs: number;

  constructor(process: SimProcess, random: RandomStream) {
    this.#process = process;
    this.#random = random;
    this.#startMs = process.machine.monotonicMs();
  }

  wallMs(): number {
    return Math.floor(this.#process.machine.wallMs());
  }

  monotonicMs(): number {
    return this.#process.machine.monotonicMs() - this.#startMs;
  }

  after(delayMs: number, run: () => void): Timer {
    return new ProcessTimer(this.#process, this.#random, { delayMs, isPeriodic: false, run });
  }

  every(periodMs: number, run: () => void): Timer {
    return new ProcessTimer(this.#process, this.#random, { delayMs: periodMs, isPeriodic: true, run });
  }

  soon(run: () => void): void {
    if (this.#process.isAlive) this.#process.world.after(0, "soon", run, this.#process);
  }
}

interface TimerOptions {
  readonly delayMs: number;
  readonly isPeriodic: boolean;
  readonly run: () => void;
}

class ProcessTimer implements Timer {
  readonly #process: SimProcess;
  readonly #random: RandomStream;
  readonly #run: () => void;
  readonly #delayMs: number;
  readonly #isPeriodic: boolean;
  /** By the machine's monotonic clock. */
  #dueMs = 0;
  #event: Timer | undefined;
  #isCancelled = false;

  constructor(process: SimProcess, random: RandomStream, { delayMs, isPeriodic, run }: TimerOptions) {
    this.#process = process;
    this.#random = random;
    this.#run = run;
    this.#delayMs = delayMs >= 1 && delayMs <= DELAY_MS_MAX ? Math.trunc(delayMs) : 1;
    this.#isPeriodic = isPeriodic;
    this.#start();
  }

  /** Cancels the timer, even if it expired during a pause of its process and has not fired yet. */
  cancel(): void {
    this.#isCancelled = true;
    this.#event?.cancel();
  }

  #start(): void {
    if (!this.#process.isAlive) return;
    this.#dueMs = this.#process.machine.monotonicMs() + this.#delayMs;
    this.#schedule(this.#delayMs + this.#random.fraction() * LATE_MS_MAX);
  }

  #schedule(localMs: number): void {
    this.#event = this.#process.world.after(localMs / this.#process.machine.rate, "timer", this.#fire, this.#process);
  }

  readonly #fire = (): void => {
    if (this.#isCancelled) return;
    const earlyMs = this.#dueMs - this.#process.machine.monotonicMs();
    // The machine's clock became slower after the timer was set. The tolerance covers rounding errors.
    if (earlyMs > 1e-6) return this.#schedule(earlyMs);
    if (!this.#isPeriodic) return this.#run();
    // Like Node's, the next period starts when the callback has ended, even if it throws.
    try {
      this.#run();
    } finally {
      if (!this.#isCancelled) this.#start();
    }
  };
}
