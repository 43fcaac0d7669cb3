/** Decides for how long the queue groups of a partition can do without a leader. */
import { isAbandonable } from "../../../../base/queues/abandonment-rules.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import { expiresByItself } from "../dispatch/expires-by-itself.ts";
import { needsTicks } from "../dispatch/rest-rules.ts";
import { type Mark, readPage } from "../state/marks.ts";
import { UNDELAYED_MARKS_MAX } from "../state/note-jobs.ts";
import type { LedQueuePartition } from "./led-partition.ts";

/** A partition with more jobs that have options stays open, because its next leader would have to read them all. */
const MARKS_MAX = 1_000;

/** See `LeaderState.idleUntilMs`. The time at which a delayed job is due counts, because the counts change then. */
export function queuesIdleUntilMs(
  partition: LedQueuePartition & { readonly dispatchers: ReadonlyMap<number, Dispatcher> },
): number {
  const { state, services, dispatchers } = partition;
  const hasWork = state.jobIds.size + state.idEffects.owed.size > 0 || state.flows?.isEmpty === false;
  if (hasWork || state.flowEntries.hasBacklog || state.marks.offsets.size > MARKS_MAX) return 0;
  for (const dispatcher of dispatchers.values()) if (isInUse(dispatcher)) return 0;
  // In other groups, a job expires when a worker would get it.
  const expires = [...dispatchers.values()].some(
    ({ consumers, group }) => consumers !== undefined || expiresByItself(partition.replica, group.info.settings),
  );
  const nowMs = services.nowMs();
  let untilMs = Number.POSITIVE_INFINITY;
  const visit = ({ offset, isDelayed, timeMs, expiresMs }: Mark): void => {
    if (!state.isAwaited(offset)) return;
    if (isDelayed && timeMs > nowMs) untilMs = Math.min(untilMs, timeMs);
    if (expiresMs > 0 && expires) untilMs = Math.min(untilMs, expiresMs);
  };
  for (const page of state.marks.pages) readPage(page, page.from, page.to, visit);
  return untilMs;
}

function isInUse({ group, state, consumers, partition }: Dispatcher): boolean {
  const { settings } = group.info;
  if (group.isInUse || consumers?.mayPark === false || needsTicks(settings) || isAbandonable(settings)) return true;
  if (!state.isUnworked || state.tried.dying > 0 || state.unusedSinceMs !== 0) return true;
  // Behind a long backlog, an expiry may lack its mark.
  return partition.replica.highWatermark - state.nextUnfinished(0) > UNDELAYED_MARKS_MAX;
}
