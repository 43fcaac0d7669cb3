/** Parsers for the values of Kafka's configurations. Each refuses with INVALID_CONFIG. */
import { type NumberBounds, nearest } from "../../../../../base/topics/number-bounds.ts";
import { refuse, shown } from "../refusal.ts";

/** Java's `Long.MAX_VALUE`, which means "never" in Kafka's settings. */
export const LONG_MAX = "9223372036854775807";

/** A value that a request gives for a configuration. */
export interface Given {
  readonly name: string;
  readonly text: string;
  /** Whether the request resets the configuration, so that `text` is its default. */
  readonly isReset?: boolean;
}

export const refuseValue = ({ name, text }: Given, remedy: string): never =>
  refuse("INVALID_CONFIG", `${name} is ${shown(text)}; ${remedy}`, "INVALID_SETTING");

/** A value beyond 2^53 is rounded. Every such value is above Quire's bounds. */
export function wholeNumber(given: Given, min: number): number {
  if (!/^[+-]?\d{1,19}$/.test(given.text) || Number(given.text) < min)
    refuseValue(given, `use a whole number${Number.isFinite(min) ? ` of at least ${min}` : ""}`);
  return Number(given.text);
}

/**
 * Returns Quire's 0, "no limit", for -1 and for a value above the bounds. Kafka's 0 means "at once", and becomes the
 * minimum.
 */
export const limitOrZero = (value: number, bounds: NumberBounds): number =>
  value === -1 || value > bounds.max ? 0 : nearest(value, bounds);

export const listOf = (text: string): string[] => text.split(",").flatMap((item) => item.trim() || []);

export function oneOf(given: Given, words: readonly string[]): string {
  return (
    words.find((word) => word.toLowerCase() === given.text.toLowerCase()) ??
    refuseValue(given, `use ${words.join(" or ")}`)
  );
}
