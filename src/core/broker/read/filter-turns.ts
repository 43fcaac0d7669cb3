import { Fifo } from "../../../base/algorithms/fifo.js";
import { filterLimits } from "../../../base/limits.js";
import type { Clock } from "../../../base/ports.js";

/**
 * Limits the work of all filtered reads of a broker in each turn of the event loop. A limit for each read would not be
 * enough: a thousand reads would together delay the heartbeats of the replicas.
 */
export class FilterTurns {
  readonly #clock: Pick<Clock, "soon">;
  readonly #waiting = new Fifo<() => void>();
  /** The work in this turn. The next turn is scheduled whenever it is above 0. */
  #steps = 0;

  constructor(clock: Pick<Clock, "soon">) {
    this.#clock = clock;
  }

  /**
   * Calls `work` now or in a later turn, in the order of the calls. It returns its number of steps, which should not be
   * far above `stepsPerTurn`.
   */
  run(work: () => number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push(() => {
        try {
          this.#spend(work());
          resolve();
        } catch (thrown) {
          reject(thrown);
        }
      });
      this.#runWaiting();
    });
  }

  #spend(steps: number): void {
    if (this.#steps === 0) this.#clock.soon(this.#nextTurn);
    this.#steps += Math.max(1, steps);
  }

  readonly #nextTurn = (): void => {
    this.#steps = 0;
    this.#runWaiting();
  };

  #runWaiting(): void {
    while (this.#waiting.size > 0 && this.#steps < filterLimits.stepsPerTurn) this.#waiting.shift()?.();
  }
}
