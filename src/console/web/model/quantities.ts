/** Numbers as the text of a field. */
import { formatBytes, formatDuration } from "../../../base/text/exact-units.ts";
import { parseBytes, parseCount, parseDuration } from "../../../base/text/parse-units.ts";

export interface Quantity {
  /** Never rounds, so that `parse` returns the same number. */
  readonly format: (value: number) => string;
  readonly parse: (text: string) => number | undefined;
  readonly remedy: string;
}

/** Requires a unit, because a user who types 35 for days would otherwise get milliseconds. */
const withUnit = (parse: Quantity["parse"]) => (text: string) =>
  /[a-z]|^\s*0\s*$/i.test(text) ? parse(text) : undefined;

export const COUNT: Quantity = { format: String, parse: parseCount, remedy: "Use a whole number." };
export const DURATION: Quantity = {
  format: formatDuration,
  parse: withUnit(parseDuration),
  remedy: "Use a number with ms, s, min, h or d.",
};
export const SIZE: Quantity = {
  format: formatBytes,
  parse: withUnit(parseBytes),
  remedy: "Use a number with B, KiB or MiB.",
};

/** An empty field has no problem. */
export const problemOf = ({ parse, remedy }: Quantity, text: string): string | undefined =>
  text === "" || parse(text) !== undefined ? undefined : remedy;
