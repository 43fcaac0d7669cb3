/**
 * The jobs that must not run after an attachment. Jobs that are done do run again, because their output may be among
 * the lost records.
 */
import { KIB } from "../../../../base/limits.ts";
import type { OffsetSet } from "../../formats/offset-set.ts";
import { offsetsOfText, textOfOffsets } from "../../queues/state/cancelled-jobs.ts";
import type { QueueState } from "../../queues/state/queue-state.ts";

export interface WithdrawnJobs {
  /** The end of the partition at the capture. */
  readonly endOffset: number;
  readonly replaced: string;
  readonly cancelled: readonly (readonly [group: string, offsets: string])[];
  /** Jobs before this offset may be left out for lack of room. */
  readonly knownFrom: number;
}

/**
 * For the replaced jobs, and again for the cancelled ones of all groups: about 50,000 ranges. Every manifest repeats
 * them.
 */
const TEXT_BYTES_MAX = 256 * KIB;

export function captureWithdrawn(state: QueueState | undefined, endOffset: number): WithdrawnJobs | undefined {
  if (state === undefined || state.idEffects.replaced.size + state.cancelled.byName.size === 0) return undefined;
  let knownFrom = 0;
  const newest = (offsets: OffsetSet, bytesMax: number): string => {
    let text = textOfOffsets(offsets);
    while (text.length > bytesMax) {
      const rest = offsetsOfText(text);
      const from = Math.ceil((rest.next(0) + endOffset) / 2);
      rest.delete(rest.next(0), from);
      [text, knownFrom] = [textOfOffsets(rest), Math.max(knownFrom, from)];
    }
    return text;
  };
  const { byName } = state.cancelled;
  const cancelled = [...byName].map(
    ([group, { offsets }]) => [group, newest(offsets, Math.max(KIB, TEXT_BYTES_MAX / byName.size))] as const,
  );
  const replaced = newest(state.idEffects.replaced, TEXT_BYTES_MAX);
  return { endOffset, replaced, cancelled, knownFrom };
}

/** @param endOffset the end of the attached records. Later offsets belong to new jobs */
export function restoreWithdrawn(state: QueueState, jobs: WithdrawnJobs, endOffset: number): void {
  const isComplete = jobs.endOffset <= endOffset;
  for (const [group, text] of jobs.cancelled) {
    const offsets = offsetsOfText(text);
    if (!isComplete) offsets.delete(endOffset, jobs.endOffset);
    state.cancelled.inherit(group, offsets);
  }
  // A job must still run if its replacement may be lost.
  if (!isComplete) return;
  const replaced = offsetsOfText(jobs.replaced);
  for (let from = replaced.next(0); Number.isFinite(from); from = replaced.next(replaced.nextGap(from)))
    state.idEffects.replaced.add(from, replaced.nextGap(from));
}
