/**
 * The effect of an `abandon` step. The leader calls `abandonedRanges` too, so that it writes no step without an effect.
 */
import type { GroupState } from "./group-state.ts";
import type { Marks } from "./marks.ts";
import type { AbandonStep } from "./queue-steps.ts";

/**
 * Returns the ranges with jobs or dead letters that the step discards. Jobs that are not due stay, and so do dead
 * letters that are not written yet.
 */
export function abandonedRanges(
  group: GroupState,
  marks: Marks,
  { from, to, dueByMs }: AbandonStep,
): [from: number, to: number][] {
  if (group.unusedSinceMs === 0 || !group.isUnworked) return [];
  const kept: number[] = [];
  marks.forEach(from, to, ({ offset, isDelayed, timeMs }) => {
    if (isDelayed && timeMs > dueByMs) kept.push(offset);
  });
  for (const [offset, { dueMs, deadReason }] of group.tried.all) {
    if (offset >= from && offset < to && (dueMs > dueByMs || deadReason !== undefined)) kept.push(offset);
  }
  const ranges: [number, number][] = [];
  let start = from;
  for (const end of [...kept.sort((a, b) => a - b), to]) {
    if (Math.min(group.nextUnfinished(start), group.dead.offsets.next(start)) < end) ranges.push([start, end]);
    start = end + 1;
  }
  return ranges;
}

/** Returns the number of discarded jobs and dead letters. */
export function discardAbandoned(group: GroupState, marks: Marks, step: AbandonStep): number {
  const remaining = (): number => group.countUnfinished(step.from, step.to) + group.dead.offsets.size;
  const before = remaining();
  for (const [from, to] of abandonedRanges(group, marks, step)) {
    for (let offset = group.dead.offsets.next(from); offset < to; offset = group.dead.offsets.next(offset))
      group.dead.remove(offset);
    group.finish(from, to, "discarded");
  }
  for (const offset of group.tried.all.keys()) if (!group.isUnfinished(offset)) group.tried.delete(offset);
  return before - remaining();
}
