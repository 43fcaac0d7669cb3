/** Hands a schedule over to the partition that has its key after a growth. */
import { QuireError } from "../../../../base/errors.ts";
import type { ScheduleHolder } from "../../../../base/queues/schedule-rules.ts";
import type { ScheduleInfo } from "../../../cluster/queue-info.ts";
import { relativeAt } from "../order/relative-at.ts";
import type { LedQueuePartition } from "./led-partition.ts";

export interface LastOccurrenceRequest {
  readonly schedule: number;
  /** A `QueuesView.version` in which the schedule has left the partition. Absent if this leader has asked before. */
  readonly version?: number | undefined;
}

export interface LastOccurrence {
  /** The occurrences through this time are appended or skipped. */
  readonly throughMs: number;
  readonly unfinished?: UnfinishedJob | undefined;
  /** The time since which the last job has held back an occurrence. */
  readonly heldSinceMs?: number | undefined;
}

export type UnfinishedJob = Omit<ScheduleHolder, "sinceMs">;

/**
 * Returns the last job of a schedule with `overlap`, unless every group has finished it. Without groups, the job is
 * unfinished while its record exists, because the first group may begin with it.
 */
export function unfinishedJobOf(led: LedQueuePartition, schedule: number): UnfinishedJob | undefined {
  const { state, replica, services, topic, partition } = led;
  const offset = state.scheduledJobs.get(schedule)?.offset;
  if (offset === undefined || !state.isAwaited(offset)) return undefined;
  if (offset < replica.logStartOffset && state.nextNeeded(offset) !== offset) return undefined;
  const groups = services.queues().groupsOf(topic);
  return { partition, offset, group: groups.find(({ id }) => state.groups.get(id)?.isUnfinished(offset))?.name ?? "" };
}

/** Combines the answers of all former partitions, because a schedule may have moved on before its next occurrence. */
export async function askLastOccurrence(
  led: LedQueuePartition,
  { id, formerPartitions = [] }: ScheduleInfo,
  isFirst: boolean,
): Promise<LastOccurrence> {
  const { queues, queueCluster } = led.services;
  const request = { kind: "last-occurrence", schedule: id, version: isFirst ? queues().version : undefined } as const;
  const answers = await Promise.all(
    formerPartitions.map((partition) => queueCluster().askRelative({ ...request, ...relativeAt(led, partition) })),
  );
  const throughMs = Math.max(0, ...answers.map((answer) => answer.throughMs));
  return {
    throughMs,
    unfinished: answers.findLast(({ unfinished }) => unfinished !== undefined)?.unfinished,
    heldSinceMs: answers.findLast((answer) => answer.throughMs === throughMs)?.heldSinceMs,
  };
}

/** Answers when this partition will never append another occurrence. @throws QuireError NOT_READY */
export async function answerLastOccurrence(
  led: LedQueuePartition & { runsSchedule(id: number): boolean },
  { schedule, version }: LastOccurrenceRequest,
): Promise<LastOccurrence> {
  const { state, services, writer } = led;
  if (services.queues().version < (version ?? 0) || led.runsSchedule(schedule)) throw notYet(led);
  // The step follows all proposed occurrences, and keeps a later leader with older metadata from adding more.
  if (version !== undefined) await writer.write({ kind: "end-schedule", schedule: 0, version });
  else await led.replica.readIndex();
  // The last occurrence of a deleted schedule is forgotten.
  if (services.queues().version < state.schedulesVersion || services.queues().isDeleted(schedule)) throw notYet(led);
  return {
    throughMs: state.occurrences.get(schedule) ?? 0,
    unfinished: unfinishedJobOf(led, schedule),
    heldSinceMs: state.scheduledJobs.get(schedule)?.heldSinceMs,
  };
}

const notYet = ({ topic, partition }: LedQueuePartition): QuireError =>
  new QuireError("NOT_READY", `${topic}/${partition} cannot hand over the schedule yet; try again in a moment`, {
    details: { topic, partition },
    retryAfterMs: 20,
  });
