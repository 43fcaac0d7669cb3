import { filterSliced, type Sliced, scan } from "../../../base/scheduler/sliced.ts";
import { sortSliced } from "../../../base/scheduler/sort-sliced.ts";
import { FINE, SubjectHistory } from "./subject-history.ts";
import type { SubjectKind } from "./subjects.ts";

/** A subject that has a history. */
interface Kept {
  readonly history: SubjectHistory;
  /** The step in which the subject got its place. */
  readonly since: number;
  /** The last step that was recorded. */
  recorded: number;
  rank: number;
}

/** The time for which a subject keeps its place at least, so that charts do not come and go with every burst. */
const KEPT_STEPS_MIN = 3_600_000 / FINE.stepMs;
/** The time after which a subject that may be unreported counts as deleted. */
const UNREPORTED_STEPS_MAX = 3_600_000 / FINE.stepMs;
/** A subject takes the place of another one only if its rank is this many times as high. */
const RANK_RATIO = 2;

/** The histories of all subjects of one kind, up to a maximum number. */
export class HistoryTable<State> {
  readonly kind: SubjectKind<State>;
  readonly #kept = new Map<string, Kept>();

  constructor(kind: SubjectKind<State>) {
    this.kind = kind;
  }

  get keys(): readonly string[] {
    return [...this.#kept.keys()];
  }

  get(key: string): SubjectHistory | undefined {
    return this.#kept.get(key)?.history;
  }

  /** Returns the history of a subject. Creates it if there is room. */
  open(key: string, step: number): SubjectHistory | undefined {
    const known = this.#kept.get(key);
    if (known !== undefined || this.#kept.size >= this.kind.max) return known?.history;
    const history = new SubjectHistory(this.kind.quantities.length);
    this.#kept.set(key, { history, since: step, recorded: step, rank: 0 });
    return history;
  }

  /** Records the present values of the subjects. Forgets the subjects that were deleted. */
  *record(step: number, present: Iterable<State>): Sliced<void> {
    const { keyOf, valuesOf, rankOf, mayBeUnreported } = this.kind;
    const others: State[] = [];
    const known: [Kept, State][] = [];
    yield* scan(present, (state) => {
      const kept = this.#kept.get(keyOf(state));
      if (kept === undefined) others.push(state);
      else known.push([kept, state]);
    });
    for (const [kept, state] of known) {
      kept.history.record(step, valuesOf(state));
      kept.recorded = step;
      kept.rank = rankOf(state);
      yield;
    }
    for (const [key, { recorded }] of this.#kept) {
      if (recorded === step) continue;
      if (mayBeUnreported?.(key) !== true || Math.abs(step - recorded) > UNREPORTED_STEPS_MAX) this.#kept.delete(key);
    }
    for (const state of yield* this.#choose(step, others)) {
      this.open(keyOf(state), step)?.record(step, valuesOf(state));
      yield;
    }
  }

  /** Returns the subjects that get a place. */
  *#choose(step: number, others: readonly State[]): Sliced<readonly State[]> {
    const free = this.kind.max - this.#kept.size;
    if (others.length <= free) return others;
    return free > 0 ? (yield* this.#highestFirst(others)).slice(0, free) : yield* this.#replace(step, others);
  }

  /** Removes subjects whose ranks are much lower than those of others, and returns the others. */
  *#replace(step: number, others: readonly State[]): Sliced<readonly State[]> {
    const { rankOf } = this.kind;
    const replaceable = [...this.#kept]
      .filter(([, { since }]) => step - since >= KEPT_STEPS_MIN)
      .sort(([, a], [, b]) => a.rank - b.rank);
    const lowest = replaceable[0]?.[1].rank ?? Number.POSITIVE_INFINITY;
    const chosen: State[] = [];
    const rivals = yield* filterSliced(others, (other) => rankOf(other) > RANK_RATIO * lowest);
    for (const state of yield* this.#highestFirst(rivals)) {
      const [key, kept] = replaceable[chosen.length] ?? [];
      if (key === undefined || kept === undefined || rankOf(state) <= RANK_RATIO * kept.rank) break;
      this.#kept.delete(key);
      chosen.push(state);
    }
    return chosen;
  }

  #highestFirst(states: readonly State[]): Sliced<readonly State[]> {
    const { rankOf } = this.kind;
    return sortSliced(states, (a, b) => rankOf(b) - rankOf(a));
  }
}
