import type { Clock } from "../../base/ports.ts";
import { type BrokerChecks, RANKS } from "./broker-checks.ts";

/**
 * Each switch costs a snapshot. A client with more partitions than this switches less often, in proportion, unless the
 * watched broker lacks a link to a broker that runs.
 */
const PARTITIONS_PER_STALL = 1_000;
const SLOWDOWN_MAX = 10;
/** The number of brokers that are checked for one switch. */
const CANDIDATES = 3;
/**
 * After this many switches in a row from a broker that serves, one that is not ready gets its turn too. A partition can
 * have its quorum among brokers that are cut off from the controller.
 */
const SERVING_SWITCHES_MAX = 2;
/**
 * This switch in a row from a broker that serves goes out of turn, to a running broker to which it has no link. The
 * first switch would be too early, because the election is usually still in progress then.
 */
const SHORTCUT_SWITCH = 2;

export interface LeaderSearchParts {
  readonly clock: Clock;
  readonly stallMs: number;
  readonly checks: Pick<BrokerChecks, "check" | "findBroker">;
  /** Returns the number of partitions in a snapshot for this client. */
  readonly countPartitions: () => number;
  /** Returns the addresses of the brokers to which the watched broker has no link. Empty until its snapshot arrives. */
  readonly unlinkedAddresses: () => readonly string[];
}

export interface SearchedBroker {
  readonly address: string;
  /** The brokers that serve know no leader, so this one is worth watching even without a controller. */
  readonly isLastResort: boolean;
}

/**
 * Chooses the next broker to watch while a partition has no leader that answers. A broker that serves may still lack
 * the link to the new leader, so each broker gets its turn. The pace does not depend on the length of the outage.
 */
export class LeaderSearch {
  readonly #parts: LeaderSearchParts;
  #dueMs = Number.NEGATIVE_INFINITY;
  /** Until this time, only a missing link justifies a switch. */
  #slowedUntilMs = Number.NEGATIVE_INFINITY;
  #servingSwitches = 0;
  /** An outage has only one shortcut. Repeated ones could keep some brokers from ever getting their turn. */
  #hasTriedShortcut = false;

  constructor(parts: LeaderSearchParts) {
    this.#parts = parts;
  }

  get isDue(): boolean {
    return this.#parts.clock.monotonicMs() >= this.#dueMs;
  }

  /**
   * Returns the first of `others` that answers, at first only one in no worse condition than the watched broker. Begins
   * the pause until the next switch is due.
   */
  async next(watched: string, others: readonly string[]): Promise<SearchedBroker | undefined> {
    const { clock, stallMs, checks, countPartitions, unlinkedAddresses } = this.#parts;
    const nowMs = clock.monotonicMs();
    const isNewOutage = nowMs > this.#dueMs + 2 * stallMs;
    this.#dueMs = nowMs + stallMs;
    if (isNewOutage) {
      this.#servingSwitches = 0;
      this.#hasTriedShortcut = false;
    }
    const isSlowed = nowMs < this.#slowedUntilMs;
    if (isSlowed && (await checks.findBroker(unlinkedAddresses(), RANKS.unready)) === undefined) return undefined;
    const slowdown = Math.min(SLOWDOWN_MAX, Math.max(1, countPartitions() / PARTITIONS_PER_STALL));
    this.#slowedUntilMs = nowMs + slowdown * stallMs;
    const candidates = others.slice(0, CANDIDATES).map((address) => ({ address, condition: checks.check(address) }));
    const isServing = (await checks.check(watched)) === "serving";
    this.#servingSwitches = isServing ? this.#servingSwitches + 1 : 0;
    if (this.#servingSwitches === SHORTCUT_SWITCH && !this.#hasTriedShortcut) {
      this.#hasTriedShortcut = true;
      const unlinked = await checks.findBroker(unlinkedAddresses(), RANKS.unready);
      if (unlinked !== undefined) return { address: unlinked, isLastResort: true };
    }
    const isLastResort = this.#servingSwitches > SERVING_SWITCHES_MAX;
    const rankMin = isServing && !isLastResort ? RANKS.serving : RANKS.unready;
    for (const { address, condition } of candidates)
      if (RANKS[await condition] >= rankMin) return { address, isLastResort };
    return undefined;
  }
}
