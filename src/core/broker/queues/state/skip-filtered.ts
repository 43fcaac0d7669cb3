import { forEachRange } from "./for-each-run.ts";
import type { GroupState } from "./group-state.ts";
import type { FilterStep } from "./queue-steps.ts";

/** The effect of a `filter` step. A job that a worker has got stays, because it has matched the filter of its time. */
export function skipFiltered(group: GroupState, { version, before, offsets }: FilterStep, nextOffset: number): void {
  if (version < group.filterVersion) return;
  group.filteredTo = Math.max(version > group.filterVersion ? 0 : group.filteredTo, Math.min(before, nextOffset));
  group.filterVersion = version;
  forEachRange(offsets, (from, end) => {
    const to = Math.min(end, nextOffset);
    if (from < to && group.leased.count(from, to) === 0 && !group.tried.hasAny(from, to))
      group.finish(from, to, "skipped");
    else
      for (let offset = from; offset < to; offset++)
        if (group.isUntouched(offset)) group.finish(offset, offset + 1, "skipped");
  });
}
