/** Chooses the problems for an answer of limited size. */
import type { Problem } from "./problem.ts";

interface Shortened {
  readonly listed: readonly Problem[];
  /** The number of all problems of each kind that is not listed completely. */
  readonly shortenedKinds: Record<string, number>;
}

/**
 * Divides the places equally among the kinds, so that thousands of problems of one kind cannot hide another kind.
 *
 * @param problems sorted by kind; the first ones of each kind are listed, in the same order
 */
export function shortenProblems(problems: readonly Problem[], countMax: number): Shortened {
  if (problems.length <= countMax) return { listed: problems, shortenedKinds: {} };
  const kinds = [...Map.groupBy(problems, ({ kind }) => kind)];
  const places = new Map<string, number>();
  let left = countMax;
  // The smallest kinds choose first, and leave their unused places to the others.
  for (const [kind, { length }] of kinds.toSorted(([, a], [, b]) => a.length - b.length)) {
    const count = Math.min(length, Math.floor(left / (kinds.length - places.size)));
    places.set(kind, count);
    left -= count;
  }
  return {
    listed: kinds.flatMap(([kind, all]) => all.slice(0, places.get(kind))),
    shortenedKinds: Object.fromEntries(
      kinds.flatMap(([kind, { length }]) => (places.get(kind) === length ? [] : [[kind, length]])),
    ),
  };
}
