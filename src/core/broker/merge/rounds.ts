import type { Clock } from "../../../base/ports.js";
import type { Deadlines, Slot } from "../partition/deadlines.js";

/**
 * After this time a round no longer holds back the next one, so that a partition with a stuck log cannot stop the
 * others.
 */
export const ROUND_MS_MAX = 10;

/** A round is one step of the event loop, here and at each follower. Further partitions follow in the next turn. */
const ROUND_PARTITIONS_MAX = 32;

/** A partition with waiting batches. */
export interface RoundMember {
  /**
   * Proposes the batches. Returns whether their entry is being written, and then calls `written` when it is on this
   * broker's disk or has an outcome.
   */
  proposeInRound(written: () => void): boolean;
}

/**
 * Lets all partitions of a broker propose their waiting batches at the same moment. Their entries then share one sync,
 * one message to each follower, and its answer. A round begins at the end of a turn of the event loop, and ends when
 * its first entry is written. See README.md.
 */
export class Rounds {
  readonly #clock: Pick<Clock, "soon">;
  readonly #deadlines: Deadlines;
  readonly #members = new Set<RoundMember>();
  /** Whether a round is scheduled or in progress. */
  #isBusy = false;

  constructor(clock: Pick<Clock, "soon">, deadlines: Deadlines) {
    this.#clock = clock;
    this.#deadlines = deadlines;
  }

  /** Adds a partition to the next round. */
  join(member: RoundMember): void {
    this.#members.add(member);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isBusy || this.#members.size === 0) return;
    this.#isBusy = true;
    this.#clock.soon(() => this.#run());
  }

  #run(): void {
    const members: RoundMember[] = [];
    for (const member of this.#members) {
      this.#members.delete(member);
      if (members.push(member) === ROUND_PARTITIONS_MAX) break;
    }
    let slot: Slot | undefined;
    let hasEnded = false;
    const end = (): void => {
      if (hasEnded) return;
      hasEnded = true;
      slot?.delete(deadline);
      this.#isBusy = false;
      this.#schedule();
    };
    const deadline = { expire: end };
    let isWriting = false;
    for (const member of members) isWriting = member.proposeInRound(end) || isWriting;
    if (isWriting && this.#members.size === 0) slot = this.#deadlines.add(deadline, ROUND_MS_MAX);
    else end();
  }
}
