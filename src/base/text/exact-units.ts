/** Formats a size in the largest unit up to GiB that needs no fraction: `64 MiB`, `1,500 B`. */
export const formatBytes = (bytes: number): string =>
  formatExactly(
    bytes,
    [
      ["GiB", 1024 ** 3],
      ["MiB", 1024 ** 2],
      ["KiB", 1024],
    ],
    "B",
  );
/** Formats a duration in the largest unit that needs no fraction: `7 d`, `1,500 ms`. */
export const formatDuration = (ms: number): string =>
  formatExactly(
    ms,
    [
      ["d", 86_400_000],
      ["h", 3_600_000],
      ["min", 60_000],
      ["s", 1000],
    ],
    "ms",
  );

function formatExactly(value: number, units: readonly (readonly [string, number])[], plain: string): string {
  const unit = value === 0 ? undefined : units.find(([, factor]) => value % factor === 0);
  return unit === undefined
    ? `${value.toLocaleString("en")} ${plain}`
    : `${(value / unit[1]).toLocaleString("en")} ${unit[0]}`;
}
