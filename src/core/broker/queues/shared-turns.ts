import type { Clock } from "../../../base/ports.js";

/**
 * Lets one caller go on in each turn of the event loop. If each paused on its own, the slices of all groups and
 * partitions would add up in one turn.
 */
export class SharedTurns {
  readonly #clock: Clock;
  #last = Promise.resolve();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  next(): Promise<void> {
    this.#last = this.#last.then(() => new Promise((resolve) => this.#clock.soon(resolve)));
    return this.#last;
  }
}
