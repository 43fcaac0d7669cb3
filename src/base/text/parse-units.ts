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
const DURATION_UNITS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** Commas must separate thousands, because `1,5GiB` would otherwise mean 15 GiB. */
const NUMBER_AND_UNIT = /^((?:\d[\d_]*|[1-9]\d{0,2}(?:,\d{3})+)(?:\.\d+)?)\s*([a-z]*)$/i;

/**
 * Parses a size, such as `64MiB`, `64 MiB` or `64MB`. A plain number means bytes. Returns undefined for any other text,
 * and for an ambiguous one.
 */
export const parseBytes = (text: string): number | undefined =>
  numberAmbiguity(text) ? undefined : parseWithUnit(text, BYTE_UNITS, "b");

/**
 * Parses a duration, such as `500ms`, `10s`, `5m`, `12h` or `7d`. A plain number means milliseconds. Returns undefined
 * for any other text, and for an ambiguous one.
 */
export const parseDuration = (text: string): number | undefined =>
  durationAmbiguity(text) ? undefined : parseWithUnit(text, DURATION_UNITS, "ms");

/**
 * Parses a whole number without a unit, such as `10000`, `10,000` or `3.0`. Returns undefined for any other text, and
 * for an ambiguous one.
 */
export const parseCount = (text: string): number | undefined =>
  numberAmbiguity(text) || /\.\d*[1-9]/.test(text) ? undefined : parseWithUnit(text, { "": 1 }, "");

/**
 * Explains a number whose comma or point means something else in other countries: `0,5GiB`, and `10.000` of a unit that
 * has no fractions.
 *
 * @returns the rest of a sentence that begins with the text; undefined if the text is not ambiguous
 */
export function numberAmbiguity(given: string): string | undefined {
  const text = given.trim();
  if (/^\d{1,20},\d{1,20} ?[a-z]{1,3}$/i.test(text) && !NUMBER_AND_UNIT.test(text)) {
    return "has a comma that does not separate thousands; write a fraction with a point, as in 1.5";
  }
  if (/^[1-9]\d{0,2}(\.\d{3}){1,5} ?(b|ms)?$/i.test(text))
    return `is ambiguous; write thousands without a point: ${text.replaceAll(".", "")}`;
  return undefined;
}

/**
 * Like `numberAmbiguity`, for a duration. Many programs read a capital M as months, and a retention of minutes would
 * delete nearly everything.
 */
export function durationAmbiguity(text: string): string | undefined {
  const [, digits = "", unit] = NUMBER_AND_UNIT.exec(text.trim()) ?? [];
  if (unit !== "M") return numberAmbiguity(text);
  const count = Number(digits.replace(/[_,]/g, ""));
  return `is ambiguous; write ${count}min for minutes, or ${Math.round(count * 30)}d for months`;
}

function parseWithUnit(text: string, units: Readonly<Record<string, number>>, plain: string): number | undefined {
  const [, digits = "", unit = ""] = NUMBER_AND_UNIT.exec(text.trim()) ?? [];
  const name = unit.toLowerCase() || plain;
  const factor = Object.hasOwn(units, name) ? units[name] : undefined;
  if (digits === "" || factor === undefined) return undefined;
  return Math.round(Number(digits.replace(/[_,]/g, "")) * factor);
}
