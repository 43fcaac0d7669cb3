import { findState } from "../../partition/partition-state.js";
import { type OpenTransaction, OpenTransactions } from "../../transactions/participant/open-transactions.js";
import type { LedQueuePartition } from "../leader/led-partition.js";
import type { GroupState } from "../state/group-state.js";

/** A lookup considers this many unfinished jobs with one id: the newest ones. */
export const NAMESAKES_MAX = 256;

/** Returns the transaction of an applied record, unless it is known to have ended. */
export const uncommittedOwner = ({ replica }: LedQueuePartition, offset: number): OpenTransaction | undefined =>
  findState(replica, OpenTransactions)?.uncommittedAt(offset);

/** Returns the offsets of the applied records with an id that may still matter, newest first. */
export function namesakesOf({ state, replica, services }: LedQueuePartition, jobId: string): number[] {
  return state.jobIds.findAll(jobId, state.keepsJobId(services.nowMs(), replica.logStartOffset, true), NAMESAKES_MAX);
}

/**
 * Returns the offset of the job that an id stands for in a group: the newest unfinished one that is not replaced, or else the newest one. Records of open
 * transactions do not count. The id of a finished job is forgotten soon after its `deduplicateMs`.
 */
export function currentJob(partition: LedQueuePartition, group: GroupState, jobId: string): number | undefined {
  const { jobIds, idEffects } = partition.state;
  const newest = jobIds.find(jobId)?.offset;
  if (newest === undefined) return undefined;
  const offsets = [newest, ...namesakesOf(partition, jobId)].filter((offset) => uncommittedOwner(partition, offset) === undefined);
  return offsets.find((offset) => group.isUnfinished(offset) && !idEffects.replaced.has(offset)) ?? offsets[0];
}
