import type { QueueSettings } from "../../../../src/base/queues/queue-settings.ts";
import type { Problem } from "../violation.ts";

/**
 * The jobs of a partition count for 30 seconds after its last report to the controller. A lease follows a report within
 * 2 seconds, and clocks may be fast.
 */
const COUNTED_MS = 18_000;
const CLOCK_RATE_MAX = 1.4;
/** The starts of this time may be saved and then begin together. */
const BURST_MS = 100;

interface Partition {
  /** Returns the number of its leased jobs. */
  readonly running: () => number;
  grantedMs: number;
}

/** Checks the committed leases of all partitions of a group against its limits. The limits must not change. */
export class GroupLimits {
  readonly #settings: Pick<QueueSettings, "concurrencyMax" | "rateMax" | "ratePeriodMs">;
  readonly #partitions = new Map<number, Partition>();
  /**
   * The jobs that were leased, and as negative numbers those that have not begun after all, with the times at which the
   * steps were proposed.
   */
  readonly #starts: { readonly jobs: number; readonly atMs: number }[] = [];

  constructor(settings: Pick<QueueSettings, "concurrencyMax" | "rateMax" | "ratePeriodMs">) {
    this.#settings = settings;
  }

  addPartition(partition: number, running: () => number): void {
    this.#partitions.set(partition, { running, grantedMs: Number.NEGATIVE_INFINITY });
  }

  /** A lease with this many jobs was applied. `proposedMs` is the true time of its proposal. */
  granted(partition: number, jobs: number, proposedMs: number): Problem | undefined {
    const { concurrencyMax, rateMax } = this.#settings;
    (this.#partitions.get(partition) as Partition).grantedMs = proposedMs;
    if (rateMax > 0) this.#starts.push({ jobs, atMs: proposedMs });
    const counted = [...this.#partitions].filter(([, { grantedMs }]) => Math.abs(proposedMs - grantedMs) < COUNTED_MS);
    if (concurrencyMax === 0 || counted.reduce((sum, [, { running }]) => sum + running(), 0) <= concurrencyMax)
      return undefined;
    return {
      invariant: "the concurrency of a group is never exceeded",
      expected: `at most ${concurrencyMax} leased jobs`,
      actual: counted.map(([number, { running }]) => `${running()} in partition ${number}`).join(", "),
    };
  }

  /** This many jobs were released. Their starts may be used again. */
  returned(jobs: number, proposedMs: number): void {
    if (this.#settings.rateMax > 0 && jobs > 0) this.#starts.push({ jobs: -jobs, atMs: proposedMs });
  }

  /** Checks every period between two starts. The controller and each partition may have saved a burst. */
  rateProblem(): Problem | undefined {
    const { rateMax, ratePeriodMs } = this.#settings;
    const perMs = rateMax / ratePeriodMs;
    const burst = (1 + BURST_MS * perMs) * (1 + this.#partitions.size);
    let [excess, lastMs] = [0, 0];
    for (const { jobs, atMs: startMs } of this.#starts.toSorted((a, b) => a.atMs - b.atMs)) {
      excess = Math.max(0, excess - (startMs - lastMs) * perMs * CLOCK_RATE_MAX) + jobs;
      lastMs = startMs;
      if (excess <= burst) continue;
      const expected = `${rateMax} jobs in ${ratePeriodMs} ms, and at most ${Math.floor(burst)} more`;
      return {
        invariant: "the rate of a group is not exceeded",
        expected,
        actual: `${Math.ceil(excess)} more by ${startMs}`,
      };
    }
    return undefined;
  }
}
