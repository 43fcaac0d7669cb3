/** What the jobs in `KeyOrder` mean for their keys. It also has jobs that were finished or postponed meanwhile. */
import type { Dispatcher } from "../dispatch/dispatcher.ts";

/**
 * Whether a job keeps its key until it is finished. A history from the source of a copy does not count, because the
 * partitions of a copy are at different points: an ancestor may still have an earlier job of the key.
 */
export function hasBegun({ state, leases }: Dispatcher, offset: number): boolean {
  if (state.leased.has(offset) || leases.granting.has(offset) || state.dead.holding.has(offset)) return true;
  const job = state.tried.get(offset);
  return job?.holdsKey === true && job.isCopied !== true;
}

/** Whether a job has begun, or waits for nothing but its key and a worker. */
export function needsKey({ state, partition }: Dispatcher, offset: number): boolean {
  if (!state.isUnfinished(offset)) return state.dead.holding.has(offset);
  const job = state.tried.get(offset);
  if (job?.holdsKey === true) return true;
  if (partition.state.flows?.blocked.has(offset) === true) return false;
  return job === undefined || job.dueMs <= partition.services.nowMs();
}
