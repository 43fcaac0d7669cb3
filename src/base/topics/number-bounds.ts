/** The allowed range of a number. `zero` allows 0 as well, with a special meaning such as "forever". */
export interface NumberBounds {
  readonly min: number;
  readonly max: number;
  readonly zero?: true;
}

/** Whether `value` is a whole number within the bounds. */
export const isWithin = (value: number, { min, max, zero }: NumberBounds): boolean =>
  Number.isSafeInteger(value) && ((value === 0 && zero === true) || (value >= min && value <= max));

/** Returns the number from `min` to `max` that is nearest to `value`. */
export const nearest = (value: number, { min, max }: NumberBounds): number => Math.min(max, Math.max(min, value));

/** Returns a text like `1000 to 60000` or `0, or 1000 to 60000`. `show` formats the numbers. */
export const describeBounds = ({ min, max, zero }: NumberBounds, show: (value: number) => string = String): string =>
  `${zero === true ? "0, or " : ""}${show(min)} to ${show(max)}`;
