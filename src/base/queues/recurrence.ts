/** The times at which a schedule appends its record. The library croner reads cron expressions. */
import { Cron, CronDate, CronPattern } from "croner";
import { QuireError } from "../errors.ts";
import { queueLimits } from "../limits.ts";

/** Either `cron` or `everyMs` is set. */
export interface Recurrence {
  readonly cron: string;
  /** The IANA name of the time zone of `cron`. Empty for UTC. */
  readonly timeZone: string;
  readonly everyMs: number;
}

const CRON_LENGTH_MAX = 200;
const CRON_FIELDS_MIN = 5;
const CRON_FIELDS_MAX = 6;
/** The times that summer time skips begin and end with a quarter of an hour. */
const QUARTER_MS = 900_000;
/** An expression never fires if summer time skips this many of its quarters of an hour in a row. */
const SKIPPED_QUARTERS_MAX = 40;
/** A list or a range of times follows the same rules for summer time as a single time. */
const FIXED_TIMES = { fixedTimeRule: "no-wildcard" } as const;
/** Among these years, a common year and a leap year begin on each day of the week. */
const YEARS_OF_EVERY_CALENDAR = "2001-2028";

/** Returns the first occurrence after `afterMs`, or undefined if there is none. Intervals count from `sinceMs`. */
export function nextOccurrence(
  { cron, timeZone, everyMs, sinceMs }: Recurrence & { readonly sinceMs: number },
  afterMs: number,
): number | undefined {
  if (everyMs > 0) return sinceMs + (Math.floor((afterMs - sinceMs) / everyMs) + 1) * everyMs;
  const timeMs = nextOfCron(cron, timeZone || "UTC", afterMs);
  return timeMs !== undefined && timeMs > afterMs ? timeMs : undefined;
}

/**
 * Like `nextOccurrence`, for a stored recurrence. The broker that accepted it may have had another version of Node,
 * with other time zones. Returns a text that says why if this process finds no occurrence.
 */
export function nextOrObstacle(recurrence: Parameters<typeof nextOccurrence>[0], afterMs: number): number | string {
  const { cron, timeZone } = recurrence;
  try {
    return (
      nextOccurrence(recurrence, afterMs) ??
      `${runtime()} finds no further time for ${JSON.stringify(cron)} in ${timeZone || "UTC"}`
    );
  } catch (thrown) {
    if (!isTimeZone(timeZone)) return `${runtime()} does not know the time zone ${JSON.stringify(timeZone)}`;
    return `${runtime()} cannot read ${JSON.stringify(cron)} (${causeOf(thrown)})`;
  }
}

const runtime = (): string =>
  `Node ${process.versions.node} with time zone data ${process.versions["tz"] ?? "of an unknown version"}`;

const causeOf = (thrown: unknown): string =>
  thrown instanceof Error ? thrown.message.replace(/^CronPattern: /, "") : String(thrown);

/**
 * Passes over the times that summer time skips before it asks croner, which tries each of them for up to 400 years.
 * That takes minutes for an expression such as `* * 2 * 3 0L` in Europe/Berlin.
 */
function nextOfCron(cron: string, timezone: string, afterMs: number): number | undefined {
  // Without a function to call, `Cron` starts no timer.
  const ask = (): number | undefined =>
    new Cron(cron, { timezone, ...FIXED_TIMES }).nextRun(new Date(afterMs))?.getTime();
  const { isFixedTime } = new CronPattern(cron, undefined, FIXED_TIMES);
  const byWallClock = new Cron(cron, { utcOffset: 0 });
  let wallMs = wallClockOf(new CronDate(new Date(afterMs), timezone));
  for (let skipped = 0; skipped < SKIPPED_QUARTERS_MAX; skipped++) {
    const next = byWallClock.nextRun(new Date(wallMs));
    if (next === null) return undefined;
    const timeMs = timeOf(next.getTime(), timezone);
    if (timeMs !== undefined) return skipped === 0 ? ask() : timeMs;
    // croner drops a fixed time if the clocks change to the next day, as in America/Nuuk.
    if (isFixedTime) return clockChangeAfter(next.getTime(), timezone);
    wallMs = nextQuarter(next.getTime()) - 1_000;
  }
  return undefined;
}

