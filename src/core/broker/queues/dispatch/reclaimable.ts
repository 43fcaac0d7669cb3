import type { OffsetSet } from "../../formats/offset-set.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { LeasedOffsets } from "../queues-port.ts";
import type { GroupState } from "../state/group-state.ts";
import type { LeasedJobs } from "../state/lease.ts";
import { termOfLease } from "../state/lease-id.ts";

/**
 * Returns the jobs of a lease that an earlier leader has sent without committing it, except those that another worker
 * has received since. Undefined if there are none.
 */
export function reclaimable(
  { leaseId, offsets: named }: LeasedOffsets,
  partition: LedQueuePartition,
  state: GroupState,
  granting: OffsetSet,
): LeasedJobs | undefined {
  const term = termOfLease(leaseId);
  if (term === 0 || term >= partition.term || state.leases.has(leaseId)) return undefined;
  const isFree = (offset: number): boolean =>
    offset < partition.replica.highWatermark &&
    state.isWaiting(offset) &&
    !granting.has(offset) &&
    (state.tried.get(offset)?.lastLease ?? 0) < leaseId;
  const offsets = [...new Set(named)].filter(isFree).sort((a, b) => a - b);
  if (offsets.length === 0) return undefined;
  const marked = new Map<number, number>();
  for (const offset of offsets)
    partition.state.marks.forEach(offset, offset + 1, ({ priority }) => marked.set(offset, priority));
  return { offsets, priorities: marked.size === 0 ? undefined : offsets.map((offset) => marked.get(offset) ?? 0) };
}
