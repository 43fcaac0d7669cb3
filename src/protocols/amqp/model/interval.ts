const DAY_MS = 86_400_000;
const UNIT_MS: Readonly<Record<string, number>> = {
  Y: 365 * DAY_MS,
  M: 30 * DAY_MS,
  D: DAY_MS,
  h: 3_600_000,
  m: 60_000,
  s: 1_000,
};

/**
 * Reads a time of streams, such as `7D` in `x-max-age` and `x-stream-offset`. Returns undefined for any other text, and
 * for 0.
 */
export function intervalMsOf(text: string): number | undefined {
  const [, count, unit = ""] = /^(\d+)([YMDhms])$/.exec(text) ?? [];
  const intervalMs = Number(count) * (UNIT_MS[unit] ?? 0);
  return intervalMs > 0 ? Math.min(intervalMs, Number.MAX_SAFE_INTEGER) : undefined;
}
