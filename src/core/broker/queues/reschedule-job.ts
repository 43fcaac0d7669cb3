import { QuireError } from "../../../base/errors.ts";
import { queueLimits } from "../../../base/limits.ts";
import { finePriorityOf } from "../../../base/queues/fine-priority.ts";
import { readableOffset } from "../readable-range.ts";
import type { Dispatcher } from "./dispatch/dispatcher.ts";
import { currentJob } from "./ids/current-job.ts";
import { timeUnknown } from "./queue-services.ts";
import type { PartitionRequest } from "./queues-port.ts";

/** The other half of the histories is left for failures. */
const HISTORY_BYTES_MAX = queueLimits.triedBytesPerPartition / 2;

/**
 * Gives a job another due time in one group. Returns false if the job has begun or ended. The time goes into a history
 * without attempts, because marks are immutable and shared by all groups.
 *
 * @throws QuireError NOT_READY, QUOTA_EXCEEDED
 */
export async function rescheduleJob(
  dispatcher: Dispatcher,
  request: PartitionRequest<"reschedule">,
  { isImported = false } = {},
): Promise<boolean> {
  const { partition, state, leases, filter, unfit, counter } = dispatcher;
  const offset = request.offset ?? currentJob(partition, state, request.jobId ?? "");
  if (offset === undefined || offset >= partition.replica.highWatermark) return false;
  const isPostponed = !isImported && (request.delayMs > 0 || request.deliverAtMs > partition.services.nowMs());
  const isMovable = (): boolean =>
    state.leased.has(offset) || leases.granting.has(offset) ? isPostponed : state.isWaiting(offset);
  if (!isMovable()) return false;
  if (offset >= readableOffset(partition.replica)) throw notReady(dispatcher, offset, "waits for an open transaction");
  if (offset >= partition.state.idEffects.firstOwed) throw notReady(dispatcher, offset, "waits for an older partition");
  const batch = await partition.batches.load(offset);
  if (dispatcher.isClosed) throw notReady(dispatcher, offset, "has a new leader");
  if (batch === undefined || !isMovable()) return false;
  const at = batch.positionOf(offset);
  const job = batch.job(at);
  const history = state.tried.get(offset);
  if (
    job?.isDuplicate === true ||
    partition.state.flows?.blocked.has(offset) === true ||
    partition.state.flowEntries.isBacklogged(offset, job)
  )
    return false;
  if (leases.granting.has(offset)) partition.writer.flush();
  if (unfit.has(offset) || leases.granting.has(offset) || leases.fetched.isAwaited(offset))
    throw notReady(dispatcher, offset, "is being changed");
  // A filter leaves jobs with a history alone. An imported job has passed the filter of its source, and an unused copy
  // runs none.
  if (history === undefined && !isImported && !filter.hasPassed(offset))
    throw notReady(dispatcher, offset, "has not passed the filter yet");
  const nowMs = partition.services.nowMs();
  if (nowMs === 0) throw timeUnknown();
  const dueMs = Math.max(nowMs + request.delayMs, request.deliverAtMs);
  // A job that is due already keeps its place.
  if (dueMs === nowMs && (history?.dueMs ?? job?.dueMs ?? 0) <= nowMs) return true;
  if (history === undefined && !isImported && state.tried.bytes >= HISTORY_BYTES_MAX) throw full(dispatcher);
  if (state.leased.has(offset) && !(await leases.fetched.takeBack(offset))) return false;
  const key = state.isOrdered ? (job?.key ?? batch.key(at)) : 0;
  const { count } = await unfit.withhold(offset, {
    kind: "reschedule",
    group: request.group,
    offsets: [offset],
    dueMs,
    priority: finePriorityOf(job),
    key,
    forgetsRelease: true,
  });
  counter.recount(offset);
  return count > 0;
}

const notReady = ({ partition: { topic, partition } }: Dispatcher, offset: number, why: string): QuireError =>
  new QuireError("NOT_READY", `the job at offset ${offset} of ${topic}/${partition} ${why}; try again in a moment`, {
    details: { topic, partition },
    retryAfterMs: 20,
  });

const full = ({ partition: { topic, partition }, state: { tried } }: Dispatcher): QuireError =>
  new QuireError(
    "QUOTA_EXCEEDED",
    `${tried.all.size} rescheduled or failed jobs of ${topic}/${partition} take ${tried.bytes} bytes, ` +
      `and the limit is ${HISTORY_BYTES_MAX}; send a job that replaces this one instead`,
    { details: { limit: HISTORY_BYTES_MAX, bytes: tried.bytes }, retryAfterMs: 1_000 },
  );
