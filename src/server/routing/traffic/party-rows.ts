/** Adds up the figures of writers and readers, and selects the largest. Rows travel between brokers as JSON. */
import { type PartyName, partyName, type TopicParty } from "../../../base/traffic/topic-traffic.ts";

/** What one source knows about a party. Null is unknown, and makes each sum unknown. */
export interface PartyRow extends Partial<Pick<TopicParty, "lagMs" | "members" | "isPaused" | "isFiltered">> {
  readonly party: PartyName;
  readonly rate: number | null;
  readonly lag: number | null;
  /**
   * The further lag of a client that polls, by partition. Brokers that have served it before still have old positions,
   * so the smallest lag counts.
   */
  readonly polled?: Readonly<Record<number, number | null>> | undefined;
  /** 0 for the rate of a reader whose protocol lists it elsewhere, perhaps on another broker. */
  readonly count: number;
}

export type Keyed = readonly [key: string, row: PartyRow];

const plus = (a: number | null, b: number | null): number | null => (a === null || b === null ? null : a + b);

export const lagOf = ({ lag, polled }: PartyRow): number | null =>
  polled === undefined ? lag : Object.values(polled).reduce(plus, lag);

/** Adds a part of a party to the known ones. */
export function addPart(rows: Map<string, PartyRow>, key: string, part: PartyRow): void {
  const known = rows.get(key);
  if (known === undefined) return void rows.set(key, part);
  let polled = known.polled ?? part.polled;
  if (known.polled !== undefined && part.polled !== undefined) {
    const least = { ...known.polled };
    for (const [partition, lag] of Object.entries(part.polled))
      least[Number(partition)] = lag === null ? null : Math.min(lag, least[Number(partition)] ?? lag);
    polled = least;
  }
  rows.set(key, {
    party: known.party,
    rate: plus(known.rate, part.rate),
    lag: plus(known.lag, part.lag),
    polled,
    members: known.members ?? part.members,
    count: Math.max(known.count, part.count),
  });
}

/** The sums of rows, for each protocol. */
export class Sums {
  readonly #byProtocol = new Map<string, { rate: number | null; lag: number | null; count: number }>();

  constructor(rows: Iterable<PartyRow> = []) {
    for (const row of rows) this.add(row);
  }

  /** @param sign -1 takes a row out again */
  add(row: PartyRow, sign: 1 | -1 = 1): void {
    const sum = this.#byProtocol.get(row.party.protocol) ?? { rate: 0, lag: 0, count: 0 };
    const lag = lagOf(row);
    this.#byProtocol.set(row.party.protocol, sum);
    sum.rate = plus(sum.rate, row.rate === null ? null : sign * row.rate);
    sum.lag = plus(sum.lag, lag === null ? null : sign * lag);
    sum.count += sign * row.count;
  }

  /** Leaves out the sums of which only rounding errors remain. */
  rows(): PartyRow[] {
    return [...this.#byProtocol]
      .filter(([, { rate, count }]) => count > 0 || (rate ?? 0) > 1e-3)
      .map(([protocol, { rate, lag, count }]) => ({
        party: partyName({ kind: "others", protocol }),
        rate: rate && Math.max(0, rate),
        lag,
        count,
      }));
  }
}

type Order = (a: Keyed, b: Keyed) => number;

/** Among idle parties, groups and queues matter more than one of many devices. */
const byRate: Order = ([keyA, a], [keyB, b]) =>
  (b.rate ?? 0) - (a.rate ?? 0) ||
  Number(a.party.kind === "client") - Number(b.party.kind === "client") ||
  (keyA < keyB ? -1 : 1);
const byLag: Order = (a, b) => (lagOf(b[1]) ?? 0) - (lagOf(a[1]) ?? 0) || byRate(a, b);

/** The first rows in an order. It keeps at most twice their number. */
class First {
  readonly #rows: Keyed[] = [];
  readonly #count: number;
  readonly #order: Order;
  #last: Keyed | undefined;

  constructor(count: number, order: Order) {
    this.#count = count;
    this.#order = order;
  }

  offer(row: Keyed): void {
    if (this.#last !== undefined && this.#order(row, this.#last) > 0) return;
    if (this.#rows.push(row) >= 2 * this.#count) this.#last = this.rows().at(-1);
  }

  rows(): readonly Keyed[] {
    this.#rows.sort(this.#order).splice(this.#count);
    return this.#rows;
  }
}

/** Selects the largest rows. Half of the places go to the greatest lags, because a stuck reader has no rate. */
export class Largest {
  readonly #count: number;
  readonly #behind: First;
  readonly #busiest: First;

  constructor(count: number) {
    this.#count = count;
    this.#behind = new First(Math.ceil(count / 2), byLag);
    this.#busiest = new First(count, byRate);
  }

  offer(keyed: Keyed): void {
    if (keyed[1].party.kind === "others") return;
    if ((lagOf(keyed[1]) ?? 0) > 0) this.#behind.offer(keyed);
    this.#busiest.offer(keyed);
  }

  /** The busiest come first. */
  keys(): string[] {
    const selected = [...new Map([...this.#behind.rows(), ...this.#busiest.rows()])].slice(0, this.#count);
    return selected.sort(byRate).map(([key]) => key);
  }
}
