import type { AppliedChange, AppliedGroupOffsets } from "./applied-group-offsets.ts";
import { ONE_OWNER } from "./group-assignments.ts";
import type { Problem } from "./violation.ts";

/** The consume options of a group that the rules depend on. */
export interface ConsumeRules {
  readonly group: string;
  readonly commit: "after" | "before" | "manual";
  readonly from: "earliest" | "latest";
}

/** The time in which a member owns a partition without interruption. */
export interface Tenure {
  readonly memberId: string;
  readonly generation: number;
  /** Whether the member knows that it lost the partition. It may then get it again in the same generation. */
  readonly isLost: () => boolean;
}

/** The records that a member has handled during a tenure. */
interface HandledRange {
  readonly tenure: Tenure;
  readonly first: number;
  last: number;
  /** The number of calls for the last record. */
  attempt: number;
}

/**
 * The records of a partition that the members of a group have handled, compared with the committed offsets of the
 * group.
 */
export class HandledRecords {
  readonly #rules: ConsumeRules;
  readonly #offsets: AppliedGroupOffsets;
  /** Returns the offset below which records may be deleted. */
  readonly #trimmedBefore: () => number;
  readonly #ranges: HandledRange[] = [];
  /** By generation. */
  readonly #owners = new Map<number, string>();
  /** By offset, the highest generation in which a handler started, and in which one succeeded. */
  readonly #started = new Map<number, number>();
  readonly #processed = new Map<number, number>();

  constructor(rules: ConsumeRules, offsets: AppliedGroupOffsets, trimmedBefore: () => number) {
    this.#rules = rules;
    this.#offsets = offsets;
    this.#trimmedBefore = trimmedBefore;
  }

