import { highestOf, PriorityShare } from "../../../base/queues/priority-share.ts";
import type { QueueSettings } from "../../../base/queues/queue-settings.ts";
import { ALLOCATION_MS } from "./limit-requester.ts";
import type { Allocation, Demand } from "./queues-port.ts";

/** A partition that has not reported for this time wants nothing. */
const SILENT_MS = ALLOCATION_MS;
/**
 * After this time without a report, the jobs of a partition no longer count. It has no leader then, and must not stop
 * the others forever.
 */
export const FORGOTTEN_MS = 30_000;
/** The time for which the division of the limit between partitions that want more than their share stays the same. */
const TURN_MS = 200;
/** Starts that nobody has wanted are saved for at most this time. */
const BURST_MS = 100;

interface Account {
  demand: Demand;
  reportedMs: number;
  /** The number of jobs that may run in the partition, as far as the allocator knows. */
  held: number;
  /** The starts that the next report of the partition gets. */
  starts: number;
}

/**
 * Divides the limits of one group between its partitions. The controller has one for each term. It keeps no state on
 * disk: a new one allocates nothing until every partition has reported what it holds. Performs no IO.
 *
 * The controller does this work because queue groups need no coordinator otherwise.
 */
export class LimitAllocator {
  /**
   * Identifies this allocator's call to `Calendar.wakeAt`. It has nothing to do, because partitions that want starts
   * report regularly.
   */
  readonly stopClock = (): void => undefined;
  readonly #accounts = new Map<number, Account>();
  readonly #createdMs: number;
  readonly #share = new PriorityShare();
  #starts = 1;
  #refilledMs: number;
  /** The last start under an earlier allocator, in the time of the rate. */
  #earlierStartMs = Number.NEGATIVE_INFINITY;
  /** The time for which that start still holds back the first one of this allocator. */
  #waitMs = 0;
  /** The partition that has got the last start of each priority. */
  readonly #lastServed = new Map<number, number>();

  constructor(nowMs: number) {
    this.#createdMs = nowMs;
    this.#refilledMs = nowMs;
  }

