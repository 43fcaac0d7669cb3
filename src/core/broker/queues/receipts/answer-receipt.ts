import type { Dispatcher } from "../dispatch/dispatcher.ts";
import type { Receipt } from "../queues-port.ts";
import { termOfLease } from "../state/lease-id.ts";
import { deadlineAfter } from "./deadline-watch.ts";

/**
 * Returns the offsets for which the receipt came too late. A repeated receipt gets the same answer, until the job is
 * leased again.
 */
export function answerReceipt(dispatcher: Dispatcher, receipt: Receipt): Promise<readonly number[]> {
  const { state, leases, partition } = dispatcher;
  const { outcome, leaseId } = receipt;
  if (outcome === "deadline") return changeDeadline(dispatcher, receipt);
  const isRepeated = (offset: number): boolean => {
    if (outcome === "done") return !state.isUnfinished(offset) && !state.dead.offsets.has(offset);
    const job = state.tried.get(offset);
    return job?.lastLease === leaseId && job.error === receipt.error && !state.leased.has(offset);
  };
  return new Promise((resolve, reject) => {
    const settlement = {
      error: "",
      delayMs: 0,
      ...receipt,
      outcome,
      partition: partition.partition,
      progress: undefined,
      awaitsResult: outcome === "fail",
    };
    leases.settle(
      settlement,
      (verdict) =>
        verdict instanceof Error
          ? reject(verdict)
          : resolve([...verdict.lost, ...verdict.settled].filter((offset) => !isRepeated(offset))),
      true,
    );
  });
}

async function changeDeadline(
  { state, leases, partition, group }: Dispatcher,
  { leaseId, offsets, delayMs = 0 }: Receipt,
): Promise<readonly number[]> {
  const lease = state.leases.get(leaseId);
  const held = offsets.filter((offset) => lease !== undefined && lease.find(offset) >= 0);
  // A deposed leader does not know the leases of its successor. Its step fails, so it never calls them ended.
  if (held.length === 0 && termOfLease(leaseId) <= partition.term) return offsets;
  leases.deadlines.change(leaseId, held, delayMs);
  const step = {
    kind: "deadline",
    group: group.info.id,
    lease: leaseId,
    offsets,
    ...deadlineAfter(partition.services, delayMs),
  } as const;
  return (await partition.writer.write(step)).refused;
}
