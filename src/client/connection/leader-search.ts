import type { Clock } from "../../base/ports.js";
import { type BrokerChecks, RANKS } from "./broker-checks.js";

/** Each switch costs a snapshot. A client with more partitions than this switches less often, in proportion. */
const PARTITIONS_PER_STALL = 1_000;
const SLOWDOWN_MAX = 10;
/** The number of brokers that are checked for one switch. */
const CANDIDATES = 3;

export interface LeaderSearchParts {
  readonly clock: Clock;
  readonly stallMs: number;
  readonly checks: Pick<BrokerChecks, "check">;
  /** Returns the number of partitions in a snapshot for this client. */
  readonly countPartitions: () => number;
}

/**
 * Chooses the next broker to watch while a partition has no leader that answers. A broker that serves may still lack
 * the link to the new leader, so each broker gets its turn. The pace does not depend on the length of the outage.
 */
export class LeaderSearch {
  readonly #parts: LeaderSearchParts;
  #dueMs = Number.NEGATIVE_INFINITY;

  constructor(parts: LeaderSearchParts) {
    this.#parts = parts;
  }

  get isDue(): boolean {
    return this.#parts.clock.monotonicMs() >= this.#dueMs;
  }

  /**
   * Returns the first of `others` that answers, and is in no worse condition than the watched broker. Begins the pause
   * until the next switch is due.
   */
  async next(watched: string, others: readonly string[]): Promise<string | undefined> {
    const { clock, stallMs, checks, countPartitions } = this.#parts;
    const slowdown = Math.min(SLOWDOWN_MAX, Math.max(1, countPartitions() / PARTITIONS_PER_STALL));
    this.#dueMs = clock.monotonicMs() + slowdown * stallMs;
    const candidates = others.slice(0, CANDIDATES).map((address) => ({ address, condition: checks.check(address) }));
    const rankMin = Math.max(RANKS.unready, RANKS[await checks.check(watched)]);
    for (const { address, condition } of candidates) if (RANKS[await condition] >= rankMin) return address;
    return undefined;
  }
}
