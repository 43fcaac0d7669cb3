/** Aligns the entries of the busy coordinators of a broker. */
import type { Clock, Timer } from "../../../../base/ports.js";

/** No round lasts longer. It outlasts a commit on an overloaded broker. */
export const STEP_ROUND_MS_MAX = 100;
/** A round holds a coordinator back until it has lasted this many of that coordinator's own commits. */
const ROUND_COMMITS_MAX = 2;

export interface RoundEntry {
  /** The time that the last commit of its coordinator took. */
  readonly commitMs: number;
  /** Proposes the entry, and calls `done` when it has an outcome or is not needed any more. */
  propose(done: () => void): void;
}

/**
 * Lets coordinators propose at the same moment. Their entries then share the syncs and the messages between brokers,
 * which cost more than many steps. A round ends when all its entries have an outcome.
 *
 * A healthy coordinator must not run at the pace of one with a slow disk or follower. The quickest waiting coordinator
 * therefore limits the round, and does not wait at all for those whose last commit exceeded that limit.
 */
export class StepRounds {
  readonly #clock: Clock;
  #next: RoundEntry[] = [];
  /** The entries of the newest round that have no outcome. */
  #running = new Set<RoundEntry>();
  #beganMs = 0;
  /** The time after `#beganMs` at which the next round begins at the latest. */
  #limitMs = STEP_ROUND_MS_MAX;
  #deadline: Timer | undefined;
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Without a round in progress, the next one begins at the end of this turn. */
  join(entry: RoundEntry): void {
    this.#next.push(entry);
    this.#limitMs = Math.min(this.#limitMs, ROUND_COMMITS_MAX * entry.commitMs);
    this.#plan();
  }

  #plan(): void {
    if (this.#isScheduled || this.#next.length === 0) return;
    this.#deadline?.cancel();
    const leftMs = this.#beganMs + this.#limitMs - this.#clock.monotonicMs();
    const isWorthWaiting = leftMs > 0 && [...this.#running].some(({ commitMs }) => commitMs <= this.#limitMs);
    if (isWorthWaiting) this.#deadline = this.#clock.after(Math.ceil(leftMs), () => this.#schedule());
    else this.#schedule();
  }

  #schedule(): void {
    this.#isScheduled = true;
    this.#clock.soon(() => this.#run());
  }

  #run(): void {
    const entries = this.#next;
    this.#next = [];
    this.#running = new Set(entries);
    this.#beganMs = this.#clock.monotonicMs();
    this.#limitMs = STEP_ROUND_MS_MAX;
    this.#isScheduled = false;
    for (const entry of entries) entry.propose(() => (this.#running.delete(entry) ? this.#plan() : undefined));
  }
}
