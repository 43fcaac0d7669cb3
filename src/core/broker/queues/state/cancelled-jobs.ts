import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import { queueLimits } from "../../../../base/limits.ts";
import { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import type { GroupState } from "./group-state.ts";
import type { GroupSteps, StepResult } from "./group-steps.ts";
import type { GroupStep } from "./queue-steps.ts";

export interface SavedCancelledJobs {
  readonly changes: number;
  readonly groups: readonly (readonly [name: string, id: number, offsets: string])[];
}

/** Beyond this number in a group, each cancellation makes it forget the oldest range. */
const CANCELLED_MAX = queueLimits.marksPerPartition;
/** In place of the id of a group that only the former cluster had. */
const INHERITED = 0;

/** The cancelled and drained jobs of a tiered partition. They travel through the store by the name of their group. */
export class CancelledJobs {
  /** Rises with each change that needs a new manifest. */
  changes = 0;
  readonly byName = new LazyMap<string, { readonly id: number; readonly offsets: OffsetSet }>();

  constructor(saved?: SavedCancelledJobs) {
    this.changes = saved?.changes ?? 0;
    for (const [name, id, offsets] of saved?.groups ?? [])
      this.byName.set(name, { id, offsets: offsetsOfText(offsets) });
  }

  /**
   * Applies a step, and notes the jobs that it finishes, or cancels while they run. A kept `cancel` step has one
   * offset.
   */
  record(
    step: Extract<GroupStep, { kind: "cancel" | "drain" }>,
    group: GroupState,
    nextOffset: number,
    steps: GroupSteps,
  ): StepResult {
    const { group: id, keptAs: name = "" } = step;
    const from = step.kind === "cancel" ? (step.offsets[0] ?? nextOffset) : 0;
    const to = step.kind === "cancel" ? Math.min(from + 1, nextOffset) : nextOffset;
    const before = unfinishedRanges(group, from, to);
    const result = steps.apply(step);
    if (before.length === 0) return result;
    const known = this.byName.get(name);
    const offsets = known?.id === id ? known.offsets : new OffsetSet();
    if (offsets.size >= CANCELLED_MAX) offsets.delete(offsets.next(0), offsets.nextGap(offsets.next(0)));
    for (const range of before) offsets.add(...range);
    for (let left = group.nextUnfinished(from); left < to; left = group.nextUnfinished(left + 1))
      if (!group.tried.get(left)?.isCancelled) offsets.delete(left);
    this.byName.set(name, { id, offsets });
    this.changes += 1;
    return result;
  }

  inherit(name: string, offsets: OffsetSet): void {
    this.byName.set(name, { id: INHERITED, offsets });
    this.changes += 1;
  }

  isInherited(name: string): boolean {
    return this.byName.get(name)?.id === INHERITED;
  }

  /** Finishes the inherited jobs in the first group of their name. */
  begin(name: string, id: number, group: GroupState): void {
    const offsets = this.byName.get(name)?.offsets;
    if (offsets === undefined || !this.isInherited(name)) return;
    for (let from = offsets.next(0); Number.isFinite(from); from = offsets.next(offsets.nextGap(from)))
      group.finish(from, offsets.nextGap(from), "cancelled");
    this.byName.set(name, { id, offsets });
  }

  end(id: number): void {
    for (const [name, known] of this.byName) if (known.id === id && this.byName.delete(name)) this.changes += 1;
  }

  trim(logStartOffset: number): void {
    for (const [name, { offsets }] of this.byName) {
      if (offsets.next(0) < logStartOffset) offsets.delete(offsets.next(0), logStartOffset);
      if (offsets.size === 0) this.byName.delete(name);
    }
  }

  save(): SavedCancelledJobs | undefined {
    const { changes } = this;
    return changes === 0
      ? undefined
      : { changes, groups: [...this.byName].map(([name, { id, offsets }]) => [name, id, textOfOffsets(offsets)]) };
  }
}

function unfinishedRanges(group: GroupState, from: number, to: number): [from: number, to: number][] {
  const ranges: [number, number][] = [];
  for (let first = group.nextUnfinished(from); first < to;) {
    const end = Math.min(group.nextFinished(first), to);
    ranges.push([first, end]);
    first = group.nextUnfinished(end);
  }
  return ranges;
}

export function textOfOffsets(offsets: OffsetSet): string {
  const writer = new ByteWriter();
  offsets.write(writer);
  return writer.written.toString("base64");
}

export function offsetsOfText(text: string): OffsetSet {
  const offsets = new OffsetSet();
  offsets.read(new ByteReader(Buffer.from(text, "base64")));
  return offsets;
}
