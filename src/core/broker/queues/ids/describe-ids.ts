import { QuireError } from "../../../../base/errors.ts";
import type { QueuePartition } from "../leader/queue-partition.ts";
import { timeUnknown } from "../queue-services.ts";
import { confirmLeader } from "../results/find-jobs.ts";
import { BatchIds } from "./batch-ids.ts";
import { replacesAtCommit, uncommittedOwner } from "./current-job.ts";
import type { DescribedId, IdsAnswer, IdsQuestion } from "./inherited-ids.ts";

/** With more ids that matter, a descendant asks about every id. */
const REMAINING_MAX = 10_000;
const NONE_PLACED = new Map<string, never>();

/**
 * Describes the job ids before a fence to a descendant. A replaced leader may lack records before the fence, and the
 * ends of their jobs, so the leadership is confirmed first.
 *
 * @throws QuireError NOT_READY
 */
export async function describeIds(
  led: QueuePartition,
  { fence, ids, wantsRemaining }: IdsQuestion,
): Promise<IdsAnswer> {
  const { state, replica, services } = led;
  await confirmLeader({ partition: led });
  const nowMs = services.nowMs();
  if (nowMs === 0) throw timeUnknown();
  const judge = new BatchIds(led, led.dispatchers, NONE_PLACED, undefined);
  const described = await Promise.all(ids.map(([jobId, isUnique]) => describe(led, judge, { jobId, isUnique, fence })));
  // The next ancestor would otherwise name a job as a holder although this partition has replaced it.
  if (state.idEffects.firstOwed < fence) throw notReady(led, "is replacing jobs of its own ancestors");
  const isKept = state.keepsJobId(nowMs, replica.logStartOffset, true);
  return {
    ids: described,
    remaining: wantsRemaining ? state.jobIds.hashesBefore(fence, isKept, REMAINING_MAX) : undefined,
  };
}

async function describe(
  led: QueuePartition,
  judge: BatchIds,
  { jobId, isUnique, fence }: { readonly jobId: string; readonly isUnique: boolean; readonly fence: number },
): Promise<DescribedId | null> {
  const { jobIds } = led.state;
  const newest = jobIds.find(jobId, fence);
  if (newest === undefined) return null;
  // A producer that ignores the fence may be replacing the job in a transaction.
  const owner = uncommittedOwner(led, newest.offset) ?? uncommittedOwner(led, (jobIds.find(jobId) ?? newest).offset);
  const { namesakes, holds } = judge.before(jobId, fence);
  const isRunning = judge.isRunning(newest.offset);
  const replacesOlder = owner && replacesAtCommit(led, jobId);
  const holders: [number, number | null][] = [];
  for (const { group, holder, unfiltered } of isUnique ? holds : [])
    holders.push([group, holder ?? (await firstPassing(led, group, unfiltered))]);
  return {
    ...newest,
    owner: owner && { producerId: owner.producerId, epoch: owner.epoch, sinceMs: owner.sinceMs },
    replacesOlder,
    isRunning,
    namesakes,
    holders,
  };
}

/** The descendant's filter cannot see these records, so they cannot be rivals. They are examined out of turn. */
async function firstPassing(led: QueuePartition, group: number, offsets: readonly number[]): Promise<number | null> {
  for (const offset of offsets) {
    const passes = await led.dispatchers.get(group)?.filter.wouldPass(offset);
    if (passes === undefined) throw notReady(led, "does not know the filter of a queue group yet");
    if (passes) return offset;
  }
  return null;
}

const notReady = ({ topic, partition }: QueuePartition, why: string): QuireError =>
  new QuireError("NOT_READY", `${topic}/${partition} ${why}; try again in a moment`, { retryAfterMs: 10 });