/** Returns the time at which the local clock shows `wallMs`, or undefined if summer time skips it. */
function timeOf(wallMs: number, timezone: string): number | undefined {
  const local = new CronDate(new Date(wallMs).toISOString().slice(0, 19), timezone);
  return wallClockOf(local) === wallMs ? local.getTime() : undefined;
}

/** Returns the time at which the local clock jumps over `skippedMs`. */
function clockChangeAfter(skippedMs: number, timezone: string): number {
  const wallMs = nextQuarter(skippedMs);
  return timeOf(wallMs, timezone) ?? clockChangeAfter(wallMs, timezone);
}

const nextQuarter = (wallMs: number): number => (Math.floor(wallMs / QUARTER_MS) + 1) * QUARTER_MS;

/** Returns the time at which a clock in UTC shows the same as the local one. */
const wallClockOf = ({ year, month, day, hour, minute, second }: CronDate): number =>
  Date.UTC(year, month, day, hour, minute, second);

/** @throws QuireError INVALID_SCHEDULE */
export function checkRecurrence(recurrence: Recurrence, nowMs: number): void {
  const { cron, timeZone, everyMs } = recurrence;
  if ((cron === "") === (everyMs === 0))
    refuse("cron", "a schedule needs either a cron expression or an interval; set exactly one of them");
  if (cron === "") {
    const { scheduleIntervalMsMin: min, delayMs: max } = queueLimits;
    if (!Number.isInteger(everyMs) || everyMs < min || everyMs > max)
      refuse("every_ms", `the interval is ${everyMs} ms; use a whole number from ${min} to ${max}`);
    if (timeZone !== "")
      refuse("time_zone", "a time zone applies only to a cron expression; leave it out for an interval");
    return;
  }
  const shown = JSON.stringify(cron.slice(0, CRON_LENGTH_MAX));
  const example = 'an example is "30 8 * * mon-fri": minute, hour, day of the month, month, day of the week';
  // croner would take a text with a colon for a single date.
  if (cron.length > CRON_LENGTH_MAX || cron.includes(":"))
    refuse("cron", `${shown} is not a cron expression; ${example}`);
  // With a field for years, croner would search up to the year 9999, which takes seconds.
  const fields = cron.trim().split(/\s+/).length;
  // A single word may be a name such as @daily.
  if (fields > CRON_FIELDS_MAX || (fields > 1 && fields < CRON_FIELDS_MIN))
    refuse("cron", `${shown} has ${fields} fields; use five, or six of which the first are seconds`);
  if (!isTimeZone(timeZone))
    refuse(
      "time_zone",
      `there is no time zone ${JSON.stringify(timeZone.slice(0, 100))}; use an IANA name such as "Europe/Berlin"`,
    );
  let next: number | undefined;
  let hasDay: boolean;
  try {
    hasDay = daysCoincide(cron, fields);
    if (hasDay) next = nextOccurrence({ ...recurrence, sinceMs: 0 }, nowMs);
  } catch (thrown) {
    refuse("cron", `${shown} is not a cron expression (${causeOf(thrown)}); ${example}`);
  }
  if (!hasDay)
    refuse("cron", `the cron expression ${shown} never fires, because none of its days falls on one of its weekdays`);
  if (next === undefined)
    refuse(
      "cron",
      `the cron expression ${shown} never fires; check its day and month, and that summer time does not skip its hour`,
    );
}

/**
 * Returns false if `+` joins days and weekdays that never coincide. croner alone would search 400 years for them, which
 * takes 0.4 seconds.
 */
function daysCoincide(cron: string, fields: number): boolean {
  if (!new CronPattern(cron).useAndLogic) return true;
  const withYears = `${fields < CRON_FIELDS_MAX ? "0 " : ""}${cron.trim()} ${YEARS_OF_EVERY_CALENDAR}`;
  return new Cron(withYears, { utcOffset: 0 }).nextRun(new Date(0)) !== null;
}

function isTimeZone(timeZone: string): boolean {
  try {
    if (timeZone !== "") new Intl.DateTimeFormat("en", { timeZone });
    return true;
  } catch {
    return false;
  }
}

function refuse(field: string, message: string): never {
  throw new QuireError("INVALID_SCHEDULE", message, { details: { field }, fields: [{ field, description: message }] });
}
