import type { Clock } from "../ports.ts";
import type { Account } from "./account.ts";
import { Share } from "./share.ts";

/** The time after which steps wait for the next turn of the event loop. */
export const SLICE_MS = 3;
/** The lowest charge for a step. No time passes during a step of the simulation, so this is its fixed cost there. */
const STEP_MS_MIN = 0.005;

export interface Step {
  readonly source: StepSource;
  readonly run: () => void;
  /** The step resolves a promise, and the code that awaits this promise counts as a part of it. */
  readonly resumes: boolean;
}

export interface StepSource {
  readonly steps: Share<Step>;
  readonly account: Account;
  /** Called after each step that has waited. */
  dequeued(): void;
}

/** The use of one turn of the event loop. */
class Slice {
  /** Undefined until the first step. */
  startMs: number | undefined;
  chargedMs = 0;

  reset(): void {
    this.startMs = undefined;
    this.chargedMs = 0;
  }
}

/**
 * Divides the time of the event loop. Each turn has one slice for new steps, which run at once, and one for waiting
 * steps, which run in fair order. Node handles timers and sockets in between.
 *
 * With one slice for both, any waiting work would limit a stream to one message in each turn, because the stream has
 * its next step only after the previous one has run.
 */
export class Turns {
  readonly root = new Share<Step>();
  readonly #clock: Pick<Clock, "monotonicMs" | "soon">;
  readonly #waitingSliceMs: () => number;
  readonly #forNew = new Slice();
  readonly #forWaiting = new Slice();
  /** The sum of all charges. */
  #chargedMs = 0;
  /** The source of the latest `pass`, unless another step has begun since. */
  #passing: StepSource | undefined;
  #passedMs = 0;
  #isScheduled = false;
  #isServing = false;

  constructor(clock: Pick<Clock, "monotonicMs" | "soon">, waitingSliceMs: () => number) {
    this.#clock = clock;
    this.#waitingSliceMs = waitingSliceMs;
  }

  /** Whether the slice for new steps has time left. */
  get hasTime(): boolean {
    return this.#lasts(this.#forNew, SLICE_MS);
  }

  runNow(source: StepSource, run: () => void): void {
    this.#run(this.#forNew, source, run);
  }

  /** Counts an iteration of a loop that goes on at once. Its cost is the time since the previous iteration. */
  pass(source: StepSource): void {
    const sinceMs = this.#passing === source ? this.#passedMs : undefined;
    this.#passedMs = this.#begin(this.#forNew);
    this.#passing = source;
    this.#charge(this.#forNew, source, this.#passedMs - (sinceMs ?? this.#passedMs));
  }

  enqueue(step: Step): void {
    step.source.steps.push(step);
    this.#schedule();
  }

  /** Runs waiting steps while their slice lasts. */
  serve(): void {
    if (this.#isServing) return;
    this.#isServing = true;
    let isResuming = false;
    try {
      while (!isResuming && this.root.hasItems && this.#lasts(this.#forWaiting, this.#waitingSliceMs())) {
        const step = this.root.shift() as Step;
        isResuming = step.resumes;
        if (isResuming) this.#resume(step);
        else this.#run(this.#forWaiting, step.source, step.run);
        step.source.dequeued();
      }
    } finally {
      this.#isServing = isResuming;
    }
  }

  #run(slice: Slice, source: StepSource, run: () => void): void {
    const startMs = this.#begin(slice);
    const chargedMs = this.#chargedMs;
    try {
      run();
    } finally {
      this.#charge(slice, source, this.#ownMs(startMs, chargedMs));
    }
  }

  #resume({ source, run }: Step): void {
    const startMs = this.#begin(this.#forWaiting);
    const chargedMs = this.#chargedMs;
    run();
    // Promise jobs run in order, so this one follows the job of the code that was resumed.
    void Promise.resolve().then(() => {
      this.#charge(this.#forWaiting, source, this.#ownMs(startMs, chargedMs));
      this.#isServing = false;
      this.serve();
    });
  }

  #lasts({ startMs, chargedMs }: Slice, sliceMs: number): boolean {
    return startMs === undefined || (chargedMs < sliceMs && this.#clock.monotonicMs() - startMs < sliceMs);
  }

  #begin(slice: Slice): number {
    const nowMs = this.#clock.monotonicMs();
    slice.startMs ??= nowMs;
    this.#passing = undefined;
    this.#schedule();
    return nowMs;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(this.#nextTurn);
  }

  /** Returns the time since `startMs`, except that of steps which ran inside this one. */
  #ownMs(startMs: number, chargedBeforeMs: number): number {
    return this.#clock.monotonicMs() - startMs - (this.#chargedMs - chargedBeforeMs);
  }

  #charge(slice: Slice, source: StepSource, tookMs: number): void {
    const ms = Math.max(STEP_MS_MIN, tookMs);
    this.#chargedMs += ms;
    slice.chargedMs += ms;
    source.steps.charge(ms);
    source.account.addBusy(ms);
  }

  readonly #nextTurn = (): void => {
    this.#isScheduled = false;
    this.#passing = undefined;
    this.#forNew.reset();
    this.#forWaiting.reset();
    this.serve();
  };
}
