const DATE = /^\d{4}-\d\d-\d\d/;

/** JavaScript reads February 31 as a day in March. */
export const hasImpossibleDay = (text: string): boolean =>
  DATE.test(text) && new Date(text.slice(0, 10)).getUTCDate() !== Number(text.slice(8, 10));

/** Parses a time such as `2026-01-31T08:00Z`. A time or date without a zone is local. */
export function parseTime(text: string): Date | undefined {
  if (!DATE.test(text) || hasImpossibleDay(text)) return undefined;
  // Without a zone, JavaScript reads a date alone as UTC, but a date with a time as local.
  const time = new Date(text.length === 10 ? `${text}T00:00` : text);
  return time.getTime() >= 0 ? time : undefined;
}
