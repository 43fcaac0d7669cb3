import type { Clock } from "../../../base/ports.ts";
import { Rounds } from "../../../base/scheduler/rounds.ts";

/** The longest time for which a partition with a stuck log holds back the others. */
export const ROUND_MS_MAX = 10;
/** A round is one step of the event loop, here and at each follower. */
const ROUND_PARTITIONS_MAX = 32;

type RoundsClock = Pick<Clock, "soon" | "after" | "monotonicMs">;

/** A partition with waiting batches. */
export interface RoundMember {
  proposeInRound(rounds: Rounds<RoundMember>): void;
}

/**
 * The rounds in which all partitions of a broker propose their waiting batches. Congested partitions pause before they
 * join, and other partitions do not wait for them.
 *
 * A round ends when its first entry is written. Waiting for that costs little latency, because the journal takes no
 * further entries until then. Waiting for the commit would add a network round trip, and would tie all partitions to
 * the slowest follower.
 */
export class PacedRounds {
  readonly #clock: RoundsClock;
  readonly #rounds: Rounds<RoundMember>;
  /** The congested partitions, which wait for one timer and then join a round together. */
  readonly #paced = new Set<RoundMember>();
  #releasedMs = Number.NEGATIVE_INFINITY;

  constructor(clock: RoundsClock) {
    this.#clock = clock;
    this.#rounds = new Rounds<RoundMember>(clock, {
      run: (member) => member.proposeInRound(this.#rounds),
      msMax: ROUND_MS_MAX,
      membersMax: ROUND_PARTITIONS_MAX,
      endsWithFirst: true,
    });
  }

  /**
   * @param pauseMs if above 0, the partition first waits until this time has passed since paced partitions last joined
   */
  join(member: RoundMember, pauseMs = 0): void {
    if (pauseMs === 0 || this.#rounds.has(member)) return this.#rounds.join(member);
    const hasTimer = this.#paced.size > 0;
    this.#paced.add(member);
    if (hasTimer) return;
    const leftMs = Math.floor(this.#releasedMs + pauseMs - this.#clock.monotonicMs());
    if (leftMs > 0) this.#clock.after(leftMs, () => this.#release());
    else this.#release();
  }

  #release(): void {
    this.#releasedMs = this.#clock.monotonicMs();
    for (const member of this.#paced) this.#rounds.join(member);
    this.#paced.clear();
  }
}
