import { QuireError } from "../../../../base/errors.ts";
import { findState } from "../../partition/partition-state.ts";
import { type OpenTransaction, OpenTransactions } from "../../transactions/participant/open-transactions.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { GroupState } from "../state/group-state.ts";

/** A lookup considers this many unfinished jobs with one id: the newest ones. */
export const NAMESAKES_MAX = 256;

/** Returns the transaction of an applied record, unless it is known to have ended. */
export const uncommittedOwner = ({ replica }: LedQueuePartition, offset: number): OpenTransaction | undefined =>
  findState(replica, OpenTransactions)?.uncommittedAt(offset);

/** @throws QuireError NOT_READY while it is unknown whether the transaction of a job commits */
export function checkDecided(partition: LedQueuePartition, offset: number): void {
  if (uncommittedOwner(partition, offset) === undefined) return;
  throw new QuireError(
    "NOT_READY",
    `the job at offset ${offset} is part of an open transaction; try again when that has ended`,
    { retryAfterMs: 20 },
  );
}

/** Returns the offsets of the applied records with an id that may still matter, newest first. */
export function namesakesOf({ state, replica, services }: LedQueuePartition, jobId: string): number[] {
  return state.jobIds.findAll(jobId, state.keepsJobId(services.nowMs(), replica.logStartOffset, true), NAMESAKES_MAX);
}

/** Whether an applied record of the open transaction that locks the id replaces the jobs of ancestors. */
export const replacesAtCommit = (led: LedQueuePartition, jobId: string): boolean =>
  namesakesOf(led, jobId).some((offset) => led.state.idEffects.deferredAt(offset)?.replacesInherited !== undefined);

/**
 * Returns the offset of the job that an id stands for in a group: the newest unfinished one that is not replaced, or
 * else the newest one. The id of a finished job is forgotten soon after its `deduplicateMs`.
 *
 * @throws QuireError NOT_READY if the choice depends on an open transaction, because its sender learns of the commit
 *   before this partition does
 */
export function currentJob(partition: LedQueuePartition, group: GroupState, jobId: string): number | undefined {
  const { jobIds, idEffects } = partition.state;
  const newest = jobIds.find(jobId)?.offset;
  if (newest === undefined) return undefined;
  const unfinished = [...new Set([newest, ...namesakesOf(partition, jobId)])].filter((offset) =>
    group.isUnfinished(offset),
  );
  // A cancellation waits only if it must, because a worker could get the job first.
  if (unfinished.length > 1) for (const offset of unfinished) checkDecided(partition, offset);
  return unfinished.find((offset) => !idEffects.replaced.has(offset)) ?? newest;
}
