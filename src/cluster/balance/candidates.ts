import type { Holder } from "./draft.js";
import type { Share } from "./fair-shares.js";

/** With at most this many receivers, all of them are tried for each replica. */
const ALL_MAX = 16;
/** The number of brokers with the fewest replicas, and with the fewest bytes, that are tried otherwise. */
const NEEDIEST = 6;

/**
 * The brokers that are tried as the destination of a replica. In a large cluster these are only the neediest ones, so that the time of a plan does not grow
 * with the product of partitions and brokers. While the draft does not change, the same brokers are tried, so a finished draft is finished for every later plan.
 */
export class Candidates {
  readonly #receivers: readonly Holder[];
  readonly #shares: ReadonlyMap<Holder, Share>;
  #general: readonly Holder[] = [];
  /** The neediest brokers of each rack, because a replica often must stay in its rack. */
  #byRack = new Map<number, readonly Holder[]>();
  #isStale = true;
  #usesLeft = 0;

  constructor(receivers: readonly Holder[], shares: ReadonlyMap<Holder, Share>) {
    this.#receivers = receivers;
    this.#shares = shares;
  }

  /** Notes that the load of a broker has changed. */
  changed(): void {
    this.#isStale = true;
  }

  /** Makes the next call of `for` use the present loads. */
  renew(): void {
    this.#usesLeft = 0;
  }

  for(from: Holder): readonly Holder[] {
    if (this.#receivers.length <= ALL_MAX) return this.#receivers;
    this.#usesLeft -= 1;
    if (this.#isStale && this.#usesLeft < 0) this.#choose();
    return [...this.#general, ...(this.#byRack.get(from.rack) ?? [])];
  }

  #choose(): void {
    const withRoom = this.#receivers.filter(({ roomBytes }) => roomBytes > 0);
    const general = new Set<Holder>();
    this.#byRack = new Map();
    for (const measure of ["replicas", "bytes"] as const) {
      const needs = withRoom.map((holder) => ({ holder, surplus: holder[measure] - (this.#shares.get(holder)?.[measure] ?? 0) }));
      const racks = new Set<number>();
      for (const [place, { holder }] of needs.sort((a, b) => a.surplus - b.surplus).entries()) {
        const isFirstOfRack = !racks.has(holder.rack);
        // The first broker of several racks is tried too, because the neediest brokers may all be in a rack that has a replica already.
        if (place < NEEDIEST || (isFirstOfRack && racks.size < NEEDIEST)) general.add(holder);
        if (isFirstOfRack) this.#byRack.set(holder.rack, [...(this.#byRack.get(holder.rack) ?? []), holder]);
        racks.add(holder.rack);
      }
    }
    this.#general = [...general];
    this.#isStale = false;
    this.#usesLeft = this.#receivers.length / 4;
  }
}