  /** `rateNowMs` is the time by which the rate is measured. It differs from `nowMs` only in a test cluster. */
  allocate(
    settings: QueueSettings,
    partitions: number,
    demands: readonly Demand[],
    nowMs: number,
    rateNowMs = nowMs,
  ): Allocation[] {
    // A report of a former leader, or one that arrives after its deadline, would free what the partition was allocated
    // since.
    const current = demands.filter((demand) => isNewer(demand, this.#accounts.get(demand.partition)?.demand));
    for (const demand of current) {
      const isFirst = !this.#accounts.has(demand.partition);
      if (isFirst && demand.sinceStartMs !== undefined)
        this.#earlierStartMs = Math.max(this.#earlierStartMs, rateNowMs - demand.sinceStartMs);
      const starts = this.#accounts.get(demand.partition)?.starts ?? 0;
      this.#accounts.set(demand.partition, { demand, reportedMs: nowMs, held: demand.held, starts });
      this.#starts += demand.unusedStarts;
    }
    const accounts = [...this.#accounts.values()].filter(({ reportedMs }) => nowMs - reportedMs < FORGOTTEN_MS);
    const active = accounts
      .filter(({ reportedMs }) => nowMs - reportedMs < SILENT_MS)
      .sort((a, b) => a.demand.partition - b.demand.partition);
    const knowsAll = this.#accounts.size >= partitions || nowMs - this.#createdMs >= FORGOTTEN_MS;
    if (settings.rateMax > 0) {
      // The first start keeps its distance from the last one of the previous controller, which any partition may still
      // report.
      const sinceStartMs = Math.min(
        rateNowMs - this.#earlierStartMs,
        knowsAll ? Number.POSITIVE_INFINITY : nowMs - this.#createdMs,
      );
      const isEarly = this.#lastServed.size === 0 && sinceStartMs < settings.ratePeriodMs / settings.rateMax;
      this.#waitMs = isEarly && knowsAll ? settings.ratePeriodMs / settings.rateMax - sinceStartMs : 0;
      if (!isEarly) this.#divideStarts(settings, active, rateNowMs);
    }
    const shares = divideRunning(knowsAll ? settings.concurrencyMax : 0, active, Math.floor(nowMs / TURN_MS));
    let held = accounts.reduce((sum, account) => sum + account.held, 0);
    return current.map(({ partition }) => {
      const account = this.#accounts.get(partition) as Account;
      const running = Math.max(0, Math.min(shares.get(account) ?? 0, settings.concurrencyMax - (held - account.held)));
      held += Math.max(0, running - account.held);
      account.held = Math.max(account.held, running);
      const { starts } = account;
      account.starts = 0;
      return { partition, running, starts };
    });
  }

  /** Returns how much time may pass until the next call to `allocate` without the loss of a start. */
  pauseMs({ rateMax, ratePeriodMs }: QueueSettings): number {
    return Math.max(BURST_MS, Math.ceil(this.#waitMs), Math.ceil(((1 - this.#starts) * ratePeriodMs) / rateMax));
  }

  /** A token bucket. Its starts go to the partitions in turn. */
  #divideStarts({ rateMax, ratePeriodMs }: QueueSettings, active: readonly Account[], nowMs: number): void {
    const perMs = rateMax / ratePeriodMs;
    for (const account of this.#accounts.values()) {
      this.#starts += account.starts - Math.min(account.starts, active.includes(account) ? account.demand.wanted : 0);
      account.starts = Math.min(account.starts, active.includes(account) ? account.demand.wanted : 0);
    }
    const assigned = active.reduce((sum, { starts }) => sum + starts, 0);
    this.#starts = Math.min(
      this.#starts + (nowMs - this.#refilledMs) * perMs,
      Math.max(0, 1 + BURST_MS * perMs - assigned),
    );
    this.#refilledMs = nowMs;
    while (this.#starts >= 1) {
      const wanting = active.filter(({ demand, starts }) => starts < demand.wanted);
      const priorities = wanting.reduce((set, { demand }) => set | (1 << highestOf(demand.priorities)), 0);
      const priority = this.#share.choose(priorities);
      const chosen = wanting.filter(({ demand }) => highestOf(demand.priorities) === priority);
      const account =
        chosen.find(({ demand }) => demand.partition > (this.#lastServed.get(priority) ?? -1)) ?? chosen[0];
      if (account === undefined) return;
      const starts = Math.min(
        Math.ceil(Math.floor(this.#starts) / chosen.length),
        account.demand.wanted - account.starts,
        this.#share.run(priorities),
      );
      this.#share.served(priorities, priority, starts);
      account.starts += starts;
      this.#starts -= starts;
      this.#lastServed.set(priority, account.demand.partition);
    }
  }
}

const isNewer = ({ term, report }: Demand, known: Demand | undefined): boolean =>
  known === undefined || term > known.term || (term === known.term && report > known.report);

/** One turn in this many ignores priorities, so that no partition starves. */
const FAIR_TURNS = 16;

/**
 * Returns the number of jobs that should run in each partition. Partitions with higher priorities come first. Those
 * with the same one get equal shares, as far as they want them, and the remainder goes round with the turns.
 */
function divideRunning(limit: number, accounts: readonly Account[], turn: number): Map<Account, number> {
  const shares = new Map<Account, number>();
  const isFair = turn % FAIR_TURNS === 0;
  // Both kinds of turns are counted separately, so that each reaches every partition, whatever their number is.
  const round = isFair ? turn / FAIR_TURNS : turn - Math.ceil(turn / FAIR_TURNS);
  const priorityOf = ({ demand }: Account): number =>
    isFair ? 0 : demand.wanted === 0 ? 10 : highestOf(demand.priorities);
  const needOf = ({ demand }: Account): number => demand.running + demand.wanted;
  let left = limit;
  for (const priority of [...new Set(accounts.map(priorityOf))].sort((a, b) => b - a)) {
    const needy = accounts.filter((account) => priorityOf(account) === priority && needOf(account) > 0);
    const first = round % Math.max(1, needy.length);
    const even = left / needy.length;
    // Partitions that need less than an even share come first, so that the others get what they leave.
    const inTurn = [...needy.slice(first), ...needy.slice(0, first)].sort(
      (a, b) => Math.min(needOf(a), even) - Math.min(needOf(b), even),
    );
    inTurn.forEach((account, at) => {
      const share = Math.min(needOf(account), Math.ceil(left / (inTurn.length - at)));
      shares.set(account, share);
      left -= share;
    });
  }
  return shares;
}
