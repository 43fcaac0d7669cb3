/** What the leader of a partition knows about the jobs of its flows. */

import type { QuireError } from "../../../../base/errors.ts";
import { compactedOffset, readableOffset } from "../../readable-range.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { GroupState } from "../state/group-state.ts";
import { type FlowJob, type JobEnd, MISSING } from "./flow-job.ts";
import type { FlowState } from "./flow-state.ts";

export const isCommitted = ({ replica }: LedQueuePartition, { offset }: FlowJob): boolean =>
  offset < readableOffset(replica);

export const groupIdOf = ({ services, topic }: LedQueuePartition, { link }: FlowJob): number =>
  services
    .queues()
    .groupsOf(topic)
    .find(({ name }) => name === link.group)?.id ?? 0;

export const mayRun = (group: GroupState, offset: number): boolean =>
  group.isUnfinished(offset) || group.dead.offsets.has(offset);

/**
 * Returns the last end of a job in the group that its link names. It is `MISSING` if the job will never get a further
 * one, although its parent needs one.
 */
export function endOf(partition: LedQueuePartition, job: FlowJob): JobEnd | undefined {
  const { state, replica } = partition;
  const id = groupIdOf(partition, job);
  const deleted = id === 0 ? state.flowEntries.groupNames.deletedGroupOf(job) : undefined;
  const end = job.endIn(deleted ?? id);
  if (end !== undefined && end.state !== "dead" && end.state !== "pending") return end;
  if (deleted !== undefined) return MISSING;
  const group = state.groups.get(id);
  if (group !== undefined) return mayRun(group, job.offset) ? end : MISSING;
  // A group that begins later gets the job while its record is kept. The metadata may also lack a group that the log
  // has.
  if (
    job.offset >= Math.max(replica.logStartOffset, compactedOffset(replica)) ||
    state.nextNeeded(job.offset) === job.offset
  )
    return undefined;
  const queues = partition.services.queues();
  return job.ends.every((each) => queues.group(each.group) !== undefined || queues.isDeleted(each.group))
    ? MISSING
    : undefined;
}

export const isGone = ({ reason }: QuireError): boolean =>
  reason === "TOPIC_NOT_FOUND" || reason === "PARTITION_NOT_FOUND";

/** Returns the jobs of a group that wait for children. */
export function blockedOffsets(
  flows: FlowState | undefined,
  group: GroupState,
  { from, to }: { readonly from: number; readonly to: number },
): number[] {
  return flows?.blocked.list(from, flows.blocked.size).filter((offset) => offset < to && group.isWaiting(offset)) ?? [];
}
