import { KIB, limits, MIB } from "../limits.js";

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

const SECOND_MS = 1_000;
const CENTURY_MS = 100 * 365 * 86_400_000;

/** The bounds of topic settings, both in requests and for the defaults in a broker's configuration. */
export const topicBounds = {
  retentionMs: { min: SECOND_MS, max: CENTURY_MS, zero: true },
  retentionBytes: { min: MIB, max: 2 ** 50, zero: true },
  localRetentionMs: { min: SECOND_MS, max: CENTURY_MS, zero: true },
  localRetentionBytes: { min: MIB, max: 2 ** 50, zero: true },
  segmentBytes: { min: MIB, max: KIB * MIB },
  segmentAgeMs: { min: SECOND_MS, max: CENTURY_MS, zero: true },
  flushIntervalMs: { min: 1, max: 60 * SECOND_MS },
  batchBytesMax: { min: KIB, max: limits.batchBytes },
  recordBytesMax: { min: KIB, max: limits.largeRecordBytes, zero: true },
  compactionLagMs: { min: 0, max: CENTURY_MS },
  tombstoneRetentionMs: { min: SECOND_MS, max: CENTURY_MS },
} as const satisfies Readonly<Record<string, NumberBounds>>;
