/**
 * Evens out replicas and bytes by local search. The cost of a draft is the sum of the squares by which its brokers miss
 * their aims. Every step lowers that cost, so the search ends, and never returns to an earlier draft. It moves one
 * replica at a time, and can miss a better placement for a few partitions of very different sizes.
 */
import { closeness } from "../failure-domains.ts";
import type { Steps } from "./balance-types.ts";
import { Candidates } from "./candidates.ts";
import { crowdingChange, type Draft, type Holder, hadReplica, type Row } from "./draft.ts";
import { AIM, bytesExcess, bytesScale, countExcess, fairShares, type Share, TOLERANCE } from "./fair-shares.ts";

/** Limits the time of a plan. Usual clusters need fewer than ten sweeps. */
const SWEEPS_MAX = 50;
/**
 * A step must gain this part of the square of its relative size. Otherwise large partitions would move back and forth
 * as they grow.
 */
const GAIN_PART_MIN = 0.1;
const GAIN_MIN = 1e-12;

interface Step {
  readonly from: Holder;
  readonly to: Holder;
  readonly gain: number;
}

/**
 * Spreads each partition over the machines and racks. Then evens out the load if one of `receivers` is outside the
 * tolerance. Only `receivers` get new replicas.
 */
export function* balanceReplicas(draft: Draft, receivers: readonly Holder[]): Steps {
  const search = new ReplicaSearch(draft, receivers, yield* fairShares(draft));
  yield* search.mendCrowding();
  if (receivers.every((holder) => search.isTolerable(holder))) return;
  // Steps from a broker above its share to one below it come first, because any other step needs a further one to make
  // up for it.
  for (const isDirect of [true, false])
    for (let sweep = 0; sweep < SWEEPS_MAX; sweep++) if (!(yield* search.sweep(isDirect))) break;
}

class ReplicaSearch {
  readonly #draft: Draft;
  readonly #receivers: readonly Holder[];
  readonly #shares: ReadonlyMap<Holder, Share>;
  readonly #candidates: Candidates;

  constructor(draft: Draft, receivers: readonly Holder[], shares: ReadonlyMap<Holder, Share>) {
    this.#draft = draft;
    this.#receivers = receivers;
    this.#shares = shares;
    this.#candidates = new Candidates(receivers, shares);
  }

  isTolerable(holder: Holder): boolean {
    const share = this.#shareOf(holder);
    return (
      countExcess(holder.replicas, share.replicas, TOLERANCE) === 0 &&
      bytesExcess(holder.bytes, share.bytes, TOLERANCE) === 0
    );
  }

  *mendCrowding(): Steps {
    const { holders } = this.#draft;
    const count = (level: "rack" | "machine"): number => new Set(holders.map((holder) => holder[level])).size;
    if (count("rack") < 2 && count("machine") === holders.length) return;
    for (const row of this.#draft.rows) {
      for (let step = this.#bestMend(row); step !== undefined; step = this.#bestMend(row)) this.#take(row, step);
      yield;
    }
  }

  /**
   * Moves at most one replica of each partition, so that the moves are spread over many partitions. Returns whether it
   * has moved any.
   */
  *sweep(isDirect: boolean): Steps<boolean> {
    if (this.#draft.holders.every((holder) => this.#cost(holder, 0, 0) === 0)) return false;
    this.#candidates.renew();
    let hasMoved = false;
    for (const row of this.#draft.rows) {
      const step = this.#bestStep(row, isDirect);
      if (step !== undefined) this.#take(row, step);
      hasMoved ||= step !== undefined;
      yield;
    }
    return hasMoved;
  }

  /**
   * The neediest brokers may lack room, or share a machine with another replica. All receivers are tried then, because
   * the spread comes first.
   */
  #bestMend(row: Row): Step | undefined {
    return (
      this.#bestMendAmong(row, (from) => this.#candidates.for(from)) ?? this.#bestMendAmong(row, () => this.#receivers)
    );
  }

  /** Takes the step whatever it costs, and prefers the emptiest destination among equal ones. */
  #bestMendAmong(row: Row, destinations: (from: Holder) => readonly Holder[]): Step | undefined {
    let best: Step | undefined;
    const { bytes } = row.partition;
    for (const from of row.holders) {
      if (!row.holders.some((other) => other !== from && closeness(other, from) > 0)) continue;
      for (const to of destinations(from)) {
        if (!this.#draft.canReceive(row, to) || crowdingChange(row, from, to) >= 0) continue;
        const gain = this.#gain(from, -1, -bytes) + this.#gain(to, 1, bytes) + GAIN_MIN * (from.replicas - to.replicas);
        if (best === undefined || gain > best.gain) best = { from, to, gain };
      }
    }
    return best;
  }

  #bestStep(row: Row, isDirect: boolean): Step | undefined {
    let best: Step | undefined;
    const { bytes } = row.partition;
    for (const from of row.holders) {
      if (isDirect && this.#surplus(from, bytes) <= 0) continue;
      const gainOfSource =
        this.#gain(from, -1, -bytes) - GAIN_PART_MIN * (bytes / bytesScale(this.#shareOf(from).bytes)) ** 2;
      for (const to of this.#destinations(row, from)) {
        const gain = gainOfSource + this.#gain(to, 1, bytes);
        if (gain <= (best?.gain ?? GAIN_MIN) || (isDirect && this.#surplus(to, bytes) >= 0)) continue;
        if (this.#draft.canReceive(row, to) && crowdingChange(row, from, to) <= 0) best = { from, to, gain };
      }
    }
    return best;
  }

  /** A replica that has moved in this draft can also return, even to a broker that is no receiver. */
  #destinations(row: Row, from: Holder): readonly Holder[] {
    const candidates = this.#candidates.for(from);
    return hadReplica(row, from) ? candidates : [...row.original, ...candidates];
  }

  #take(row: Row, { from, to }: Step): void {
    this.#draft.move(row, from, to);
    this.#candidates.changed();
  }

  /**
   * Returns how far a broker is above its share, with the weights that a replica of this size has in the two measures.
   */
  #surplus(holder: Holder, bytes: number): number {
    const share = this.#shareOf(holder);
    return (
      (holder.replicas - share.replicas) / Math.max(1, share.replicas) ** 2 +
      (bytes * (holder.bytes - share.bytes)) / bytesScale(share.bytes) ** 2
    );
  }

  #gain(holder: Holder, replicas: number, bytes: number): number {
    return this.#cost(holder, 0, 0) - this.#cost(holder, replicas, bytes);
  }

  #cost(holder: Holder, replicas: number, bytes: number): number {
    const share = this.#shareOf(holder);
    return (
      countExcess(holder.replicas + replicas, share.replicas, AIM) ** 2 +
      bytesExcess(holder.bytes + bytes, share.bytes, AIM) ** 2
    );
  }

  #shareOf(holder: Holder): Share {
    return this.#shares.get(holder) as Share;
  }
}
