/** The positions, finished jobs and held dead letters of queue groups in a copy. */

import { QuireError } from "../../../base/errors.ts";
import type { QueuePosition } from "../../../base/records/copied-batch.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import type { QueueGroupInfo } from "../../cluster/queue-info.ts";
import type { Proposal, Replica } from "../../replica/replica-ports.ts";
import { findState } from "../partition/partition-state.ts";
import { QueueState } from "../queues/state/queue-state.ts";
import { DEAD_REASONS, encodeSteps, type QueueStep } from "../queues/state/queue-steps.ts";
import { readableOffset } from "../readable-range.ts";
import type { CopyRead } from "./copies-port.ts";

/** Returns the first unfinished offset of each group that has begun in the partition. */
export function queuePositionsOf(replica: Replica, groups: readonly QueueGroupInfo[]): QueuePosition[] {
  const states = findState(replica, QueueState)?.groups;
  return groups.flatMap(({ id, name }) => {
    const state = states?.get(id);
    return state === undefined
      ? []
      : { group: name, offset: Math.min(state.nextUnfinished(0), readableOffset(replica)) };
  });
}

/** Returns the bounds of the ranges of replaced jobs. If there are too many, the last one covers all further jobs. */
export function replacedJobsOf(replica: Replica, { offset, replacedRangesMax = 0 }: CopyRead): number[] {
  const replaced = replacedRangesMax > 0 ? findState(replica, QueueState)?.idEffects.replaced : undefined;
  if (replaced === undefined) return [];
  const bounds: number[] = [];
  for (let from = replaced.next(offset); Number.isFinite(from); from = replaced.next(replaced.nextGap(from))) {
    if (bounds.length === 2 * replacedRangesMax) return bounds.with(-1, replica.highWatermark);
    bounds.push(from, replaced.nextGap(from));
  }
  return bounds;
}

/**
 * Returns the entry that moves groups forward to their positions, or none if it would change nothing.
 *
 * @throws QuireError NOT_READY if a new group has not begun in the partition yet
 */
export function queuePositionEntries(
  replica: Replica,
  groups: readonly QueueGroupInfo[],
  positions: readonly QueuePosition[],
): Proposal[] {
  const states = findState(replica, QueueState)?.groups;
  const steps = positions.flatMap(
    ({ group: name, offset, finished = [], held = [], retried = [], freed = [] }): QueueStep[] => {
      const id = groups.find((group) => group.name === name)?.id;
      if (id === undefined) return [];
      const state = states?.get(id);
      if (state === undefined)
        throw new QuireError("NOT_READY", `queue group ${name} is just beginning; try again in a moment`, {
          details: { group: name },
          retryAfterMs: 20,
        });
      if (!state.isUnworked) return [];
      const own: QueueStep[] = [];
      const letters = held.map((letter) => ({
        ...letter,
        reason: DEAD_REASONS.find((known) => known === letter.reason),
      }));
      if (held.length + retried.length + freed.length > 0)
        own.push({ kind: "follow-dead", group: id, held: letters, retried, freed });
      if (state.nextUnfinished(0) < offset || finished.length > 0)
        own.push({ kind: "follow", group: id, before: offset, ...(finished.length > 0 && { offsets: finished }) });
      return own;
    },
  );
  return steps.length === 0 ? [] : [{ kind: EntryKind.queueSteps, body: encodeSteps(steps) }];
}
