import type { AbortedOffsets } from "../../transactions/participant/aborted-offsets.ts";
import type { GroupState } from "./group-state.ts";

/** Removes the aborted records and the gaps of a copy from a new group. */
export function omitAborted(
  group: GroupState,
  known: AbortedOffsets | undefined,
  { logStartOffset, nextOffset }: { readonly logStartOffset: number; readonly nextOffset: number },
): void {
  const { offsets: aborted, wideGaps } = known ?? {};
  // Wide gaps come first, because `omit` stores the unfinished offsets before a range, which must not include one.
  for (const gap of wideGaps?.all ?? []) group.omit(gap.from, gap.to);
  for (
    let start = aborted?.next(logStartOffset) ?? nextOffset;
    aborted !== undefined && start < nextOffset;
    start = aborted.next(aborted.nextGap(start))
  ) {
    group.omit(start, aborted.nextGap(start));
  }
}
