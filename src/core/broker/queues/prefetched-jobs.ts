/**
 * Estimates how many of a group's leased jobs are not running.
 *
 * A broker cannot know which jobs have begun. A worker would have to report each start, which costs a message per job,
 * and a periodic report would be older than the number of leases beside it. Instead, a worker states its concurrency
 * once, when it connects. The jobs beyond the concurrency of all workers cannot be running, so the estimate may be too
 * low but is not too high.
 */
import { sumOf } from "../../../base/algorithms/sum-of.ts";
import type { Taker } from "./queues-port.ts";

interface LeasedJobs {
  /** The number of leased jobs. */
  readonly running: number;
  /** The number of jobs that all workers together can run at a time. Undefined if it is unknown. */
  readonly concurrency?: number | undefined;
}

/** Returns the concurrency of a broker's workers. It is unknown if a holder of jobs is gone, or has stated none. */
export function concurrencyOfTakers(
  takers: readonly Pick<Taker, "workerId" | "concurrency">[],
  holderIds: readonly string[],
): number | undefined {
  const stated = new Map(takers.map(({ workerId, concurrency = 0 }) => [workerId, concurrency]));
  const isKnown = holderIds.every((id) => (stated.get(id) ?? 0) > 0);
  return (isKnown && sumOf(takers, ({ concurrency = 0 }) => concurrency)) || undefined;
}

/** Combines the reports of several brokers. It takes the maximum, because every worker connects to every leader. */
export function concurrencyOfReports(reports: readonly LeasedJobs[]): number | undefined {
  if (reports.some(({ running, concurrency }) => running > 0 && concurrency === undefined)) return undefined;
  return reports.reduce((most, { concurrency = 0 }) => Math.max(most, concurrency), 0) || undefined;
}

/** Returns undefined unless some jobs are known not to run. This includes jobs whose results are on their way. */
export const prefetchedJobs = ({ running, concurrency = running }: LeasedJobs): number | undefined =>
  running > concurrency ? running - concurrency : undefined;
