import { StepRing } from "./step-ring.ts";

/** The length and number of the steps that a history keeps. */
export interface Resolution {
  readonly stepMs: number;
  readonly steps: number;
}

/** The last hour. */
export const FINE: Resolution = { stepMs: 10_000, steps: 360 };
/** The last 24 hours. */
export const COARSE: Resolution = { stepMs: 300_000, steps: 288 };
const FINE_PER_COARSE = COARSE.stepMs / FINE.stepMs;

/** Returns the number of the first step that contains no complete step of `FINE` yet. */
export const stepsUntil = (nowMs: number, { stepMs }: Resolution): number =>
  Math.floor((Math.floor(nowMs / FINE.stepMs) * FINE.stepMs - 1) / stepMs) + 1;

/** The history of one subject in both resolutions. It uses 2,592 bytes for each quantity. */
export class SubjectHistory {
  readonly #quantities: number;
  readonly #fine: StepRing;
  readonly #coarse: StepRing;

  constructor(quantities: number) {
    this.#quantities = quantities;
    this.#fine = new StepRing(quantities, FINE.steps);
    this.#coarse = new StepRing(quantities, COARSE.steps);
  }

  ring(resolution: Resolution): StepRing {
    return resolution === FINE ? this.#fine : this.#coarse;
  }

  /** Sets the values of a fine step, and the means of the coarse step that contains it. */
  record(step: number, values: readonly number[]): void {
    this.#fine.set(step, values);
    const coarse = Math.floor(step / FINE_PER_COARSE);
    const means = Array.from({ length: this.#quantities }, (_, quantity) =>
      this.#mean(quantity, coarse * FINE_PER_COARSE),
    );
    this.#coarse.set(coarse, means);
  }

  #mean(quantity: number, first: number): number {
    let sum = 0;
    let known = 0;
    for (let step = first; step < first + FINE_PER_COARSE; step++) {
      const value = this.#fine.get(quantity, step);
      if (Number.isNaN(value)) continue;
      sum += value;
      known += 1;
    }
    return known === 0 ? Number.NaN : sum / known;
  }
}
