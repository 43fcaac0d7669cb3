/**
 * Decides when a dispatcher needs no ticks. Only served queues and companion topics rest, because they come in
 * thousands. `waitlists` is undefined while the dispatcher has not looked for jobs.
 */
import { isAbandonable } from "../../../../base/queues/abandonment-rules.ts";
import { hasTenantLimits, isLimited, type QueueSettings } from "../../../../base/queues/queue-settings.ts";
import { isCompanionGroup } from "../../../../base/topics/companion-topic.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { ConsumerRules } from "../queue-policy.ts";
import type { GroupState } from "../state/group-state.ts";
import { UNDELAYED_MARKS_MAX } from "../state/note-jobs.ts";
import type { DispatcherGroup } from "./dispatcher-group.ts";
import type { JobWaitlists } from "./job-waitlists.ts";

interface Resting {
  readonly partition: LedQueuePartition;
  readonly group: DispatcherGroup & { readonly isUnattended: boolean };
  readonly state: GroupState;
  readonly consumers: ConsumerRules | undefined;
}

/** Ticks advance a filter, and delete old results and idle tenants, even if no job waits. */
export const needsTicks = (settings: QueueSettings): boolean =>
  settings.filter !== undefined || settings.keepFinishedMs !== undefined || hasTenantLimits(settings);

/** See `Dispatcher.mayRest`. */
export function mayRest(dispatcher: Resting, waitlists: JobWaitlists | undefined): boolean {
  if (isDormant(dispatcher, waitlists)) return true;
  const { group, state, partition, consumers } = dispatcher;
  const { settings } = group.info;
  if (consumers === undefined && !isCompanionGroup(group.info)) return false;
  if (state.tried.dying > 0 || state.unusedSinceMs !== 0 || needsTicks(settings)) return false;
  const hasTimes = isAbandonable(settings) || (waitlists?.nextDueMs ?? 0) < Number.POSITIVE_INFINITY;
  return !hasTimes || state.nextUnfinished(0) >= partition.replica.highWatermark;
}

/**
 * See `Dispatcher.isDormant`. A served queue without workers is dormant, unless a TTL, a limit or a dead letter needs
 * its messages. A new leader then reads nothing until a worker comes.
 */
export function isDormant(
  { group, state, partition, consumers }: Resting,
  waitlists: JobWaitlists | undefined,
): boolean {
  if (!group.isUnattended || consumers?.isIdle !== true || partition.state.marks.offsets.size > 0) return false;
  // In a long log, an expiry may lack its mark. Only a search finds it.
  if (waitlists === undefined && partition.replica.highWatermark > UNDELAYED_MARKS_MAX) return false;
  if (!state.isUnworked || state.tried.dying > 0 || state.unusedSinceMs !== 0) return false;
  const { settings } = group.info;
  return !needsTicks(settings) && !isLimited(settings) && !isAbandonable(settings);
}
