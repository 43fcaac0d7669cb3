/** Times as text, and the formats of numbers from `base`. */
import { isKnown, type Maybe, UNKNOWN } from "../../../base/text/format.ts";

export * from "../../../base/text/format.ts";

export type Zone = "local" | "UTC";

const formats = new Map<string, Intl.DateTimeFormat>();

function format(zone: Zone, options: Intl.DateTimeFormatOptions): Intl.DateTimeFormat {
  const key = `${zone} ${JSON.stringify(options)}`;
  let found = formats.get(key);
  if (found === undefined) {
    found = new Intl.DateTimeFormat("en-GB", {
      ...options,
      hourCycle: "h23",
      ...(zone === "UTC" && { timeZone: "UTC" }),
    });
    formats.set(key, found);
  }
  return found;
}

const CLOCK = { hour: "2-digit", minute: "2-digit", second: "2-digit" } as const;
const DAY = { year: "numeric", month: "short", day: "numeric" } as const;
/** Beyond it, a `Date` is invalid. */
const DATE_MS_MAX = 8.64e15;
const isDate = (value: Maybe): value is number => isKnown(value) && Math.abs(value) <= DATE_MS_MAX;

/** `14:03:20` */
export const formatClock = (ms: Maybe, zone: Zone): string => (isDate(ms) ? format(zone, CLOCK).format(ms) : UNKNOWN);

/** `14:03` */
export const formatMinute = (ms: Maybe, zone: Zone): string =>
  isDate(ms) ? format(zone, { hour: "2-digit", minute: "2-digit" }).format(ms) : UNKNOWN;

/** `14:03:20.204` */
export const formatInstant = (ms: Maybe, zone: Zone): string =>
  isDate(ms) ? format(zone, { ...CLOCK, fractionalSecondDigits: 3 }).format(ms) : UNKNOWN;

/** `23 Dec 2026` */
export const formatDay = (ms: Maybe, zone: Zone): string => (isDate(ms) ? format(zone, DAY).format(ms) : UNKNOWN);

/** `14:03` if the time is on the same day as `nowMs`, otherwise `22 Dec 2026, 14:03`. */
export function formatTime(ms: Maybe, nowMs: number, zone: Zone): string {
  if (!isDate(ms)) return UNKNOWN;
  const day = formatDay(ms, zone);
  return day === formatDay(nowMs, zone) ? formatMinute(ms, zone) : `${day}, ${formatMinute(ms, zone)}`;
}

/** Reads `2026-12-23T14:03` from a field of the browser, which knows no time zones. NaN if the field is empty. */
export const parseTimeField = (text: string, zone: Zone): number => Date.parse(zone === "UTC" ? `${text}Z` : text);
