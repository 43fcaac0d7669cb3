import type { GroupOffset } from "../../../src/core/broker/group-offsets/group-offset-table.ts";
import type {
  GroupOffsetChange,
  GroupOffsetsEntry,
} from "../../../src/core/broker/group-offsets/group-offsets-entry.ts";
import type { Problem } from "./violation.ts";

/** The state of a consumer group in a partition. Without an offset, it has committed none. */
export interface GroupState {
  readonly offset: number | undefined;
  readonly generation: number;
  readonly committedMs: number;
}

/** The effect of one change of a `groupOffsets` entry. */
export interface AppliedChange {
  readonly change: GroupOffsetChange;
  readonly before: GroupState | undefined;
  readonly after: GroupState | undefined;
}

interface Step {
  readonly index: number;
  readonly after: GroupState | undefined;
}

/** The committed offsets of a generation: when it started, and the highest. */
interface Range {
  readonly from: number | undefined;
  readonly to: number | undefined;
}

interface Group {
  readonly steps: Step[];
  readonly generations: Map<number, Range>;
  readonly resetTo: Set<number>;
  /**
   * The generation of the newest reset, or the last one of a deleted group with this name. The offset may have gone
   * back there.
   */
  resetGeneration: number;
}

type Table = Pick<ReadonlyMap<string, GroupOffset>, "get"> & { readonly size: number };

/**
 * The committed offsets of all consumer groups in a partition at each log index, according to the applied entries. It
 * implements the rules of `src/core/broker/group-offsets/group-offset-table.ts` a second time, to compare all replicas
 * with it, also after failovers, snapshots and restarts.
 */
export class AppliedGroupOffsets {
  readonly #groups = new Map<string, Group>();
  #index = 0;
  /** The offset after the last record, at the newest entry that a replica has applied. */
  nextOffset = 0;

  /**
   * A replica applies an entry. `nextOffset` is that of the partition after it. Returns the effects of a `groupOffsets`
   * entry, but only to the first replica that applies it.
   */
  applied(index: number, nextOffset: number, entry?: GroupOffsetsEntry): readonly AppliedChange[] {
    if (index <= this.#index) return [];
    this.#index = index;
    this.nextOffset = nextOffset;
    if (entry === undefined) return [];
    return entry.changes.map((change) => this.#apply(index, change, entry.nowMs));
  }

  newest(group: string): GroupState | undefined {
    return this.#groups.get(group)?.steps.at(-1)?.after;
  }

  /** Returns the committed offsets of a generation; undefined if it has neither claimed the partition nor committed. */
  rangeOf(group: string, generation: number): Range | undefined {
    return this.#groups.get(group)?.generations.get(generation);
  }

  /** Records that were processed in this generation or an older one may be processed again. 0 before any reset. */
  resetGeneration(group: string): number {
    return this.#groups.get(group)?.resetGeneration ?? 0;
  }

  wasReset(group: string, offset: number): boolean {
    return this.#groups.get(group)?.resetTo.has(offset) ?? false;
  }

  /** Returns the problem with a commit that a client got an acknowledgement for, if any. */
  acknowledgedCommitProblem(group: string, generation: number, offset: number): Problem | undefined {
    const to = this.rangeOf(group, generation)?.to;
    if (to !== undefined && to >= offset) return undefined;
    return {
      invariant: "an acknowledged commit is committed",
      expected: `offset ${offset}, committed by group ${group} in generation ${generation}`,
      actual:
        to === undefined
          ? "no replica has applied a commit of this generation"
          : `the highest applied offset of this generation is ${to}`,
    };
  }

  /**
   * Returns the problem with a group's state on a replica, if any. `before` is its state before the entry `index` with
   * these changes.
   */
  groupProblem(
    index: number,
    group: string,
    known: GroupOffset | undefined,
    before?: GroupOffset,
    changes: readonly GroupOffsetChange[] = [],
  ): Problem | undefined {
    return transitionProblem(group, before, known, changes) ?? this.#difference(index, group, known);
  }

  /** Returns the problem with a replica's table after the entry `index`, if any. */
  tableProblem(index: number, table: Table): Problem | undefined {
    let size = 0;
    for (const name of this.#groups.keys()) {
      const problem = this.#difference(index, name, table.get(name));
      if (problem !== undefined) return problem;
      if (this.#at(name, index) !== undefined) size += 1;
    }
    return table.size === size
      ? undefined
      : { invariant: SAME_OFFSETS, expected: `${size} groups`, actual: `${table.size} groups` };
  }

  #difference(index: number, group: string, known: GroupOffset | undefined): Problem | undefined {
    const expected = this.#at(group, index);
    if (
      expected?.generation === known?.generation &&
      expected?.offset === known?.offset &&
      expected?.committedMs === known?.committedMs
    )
      return undefined;
    return { invariant: SAME_OFFSETS, expected: `group ${group} ${show(expected)}`, actual: show(known) };
  }

  #at(group: string, index: number): GroupState | undefined {
    return this.#groups.get(group)?.steps.findLast((step) => step.index <= index)?.after;
  }

  #apply(index: number, change: GroupOffsetChange, nowMs: number): AppliedChange {
    const group = this.#of(change.group);
    const before = group.steps.at(-1)?.after;
    const after = this.#after(group, before, change, nowMs);
    if (after === before) return { change, before, after };
    group.steps.push({ index, after });
    if (after !== undefined) {
      const range = group.generations.get(after.generation);
      const to = Math.max(range?.to ?? -1, after.offset ?? -1);
      group.generations.set(after.generation, {
        from: range === undefined ? after.offset : range.from,
        to: to < 0 ? undefined : to,
      });
    }
    return { change, before, after };
  }

