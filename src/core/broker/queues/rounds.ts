import type { Clock } from "../../../base/ports.js";
import type { Lane } from "../../../base/scheduler/scheduler.js";

/**
 * Runs the delivery rounds of all groups on a broker, in slices. A round follows commits, so it takes the lane of
 * replication: behind the clients, consumers would fall behind the producers.
 */
export class Rounds {
  readonly #clock: Pick<Clock, "soon">;
  readonly #lane: Pick<Lane, "run">;
  #due: (() => void)[] = [];

  constructor(clock: Pick<Clock, "soon">, lane: Pick<Lane, "run">) {
    this.#clock = clock;
    this.#lane = lane;
  }

  /** The round never runs within the call, because the caller may be applying an entry. */
  readonly add = (round: () => void): void => {
    if (this.#due.push(round) === 1) this.#clock.soon(this.#begin);
  };

  readonly #begin = (): void => {
    const due = this.#due;
    this.#due = [];
    for (const round of due) this.#lane.run(round);
  };
}
