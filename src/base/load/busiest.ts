/** Ranks the sources of load. */
import type { LoadSource } from "./load-source.ts";

/** The number of users, and of connections, that a broker or a cluster reports. */
export const SOURCES_MAX = 20;
/** An estimate of the CPU time that an operation costs after its step: in the journal, on the links and in replicas. */
const OPERATION_SECONDS = 0.0001;

export type LoadRates = Pick<LoadSource, "busy" | "operations" | "waiting">;

/** Returns the estimated cost, as a share of one core. */
export const weightOf = ({ busy, operations }: LoadRates): number => busy + operations * OPERATION_SECONDS;

export const busiestFirst = (a: LoadRates, b: LoadRates): number => weightOf(b) - weightOf(a);

/** Keeps the busiest of any number of items, in memory for twice `countMax`. */
export class Busiest<Item extends LoadRates> {
  readonly #items: Item[] = [];
  readonly #countMax: number;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  add(item: Item): void {
    if (this.#items.push(item) >= 2 * this.#countMax) this.#items.sort(busiestFirst).length = this.#countMax;
  }

  list(): Item[] {
    return this.#items.sort(busiestFirst).slice(0, this.#countMax);
  }
}
