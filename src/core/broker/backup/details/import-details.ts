import { QuireError } from "../../../../base/errors.ts";
import { queueLimits } from "../../../../base/limits.ts";
import { finePriorityOf } from "../../../../base/queues/fine-priority.ts";
import { renamedLink } from "../../../../base/queues/flow-link.ts";
import { hasTenantLimits } from "../../../../base/queues/queue-settings.ts";
import { CopyState } from "../../copies/state/copy-state.ts";
import { findState } from "../../partition/partition-state.ts";
import type { Dispatcher } from "../../queues/dispatch/dispatcher.ts";
import { encodeFlowJobs } from "../../queues/flows/flow-copy.ts";
import type { LedQueuePartition } from "../../queues/leader/led-partition.ts";
import { timeUnknown } from "../../queues/queue-services.ts";
import { rescheduleJob } from "../../queues/reschedule-job.ts";
import { FinishedPage } from "../../queues/results/finished-page.ts";
import type { FollowAttemptsStep } from "../../queues/state/queue-steps.ts";
import { isMoved } from "../../queues/state/tried-jobs.ts";
import type { DetailsWrite } from "../backup-port.ts";
import { checkDetailsSize, type DetailsPage, type GroupDetails } from "./details-page.ts";
import { isSameHistory, type Postponements } from "./postponements.ts";

/** Each may need a batch in memory. */
const MOVES_AT_ONCE = 32;

/**
 * Imports the details of jobs into a copy. Can be repeated. Groups whose workers hold jobs are left as they are. A
 * moved job is imported like an operator's request, which takes priority, key and tenant from the copy's own record.
 *
 * @throws QuireError NOT_A_COPY, NOT_READY, INVALID_FIELD
 */
export async function importDetails(
  partition: LedQueuePartition,
  dispatchers: readonly Dispatcher[],
  { page, renames }: DetailsWrite,
): Promise<void> {
  checkCopied(partition, page);
  const unworked = dispatchers.filter(({ state }) => state.isUnworked);
  if (page.flows.length > 0) {
    const rows = encodeFlowJobs(
      page.flows.map((job) => ({ ...job, link: renamedLink(job.link, (topic) => renames.get(topic) ?? topic) })),
    );
    checkDetailsSize(rows);
    const nowMs = partition.services.nowMs();
    if (nowMs === 0) throw timeUnknown();
    const named = new Set(page.flows.map(({ link }) => link.group));
    const groups = unworked
      .map(({ group: { info } }) => [info.name, info.id] as const)
      .filter(([name]) => named.has(name));
    await partition.writer.write({ kind: "import-flows", nowMs, groups, rows: rows.toString("base64") });
  }
  for (const details of page.groups) {
    const dispatcher = unworked.find(({ group }) => group.info.name === details.group);
    if (dispatcher === undefined) continue;
    await importGroup(dispatcher, details);
    if (details.postponed !== undefined) await importPostponements(dispatcher, details.postponed);
  }
}

/** Refuses offsets that were not copied. Any other offset belongs to a job of this cluster, now or later. */
function checkCopied({ topic, partition, replica }: LedQueuePartition, { flows, groups }: DetailsPage): void {
  const copiedEndOffset = findState(replica, CopyState)?.copiedEnd ?? 0;
  const ofGroups = groups.flatMap(({ finished, moved }) => [
    new FinishedPage(finished).offsetMax,
    ...moved.map(([offset]) => offset),
  ]);
  const postponed = groups.flatMap((group) => group.postponed?.jobs ?? []);
  const beyond = [...[...flows, ...postponed].map(({ offset }) => offset), ...ofGroups].find(
    (offset) => offset >= copiedEndOffset,
  );
  if (beyond === undefined) return;
  const message =
    `${topic}/${partition} is a copy only up to offset ${copiedEndOffset}, and the details name offset ${beyond}; ` +
    "copy the records first";
  throw new QuireError("NOT_A_COPY", message, { details: { topic, partition, copiedEndOffset } });
}

async function importGroup(dispatcher: Dispatcher, { finished, moved }: GroupDetails): Promise<void> {
  const { partition, state, results } = dispatcher;
  const group = dispatcher.group.info.id;
  // A setting that has just changed must precede the jobs in the log.
  results.update();
  if (finished.length > 0 && results.isKeeping)
    await partition.writer.write({ kind: "import-finished", group, rows: finished.toString("base64") });
  const changed = moved.filter(([offset, dueMs]) => {
    const history = state.tried.get(offset);
    return history === undefined || (isMoved(history) && history.dueMs !== dueMs);
  });
  changed.sort(([a], [b]) => a - b);
  const request = {
    kind: "reschedule",
    topic: partition.topic,
    group,
    partition: partition.partition,
    delayMs: 0,
  } as const;
  while (changed.length > 0 && hasRoomForCopies(state)) {
    await Promise.all(
      changed
        .splice(0, MOVES_AT_ONCE)
        .map(([offset, deliverAtMs]) =>
          rescheduleJob(dispatcher, { ...request, offset, deliverAtMs }, { isImported: true }),
        ),
    );
  }
}

/**
 * Running jobs can take a source beyond its limit, and a mirror may add a full set of histories before it finishes the
 * previous one. Further histories are skipped, because a refusal would stop the progress that makes room.
 */
const hasRoomForCopies = ({ tried }: Dispatcher["state"]): boolean =>
  tried.bytes < 3 * queueLimits.triedBytesPerPartition;

/**
 * Gives the postponed jobs of a copy their history. Priority and key come from the copy's own records. A job without a
 * record gets no history, which would stop its group.
 */
async function importPostponements(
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
        priority: finePriorityOf(options),
        key: state.isOrdered ? (options?.key ?? batch.key(at)) : 0,
      });
  }
  if (jobs.length > 0) await writer.write({ kind: "follow-attempts", group: info.id, jobs });
  for (const { offset } of jobs) counter.recount(offset);
  const pauses = [...Map.groupBy(hasTenantLimits(info.settings) ? postponed.pauses : [], ([, untilMs]) => untilMs)];
  await Promise.all(
    pauses.map(([untilMs, all]) =>
      writer.write({ kind: "pause-tenants", group: info.id, tenants: all.map(([tenant]) => tenant), untilMs }),
    ),
  );
}
