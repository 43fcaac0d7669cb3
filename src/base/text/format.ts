/** Numbers, sizes, durations and rates as text for people. An unknown value is "–", never 0. */

export const UNKNOWN = "–";

export type Maybe = number | null | undefined;

export const isKnown = (value: Maybe): value is number => typeof value === "number" && Number.isFinite(value);

const BYTE_UNITS = ["B", "kB", "MB", "GB", "TB", "PB"] as const;
const COUNT_UNITS = ["", " k", " M", " G", " T", " P"] as const;

/** Rounds to three digits, without a fraction from 100 on. */
const threeDigits = (value: number): string =>
  value.toLocaleString("en", { maximumFractionDigits: value < 9.995 ? 2 : value < 99.95 ? 1 : 0 });

function scaled(value: number, units: readonly string[]): { text: string; unit: string } {
  let rest = Math.abs(value);
  let step = 0;
  // 999.5 would be rounded to 1,000.
  while (rest >= 999.5 && step < units.length - 1) {
    rest /= 1000;
    step++;
  }
  const digits =
    step === 0 ? rest.toLocaleString("en", { maximumFractionDigits: rest < 10 ? 1 : 0 }) : threeDigits(rest);
  return { text: `${value < 0 && digits !== "0" ? "−" : ""}${digits}`, unit: units[step] ?? "" };
}

/** `1.24 MB`. Units are powers of 1000. */
export function formatBytes(value: Maybe): string {
  if (!isKnown(value)) return UNKNOWN;
  const { text, unit } = scaled(value, BYTE_UNITS);
  return `${text} ${unit}`;
}

/** `1.24 MB/s` */
export const formatByteRate = (value: Maybe): string => (isKnown(value) ? `${formatBytes(value)}/s` : UNKNOWN);

/** A whole number with all its digits: `12,345`. */
export const formatCount = (value: Maybe): string =>
  isKnown(value) ? value.toLocaleString("en", { maximumFractionDigits: 0 }) : UNKNOWN;

/** `12.3 k`. Numbers below 10,000 keep all their digits. */
export function formatAbout(value: Maybe): string {
  if (!isKnown(value)) return UNKNOWN;
  if (Math.abs(value) < 9_999.5)
    return value.toLocaleString("en", { maximumFractionDigits: Math.abs(value) < 10 ? 1 : 0 });
  const { text, unit } = scaled(value, COUNT_UNITS);
  return `${text}${unit}`;
}

/** `1,240/s` */
export const formatRate = (value: Maybe): string => (isKnown(value) ? `${formatAbout(value)}/s` : UNKNOWN);

/** A share from 0 to 1: `61 %`. */
export const formatShare = (value: Maybe): string =>
  isKnown(value) ? `${value > 0 && value < 0.01 ? "< 1" : Math.round(value * 100)} %` : UNKNOWN;

const SECOND_MS = 1000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** `850 ms`, `1.2 s`, `12 min`, `3 h 20 min` or `4 d`. */
export function formatDuration(value: Maybe): string {
  if (!isKnown(value)) return UNKNOWN;
  const ms = Math.max(0, value);
  if (ms < 10) return `${ms.toLocaleString("en", { maximumFractionDigits: 1 })} ms`;
  if (ms < 999.5) return `${Math.round(ms)} ms`;
  if (ms < 9_950) return `${(ms / SECOND_MS).toLocaleString("en", { maximumFractionDigits: 1 })} s`;
  if (ms < 99.5 * SECOND_MS) return `${Math.round(ms / SECOND_MS)} s`;
  if (ms < 99.5 * MINUTE_MS) return `${Math.round(ms / MINUTE_MS)} min`;
  const minutes = Math.round(ms / MINUTE_MS);
  if (ms < 10 * HOUR_MS && minutes % 60 !== 0) return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
  if (ms < 48 * HOUR_MS) return `${Math.round(ms / HOUR_MS)} h`;
  if (ms < 730 * DAY_MS) return `${formatCount(Math.round(ms / DAY_MS))} d`;
  return `${formatCount(Math.round(ms / (365.25 * DAY_MS)))} years`;
}

/** `1 broker`, `3 brokers` */
export const plural = (count: Maybe, thing: string, things = `${thing}s`): string =>
  `${formatCount(count)} ${count === 1 ? thing : things}`;

/** The lag of a group with a filter also counts the records that do not match, so it is only an upper bound. */
export const lagBound = (lagRecords: Maybe, isFiltered = false): string => (isFiltered && lagRecords ? "≤ " : "");

export const formatLag = ({
  lagRecords,
  isFiltered,
}: {
  readonly lagRecords: Maybe;
  readonly isFiltered?: true;
}): string => `${lagBound(lagRecords, isFiltered)}${formatCount(lagRecords)}`;
