/** Aligns the entries of the busy coordinators of a broker. */
import type { Clock, Timer } from "../../../../base/ports.js";

/** After this time, a stalled coordinator holds back no other. It outlasts a commit on an overloaded broker. */
export const STEP_ROUND_MS_MAX = 100;

/** Proposes an entry, and calls `done` when the entry has an outcome or is not needed any more. */
type Propose = (done: () => void) => void;

/**
 * Lets coordinators propose at the same moment. Their entries then share the syncs and the messages between brokers,
 * which cost more than many steps. A round ends when all its entries have an outcome.
 */
export class StepRounds {
  readonly #clock: Clock;
  #next: Propose[] = [];
  /** Whether a round is scheduled or in progress. */
  #isBusy = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Without a round in progress, the next one begins at the end of this turn. */
  join(propose: Propose): void {
    this.#next.push(propose);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isBusy || this.#next.length === 0) return;
    this.#isBusy = true;
    this.#clock.soon(() => this.#run());
  }

  #run(): void {
    const members = this.#next;
    this.#next = [];
    let running = members.length;
    const end = (): void => {
      running = 0;
      deadline.cancel();
      this.#isBusy = false;
      this.#schedule();
    };
    const deadline: Timer = this.#clock.after(STEP_ROUND_MS_MAX, end);
    for (const propose of members) propose(() => (--running === 0 ? end() : undefined));
  }
}