  #after(
    group: Group,
    before: GroupState | undefined,
    change: GroupOffsetChange,
    nowMs: number,
  ): GroupState | undefined {
    const { generation } = change;
    const isStale = before !== undefined && before.generation > generation;
    if (isStale) return before;
    switch (change.kind) {
      case "forget":
        return undefined;
      case "claim":
        if (before !== undefined && before.generation > change.since) return { ...before, generation };
        group.resetGeneration = Math.max(group.resetGeneration, change.since);
        return { offset: undefined, generation, committedMs: 0 };
      case "reset":
        group.resetTo.add(change.offset);
        group.resetGeneration = generation;
        break;
      default:
        break;
    }
    const offset = Math.min(change.offset, this.nextOffset);
    const moves =
      before?.offset === undefined || (change.kind === "reset" ? offset !== before.offset : offset > before.offset);
    return moves ? { offset, generation, committedMs: nowMs } : { ...before, generation };
  }

  #of(name: string): Group {
    return this.#groups.getOrInsertComputed(name, () => ({
      steps: [],
      generations: new Map(),
      resetTo: new Set(),
      resetGeneration: 0,
    }));
  }
}

const SAME_OFFSETS = "all replicas have the same committed offsets, also after failovers, snapshots and restarts";

/** Checks the two rules for the change of a group's state on a single replica. */
function transitionProblem(
  group: string,
  before: GroupOffset | undefined,
  after: GroupOffset | undefined,
  changes: readonly GroupOffsetChange[],
): Problem | undefined {
  const own = changes.filter((change) => change.group === group);
  if (before === undefined || after === undefined || own.some(({ kind }) => kind === "forget")) return undefined;
  const difference = { expected: `group ${group} ${show(before)}, or later`, actual: show(after) };
  const newest = Math.max(before.generation, ...own.map(({ generation }) => generation));
  if (after.generation < newest) return { invariant: "an older generation cannot commit", ...difference };
  const wentBack = before.offset !== undefined && (after.offset ?? -1) < before.offset;
  if (wentBack && own.every(({ kind }) => kind === "commit"))
    return { invariant: "a committed offset never goes back within a generation", ...difference };
  return undefined;
}

const show = (known: GroupState | GroupOffset | undefined): string =>
  known === undefined
    ? "has no state"
    : `has offset ${known.offset ?? "none"} of generation ${known.generation}, committed at ${known.committedMs}`;
