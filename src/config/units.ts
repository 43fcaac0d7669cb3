export { formatBytes, formatDuration } from "../base/exact-units.js";

const BYTE_UNITS: Readonly<Record<string, number>> = {
  b: 1,
  kb: 1e3,
  mb: 1e6,
  gb: 1e9,
  tb: 1e12,
  kib: 1024,
  mib: 1024 ** 2,
  gib: 1024 ** 3,
  tib: 1024 ** 4,
};
const DURATION_UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };

/** Commas must separate thousands, because `1,5GiB` would otherwise mean 15 GiB. */
const NUMBER_AND_UNIT = /^((?:\d[\d_]*|[1-9]\d{0,2}(?:,\d{3})+)(?:\.\d+)?)\s*([a-z]*)$/i;

/** Parses a size, such as `64MiB`, `64 MiB` or `64MB`. A plain number means bytes. Returns undefined for any other text. */
export const parseBytes = (text: string): number | undefined => parseWithUnit(text, BYTE_UNITS, "b");
/** Parses a duration, such as `500ms`, `10s`, `5m`, `12h` or `7d`. A plain number means milliseconds. Returns undefined for any other text. */
export const parseDuration = (text: string): number | undefined => parseWithUnit(text, DURATION_UNITS, "ms");

function parseWithUnit(text: string, units: Readonly<Record<string, number>>, plain: string): number | undefined {
  const [, digits = "", unit = ""] = NUMBER_AND_UNIT.exec(text.trim()) ?? [];
  const factor = units[unit.toLowerCase() || plain];
  if (digits === "" || factor === undefined) return undefined;
  return Math.round(Number(digits.replace(/[_,]/g, "")) * factor);
}
