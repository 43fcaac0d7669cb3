import { Fifo } from "../../../../base/algorithms/fifo.ts";
import { Arrivals } from "./arrivals.ts";
import { EMPTY, type JobSlots, type SlotList } from "./job-slots.ts";

const WINDOW = 256;
const COUNTERS = 1_024;
/** The maximum number of jobs that one call parks before it returns a job of a noisy tenant after all. */
const PARKED_AT_ONCE = 2_000;
/** The number of jobs with a history that may pass the others in a row. */
const TRIED_TURNS_MAX = 32;

/**
 * Counts the tenants of the last 256 jobs. Tenants may share a counter, which only makes a quiet one take turns with
 * the noisy ones.
 *
 * Fairness counts these jobs and not the leased ones, because a worker with one slot holds nothing when the choice is
 * made.
 */
export class RecentTenants {
  readonly #counts = new Uint16Array(COUNTERS);
  readonly #window = new Uint16Array(WINDOW);
  #served = 0;

  /** Whether the tenant has had more than a tenth of the recent jobs. */
  isNoisy(tenant: number): boolean {
    return (this.#counts[counterOf(tenant)] as number) > WINDOW / 10;
  }

  served(tenant: number): void {
    const at = this.#served % WINDOW;
    if (this.#served >= WINDOW) (this.#counts[this.#window[at] as number] as number) -= 1;
    this.#window[at] = counterOf(tenant);
    (this.#counts[counterOf(tenant)] as number) += 1;
    this.#served = this.#served + 1 === 2 * WINDOW ? WINDOW : this.#served + 1;
  }
}

/** Uses the upper bits, because the lower ones have chosen the partition and may be equal for all of its keys. */
const counterOf = (tenant: number): number => tenant >>> 22;

/**
 * The due jobs of one priority. They leave in their order, which keeps reads sequential, with three exceptions. Jobs
 * with a history come first, with up to half of the turns. Jobs of a noisy tenant are parked while other jobs wait.
 * Tenants with few jobs pass the backlogs, even if none of these is noisy.
 */
export class FairWaitlist {
  readonly #slots: JobSlots;
  readonly #recent: RecentTenants;
  #tried = EMPTY;
  /**
   * Each job without a history earns the others one turn. Jobs that postpone themselves would otherwise take all turns
   * for ever.
   */
  #triedTurns = TRIED_TURNS_MAX;
  /** A job that was taken and put back. */
  #next = EMPTY;
  readonly #main: Arrivals;
  readonly #parked = new Map<number, SlotList>();
  /** The tenants with parked jobs, in the order of their turns. */
  readonly #turns = new Fifo<number>();
  /** With many parked tenants, none of them is noisy. They must leave every second turn to the jobs behind them. */
  #hasServedParked = false;
  size = 0;

  constructor(slots: JobSlots, recent: RecentTenants) {
    this.#slots = slots;
    this.#recent = recent;
    this.#main = new Arrivals(slots);
  }

  get hasTried(): boolean {
    return this.#tried !== EMPTY;
  }

  add(slot: number, isTried: boolean): void {
    if (isTried) this.#tried = this.#slots.withLast(this.#tried, slot);
    else this.#main.push(slot);
    this.size += 1;
  }

  /** Makes a job that `take` has returned the next one again. */
  putBack(slot: number, isTried: boolean): void {
    if (isTried) this.#tried = this.#slots.withFirst(this.#tried, slot);
    else this.#next = slot;
    this.#triedTurns += isTried ? 1 : -1;
    this.size += 1;
  }

  /** Removes and returns the next job. The waitlist must have one that fits. */
  take(isTriedOnly: boolean): number {
    const slots = this.#slots;
    this.size -= 1;
    const hasUntried = this.#next !== EMPTY || this.#main.size + this.#turns.size > 0;
    if (this.#tried !== EMPTY && (this.#triedTurns > 0 || isTriedOnly || !hasUntried)) {
      this.#triedTurns = Math.max(0, this.#triedTurns - 1);
      const slot = slots.first(this.#tried);
      this.#tried = slots.withoutFirst(this.#tried);
      return slot;
    }
    this.#triedTurns = Math.min(TRIED_TURNS_MAX, this.#triedTurns + 1);
    if (this.#next !== EMPTY) {
      const slot = this.#next;
      this.#next = EMPTY;
      return slot;
    }
    const turn = this.#turns.at(0);
    // Without a second tenant, a parked job would be the next one again.
    if (turn === undefined && this.#main.hasOneTenant) return this.#main.shift();
    const isTurnQuiet = turn !== undefined && !this.#recent.isNoisy(turn);
    this.#hasServedParked = !this.#hasServedParked && isTurnQuiet;
    if (this.#hasServedParked) return this.#takeParked();
    this.#main.sort();
    for (let left = PARKED_AT_ONCE; left > 0 && this.#main.size > 0; left--) {
      const slot = this.#main.shift();
      const tenant = slots.tenants[slot] as number;
      if (this.#recent.isNoisy(tenant)) this.#park(tenant, slot);
      else {
        // A quiet tenant keeps its turn. Otherwise, every second one of an even number of tenants would never be
        // served.
        if (!isTurnQuiet && this.#turns.size > 1) this.#turns.push(this.#turns.shift() as number);
        return slot;
      }
    }
    return this.#takeParked();
  }

  #park(tenant: number, slot: number): void {
    const list = this.#parked.get(tenant);
    if (list === undefined) this.#turns.push(tenant);
    this.#parked.set(tenant, this.#slots.withLast(list ?? EMPTY, slot));
  }

  #takeParked(): number {
    const tenant = this.#turns.shift() as number;
    const list = this.#parked.get(tenant) as SlotList;
    const slot = this.#slots.first(list);
    if (this.#slots.withoutFirst(list) === EMPTY) this.#parked.delete(tenant);
    else this.#turns.push(tenant);
    return slot;
  }
}
