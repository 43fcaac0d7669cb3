import type { Holder } from "./draft.ts";
import type { Share } from "./fair-shares.ts";

/** With at most this many receivers, all of them are tried for each replica. */
const ALL_MAX = 16;
/** The number of brokers with the fewest replicas, and with the fewest bytes, that are tried otherwise. */
const NEEDIEST = 6;

/**
 * The brokers that are tried as the destination of a replica. In a large cluster these are only the neediest ones, so
 * that the time of a plan does not grow with the product of partitions and brokers. While the draft does not change,
 * the same brokers are tried, so a finished draft is finished for every later plan.
 */
export class Candidates {
  readonly #receivers: readonly Holder[];
  readonly #shares: ReadonlyMap<Holder, Share>;
  #general: readonly Holder[] = [];
  /** The neediest brokers of each rack and of each machine, because a replica often must stay there. */
  #neediest = { rack: new Map<number, readonly Holder[]>(), machine: new Map<number, readonly Holder[]>() };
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
    const { rack, machine } = this.#neediest;
    return [...this.#general, ...(rack.get(from.rack) ?? []), ...(machine.get(from.machine) ?? [])];
  }

  #choose(): void {
    const withRoom = this.#receivers.filter(({ roomBytes }) => roomBytes > 0);
    const general = new Set<Holder>();
    this.#neediest = { rack: new Map(), machine: new Map() };
    for (const measure of ["replicas", "bytes"] as const) {
      const needs = withRoom.map((holder) => ({
        holder,
        surplus: holder[measure] - (this.#shares.get(holder)?.[measure] ?? 0),
      }));
      const sorted = needs.sort((a, b) => a.surplus - b.surplus).map(({ holder }) => holder);
      for (const holder of sorted.slice(0, NEEDIEST)) general.add(holder);
      for (const level of ["rack", "machine"] as const) {
        const firsts = firstOfEach(level, sorted);
        // The first broker of several racks and machines is tried too, because the neediest brokers may all be where a
        // replica is already.
        for (const holder of firsts.slice(0, NEEDIEST)) general.add(holder);
        for (const holder of firsts)
          this.#neediest[level].set(holder[level], [...(this.#neediest[level].get(holder[level]) ?? []), holder]);
      }
    }
    this.#general = [...general];
    this.#isStale = false;
    this.#usesLeft = this.#receivers.length / 4;
  }
}

function firstOfEach(level: "rack" | "machine", holders: readonly Holder[]): Holder[] {
  const firsts = new Map<number, Holder>();
  for (const holder of holders) if (!firsts.has(holder[level])) firsts.set(holder[level], holder);
  return [...firsts.values()];
}
