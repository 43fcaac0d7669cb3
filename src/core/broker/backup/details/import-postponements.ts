import { groupBy } from "../../../../base/algorithms/group-by.js";
import { queueLimits } from "../../../../base/limits.js";
import { finePriorityOf } from "../../../../base/queues/fine-priority.js";
import { hasTenantLimits } from "../../../../base/queues/queue-settings.js";
import type { Dispatcher } from "../../queues/dispatch/dispatcher.js";
import type { FollowAttemptsStep } from "../../queues/state/queue-steps.js";
import { isSameHistory, type Postponements } from "./postponements.js";

/**
 * Running jobs can take a source beyond its limit, and a mirror may add a full set of histories before it finishes the
 * previous one. Further histories are skipped, because a refusal would stop the progress that makes room.
 */
export const hasRoomForCopies = ({ tried }: Dispatcher["state"]): boolean =>
  tried.bytes < 3 * queueLimits.triedBytesPerPartition;

/**
 * Priority and key come from the copy's own records. A job without a record gets no history, which would stop its
 * group.
 */
export async function importPostponements(
  { partition, state, group: { info }, counter }: Dispatcher,
  postponed: Postponements,
): Promise<void> {
  const { writer, batches } = partition;
  const jobs: FollowAttemptsStep["jobs"][number][] = [];
  for (const job of postponed.jobs.toSorted((a, b) => a.offset - b.offset)) {
    const present = state.tried.get(job.offset);
    if (present === undefined && !hasRoomForCopies(state)) continue;
    if (!state.isWaiting(job.offset) || isSameHistory(present, job)) continue;
    const batch = await batches.load(job.offset);
    if (batch === undefined) continue;
    const at = batch.positionOf(job.offset);
    const options = batch.job(at);
    if (options?.isDuplicate !== true)
      jobs.push({
        ...job,
        priority: finePriorityOf(options, partition.services.view),
        key: state.isOrdered ? (options?.key ?? batch.key(at)) : 0,
      });
  }
  if (jobs.length > 0) await writer.write({ kind: "follow-attempts", group: info.id, jobs });
  for (const { offset } of jobs) counter.recount(offset);
  const pauses = [...groupBy(hasTenantLimits(info.settings) ? postponed.pauses : [], ([, untilMs]) => untilMs)];
  await Promise.all(
    pauses.map(([untilMs, all]) =>
      writer.write({ kind: "pause-tenants", group: info.id, tenants: all.map(([tenant]) => tenant), untilMs }),
    ),
  );
}
