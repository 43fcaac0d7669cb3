import type { Clock } from "../../../base/ports.js";
import type { Deadlines, Slot } from "../partition/deadlines.js";

/**
 * After this time a round no longer holds back the next one, so that a partition with a stuck log cannot stop the
 * others.
 */
export const ROUND_MS_MAX = 10;

/** A round is one step of the event loop, here and at each follower. Further partitions follow in the next turn. */
const ROUND_PARTITIONS_MAX = 32;

type RoundsClock = Pick<Clock, "soon" | "after" | "monotonicMs">;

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
  readonly #clock: RoundsClock;
  readonly #deadlines: Deadlines;
  readonly #members = new Set<RoundMember>();
  /** Whether a round is scheduled or in progress. */
  #isBusy = false;
  /** The congested partitions, which wait for one timer and then join a round together. */
  readonly #paced = new Set<RoundMember>();
  #releasedMs = Number.NEGATIVE_INFINITY;

  constructor(clock: RoundsClock, deadlines: Deadlines) {
    this.#clock = clock;
    this.#deadlines = deadlines;
  }

  /**
   * Adds a partition to the next round.
   *
   * @param pauseMs if above 0, the partition first waits until this time has passed since paced partitions last joined
   */
  join(member: RoundMember, pauseMs = 0): void {
    if (pauseMs === 0 || this.#members.has(member)) {
      this.#members.add(member);
      return this.#schedule();
    }
    const hasTimer = this.#paced.size > 0;
    this.#paced.add(member);
    if (hasTimer) return;
    const leftMs = Math.floor(this.#releasedMs + pauseMs - this.#clock.monotonicMs());
    if (leftMs > 0) this.#clock.after(leftMs, () => this.#release());
    else this.#release();
  }

  #release(): void {
    this.#releasedMs = this.#clock.monotonicMs();
    for (const member of this.#paced) this.#members.add(member);
    this.#paced.clear();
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
