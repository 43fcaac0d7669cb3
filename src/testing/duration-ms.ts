import { shown } from "../base/shown.js";
import { refuse } from "../client/options/option-checks.js";

const DAY_MS = 86_400_000;
const YEAR_MS = 365 * DAY_MS;
const DURATION_MS_MAX = 100 * YEAR_MS;
const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^(ms|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hours?)$/, 3_600_000],
  [/^(d|days?)$/, DAY_MS],
  [/^(w|weeks?)$/, 7 * DAY_MS],
  [/^(y|years?)$/, YEAR_MS],
];

/** Converts milliseconds, or a number with a unit, to whole milliseconds. @throws QuireError INVALID_SETTING */
export function durationMs(duration: unknown): number {
  const ms = typeof duration === "string" ? parse(duration) : duration;
  if (typeof ms === "number" && ms >= 0 && ms <= DURATION_MS_MAX) return Math.round(ms);
  const remedy =
    'use milliseconds, or a text such as "10 minutes" with the unit ms, seconds, minutes, hours, days, ' +
    "weeks or years, from 0 to 100 years";
  return refuse("duration", `the duration is ${shown(duration)}; ${remedy}`);
}

function parse(text: string): number | undefined {
  const [, count, unit = ""] = /^(\d{1,15}(?:\.\d{1,15})?) ?([a-z]{1,12})$/.exec(text) ?? [];
  const factor = UNITS.find(([names]) => names.test(unit))?.[1];
  return factor === undefined ? undefined : Number(count) * factor;
}