  /** A handler is called for a record. Returns the violated rule, if any. */
  started(tenure: Tenure, offset: number, attempt: number): Problem | undefined {
    const { memberId, generation } = tenure;
    const owner = this.#owners.getOrInsert(generation, memberId);
    if (owner !== memberId)
      return {
        invariant: ONE_OWNER,
        expected: `only ${owner} in generation ${generation}`,
        actual: `${memberId} handles offset ${offset}`,
      };
    const range = this.#ranges.findLast((each) => each.tenure === tenure);
    const problem =
      range === undefined ? this.#firstRecordProblem(tenure, offset) : this.#nextRecordProblem(range, offset, attempt);
    if (problem !== undefined) return problem;
    const deliveryProblem =
      attempt === 1 ? (this.#duplicateProblem(tenure, offset) ?? this.#uncommittedProblem(tenure, offset)) : undefined;
    if (deliveryProblem !== undefined) return deliveryProblem;
    this.#started.set(offset, Math.max(generation, this.#started.get(offset) ?? 0));
    if (range === undefined) this.#ranges.push({ tenure, first: offset, last: offset, attempt });
    else {
      range.last = offset;
      range.attempt = attempt;
    }
    return undefined;
  }

  /** The handler has succeeded, or the record was skipped after its last attempt. */
  processed({ generation }: Tenure, offset: number): void {
    this.#processed.set(offset, Math.max(generation, this.#processed.get(offset) ?? 0));
  }

  /**
   * A commit was applied. All records below the offset must have been processed, unless the group commits before it
   * processes.
   */
  committed({ change, before, after }: AppliedChange): Problem | undefined {
    const { group, commit, from } = this.#rules;
    const { offset } = after ?? {};
    if (change.kind !== "commit" || offset === undefined || commit === "before") return undefined;
    // A generation without a committed offset starts at the end of the log, and so does one whose offset was trimmed.
    const start = this.#offsets.rangeOf(group, change.generation)?.from;
    if (from === "latest" && (start === undefined || start < this.#trimmedBefore())) return undefined;
    const reset = this.#offsets.resetGeneration(group);
    for (let at = Math.max(before?.offset ?? 0, this.#trimmedBefore()); at < offset; at++) {
      if ((this.#processed.get(at) ?? 0) > reset) continue;
      const state = this.#started.has(at) ? "its handler has not succeeded" : "it was never handled";
      return {
        invariant: "only processed records are committed",
        expected: `all records below ${offset} processed after generation ${reset}`,
        actual: `generation ${change.generation} commits ${offset}; offset ${at} is not processed: ${state}`,
      };
    }
    return undefined;
  }

  /**
   * A tenure starts between the offset that was committed when its generation claimed the partition and the highest one
   * of the generation.
   */
  #firstRecordProblem({ memberId, generation }: Tenure, offset: number): Problem | undefined {
    const { group, from } = this.#rules;
    const range = this.#offsets.rangeOf(group, generation);
    if (range === undefined)
      return {
        invariant: "a member handles records only after its claim is committed",
        expected: `a claim of generation ${generation}`,
        actual: `${memberId} handles offset ${offset}`,
      };
    const trimmed = this.#trimmedBefore();
    if (from === "latest" && (range.from === undefined || range.from < trimmed)) return undefined;
    const [lowest, highest] = [range.from ?? 0, Math.max(range.to ?? 0, trimmed)];
    if (offset >= lowest && offset <= highest) return undefined;
    return {
      invariant: "a new owner continues at the committed offset",
      expected: `an offset from ${lowest}, committed at the start of generation ${generation}, to ${highest}`,
      actual: `${memberId} starts at ${offset}`,
    };
  }

  #nextRecordProblem(
    { last, attempt: former, tenure }: HandledRange,
    offset: number,
    attempt: number,
  ): Problem | undefined {
    const isRetry = offset === last && attempt === former + 1;
    const trimmed = this.#trimmedBefore();
    // A member whose position was trimmed continues after the trim or, if the group starts at the latest offset, at the
    // end of the log.
    const maySkip = offset > last && (offset <= trimmed || (this.#rules.from === "latest" && last + 1 < trimmed));
    const isNext = attempt === 1 && (offset === last + 1 || maySkip);
    if (isRetry || isNext) return undefined;
    return {
      invariant: "a member handles the records of a partition in order, each once",
      expected: `offset ${last + 1} after attempt ${former} at ${last}`,
      actual: `${tenure.memberId} handles offset ${offset}, attempt ${attempt}`,
    };
  }

  /** With `commit: "before"`, a record is handled only after its commit. */
  #uncommittedProblem({ memberId, generation }: Tenure, offset: number): Problem | undefined {
    const { group, commit } = this.#rules;
    const to = this.#offsets.rangeOf(group, generation)?.to ?? 0;
    if (commit !== "before" || to > offset) return undefined;
    return {
      invariant: "with commits before processing, only committed records are handled",
      expected: `offset ${offset} committed in generation ${generation}`,
      actual: `${memberId} handles it while the committed offset is ${to}`,
    };
  }

  /** Duplicates that the consume options rule out. */
  #duplicateProblem(tenure: Tenure, offset: number): Problem | undefined {
    const { group, commit } = this.#rules;
    const { memberId, generation } = tenure;
    const former = this.#ranges.find(
      (each) =>
        each.tenure !== tenure &&
        each.tenure.generation === generation &&
        each.first <= offset &&
        offset < each.last &&
        !each.tenure.isLost(),
    );
    const actual = `${memberId} handles offset ${offset} again`;
    // With manual commits, a member may release a partition without committing all processed records.
    if (former !== undefined && commit !== "manual")
      return {
        invariant: "a member that keeps a partition handles each record once",
        expected: `one call in generation ${generation}`,
        actual,
      };
    const reset = this.#offsets.resetGeneration(group);
    const isHandledTwice = commit === "before" && generation > reset && (this.#started.get(offset) ?? 0) > reset;
    if (isHandledTwice)
      return {
        invariant: "with commits before processing, a record is handled at most once",
        expected: `one call after generation ${reset}`,
        actual,
      };
    return undefined;
  }
}
