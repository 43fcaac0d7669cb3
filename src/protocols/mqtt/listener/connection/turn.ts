import type { Clock } from "../../../../base/ports.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import { SharedEncodings } from "../codec/write-packet.ts";

export interface TurnTaker {
  readonly lane: Lane;
  takeTurn(): void;
}

/**
 * The work that the connections of a listener put off until the event loop has handled the IO that is ready. It then
 * runs in their lanes.
 */
export class Turn {
  /** They last for one turn, so they need no other bound. */
  readonly encodings = new SharedEncodings();
  readonly #clock: Clock;
  #waiting: TurnTaker[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(taker: TurnTaker): void {
    if (this.#waiting.push(taker) === 1) this.#clock.soon(this.#run);
  }

  readonly #run = (): void => {
    const takers = this.#waiting;
    this.#waiting = [];
    this.encodings.clear();
    for (const taker of takers) taker.lane.run(() => taker.takeTurn());
  };
}
