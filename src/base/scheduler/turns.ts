import type { Clock } from "../ports.js";
import type { Account } from "./account.js";
import { Share } from "./share.js";

/** The time after which steps wait for the next turn of the event loop. */
const SLICE_MS = 3;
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

/**
 * Divides the time of the event loop. Steps run at once until a slice is used up, and then in fair order, one slice in
 * each turn of the loop. Node handles timers and sockets between two slices.
 */
export class Turns {
  readonly root = new Share<Step>();
  readonly #clock: Pick<Clock, "monotonicMs" | "soon">;
  /** Undefined if no step has run since the last turn. Otherwise the next turn is scheduled. */
  #sliceStartMs: number | undefined;
  /** The sum of the charges in this slice. */
  #chargedMs = 0;
  #isServing = false;

  constructor(clock: Pick<Clock, "monotonicMs" | "soon">) {
    this.#clock = clock;
  }

  /** Whether a new step may run at once. */
  get isFree(): boolean {
    return !this.root.hasItems && this.#hasTime();
  }

  runNow(source: StepSource, run: () => void): void {
    const startMs = this.#begin();
    const chargedMs = this.#chargedMs;
    try {
      run();
    } finally {
      this.#charge(source, startMs, chargedMs);
    }
  }

  enqueue(step: Step): void {
    step.source.steps.push(step);
    this.#begin();
  }

  /** Runs waiting steps while the slice lasts. */
  serve(): void {
    if (this.#isServing) return;
    this.#isServing = true;
    let isResuming = false;
    try {
      while (!isResuming && this.root.hasItems && this.#hasTime()) {
        const step = this.root.shift() as Step;
        isResuming = step.resumes;
        if (isResuming) this.#resume(step);
        else this.runNow(step.source, step.run);
        step.source.dequeued();
      }
    } finally {
      this.#isServing = isResuming;
    }
  }

  #resume({ source, run }: Step): void {
    const startMs = this.#begin();
    const chargedMs = this.#chargedMs;
    run();
    // Promise jobs run in order, so this one follows the job of the code that was resumed.
    void Promise.resolve().then(() => {
      this.#charge(source, startMs, chargedMs);
      this.#isServing = false;
      this.serve();
    });
  }

  #hasTime(): boolean {
    if (this.#sliceStartMs === undefined) return true;
    return this.#chargedMs < SLICE_MS && this.#clock.monotonicMs() - this.#sliceStartMs < SLICE_MS;
  }

  #begin(): number {
    const nowMs = this.#clock.monotonicMs();
    if (this.#sliceStartMs === undefined) {
      this.#sliceStartMs = nowMs;
      this.#clock.soon(this.#nextTurn);
    }
    return nowMs;
  }

  /** Charges the time since `startMs`, except that of steps which ran inside this one. */
  #charge(source: StepSource, startMs: number, chargedBeforeMs: number): void {
    const nestedMs = this.#chargedMs - chargedBeforeMs;
    const ms = Math.max(STEP_MS_MIN, this.#clock.monotonicMs() - startMs - nestedMs);
    this.#chargedMs += ms;
    source.steps.charge(ms);
    source.account.addBusy(ms);
  }

  readonly #nextTurn = (): void => {
    this.#sliceStartMs = undefined;
    this.#chargedMs = 0;
    this.serve();
  };
}
