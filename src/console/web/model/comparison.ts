/** How a value compares with those of the other brokers. */
export interface Comparison {
  /** How many times the median of the others it is. */
  readonly times: number;
  /** The index of this median in the list of values. */
  readonly medianIndex: number;
}

const TIMES_MIN = 3;

/** Returns the middle value, or the lower one of two. Undefined for an empty list. */
const median = (values: readonly number[]): number | undefined =>
  [...values].sort((a, b) => a - b)[Math.floor((values.length - 1) / 2)];

/**
 * Returns the values that stand out: at least three times the median of the others, and at least `least`, below which a
 * difference does not matter. The result has the order of `values`.
 */
export function standOuts(values: readonly (number | undefined)[], least: number): (Comparison | undefined)[] {
  return values.map((value, index) => {
    if (value === undefined || value < least) return undefined;
    const others = median(
      values.filter((other, position): other is number => position !== index && other !== undefined),
    );
    if (others === undefined || value < TIMES_MIN * others) return undefined;
    return { times: others === 0 ? Number.POSITIVE_INFINITY : value / others, medianIndex: values.indexOf(others) };
  });
}
