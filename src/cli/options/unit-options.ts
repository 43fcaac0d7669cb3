/**
 * Options whose values have a unit. Each function returns undefined for a text that is no such value, because the
 * caller knows the range and an example.
 */
import { QuireError } from "../../base/errors.ts";
import { formatBytes, formatDuration } from "../../base/text/exact-units.ts";
import { durationAmbiguity, lenient, numberAmbiguity } from "../../base/text/parse-units.ts";

/**
 * With these flags, the wrong reading of an ambiguous value deletes records, jobs or backups. The others only warn,
 * because release 0.2.0 accepted such values.
 */
const DELETING_FLAGS = [
  "abandon-after",
  "before",
  "compaction-lag",
  "keep",
  "keep-finished",
  "keep-finished-size",
  "keep-within",
  "retention-size",
  "retention-time",
  "tombstone-retention",
];

/** Returns milliseconds. @throws QuireError INVALID_FIELD */
export function durationOf(flag: string, text: string): number | undefined {
  const ms = lenient.duration(text);
  reportAmbiguity({
    flag,
    text,
    ambiguity: durationAmbiguity(text),
    reading: ms === undefined ? undefined : formatDuration(ms),
  });
  return ms;
}

/** Returns bytes. @throws QuireError INVALID_FIELD */
export function sizeOf(flag: string, text: string): number | undefined {
  const bytes = lenient.bytes(text);
  reportAmbiguity({
    flag,
    text,
    ambiguity: numberAmbiguity(text),
    reading: bytes === undefined ? undefined : formatBytes(bytes),
  });
  return bytes;
}

/** Returns a whole number, 0 or more. @throws QuireError INVALID_FIELD */
export function countOf(flag: string, text: string): number | undefined {
  const value = Number(text);
  const count = Number.isSafeInteger(value) && value >= 0 ? value : undefined;
  reportAmbiguity({ flag, text, ambiguity: numberAmbiguity(text), reading: count?.toString() });
  return count;
}

interface GivenValue {
  readonly flag: string;
  readonly text: string;
  readonly ambiguity: string | undefined;
  /** The parsed value as text for users. */
  readonly reading: string | undefined;
}

function reportAmbiguity({ flag, text, ambiguity, reading }: GivenValue): void {
  if (ambiguity === undefined) return;
  if (reading === undefined || DELETING_FLAGS.includes(flag))
    throw new QuireError("INVALID_FIELD", `--${flag} ${text} ${ambiguity}`);
  console.error(`quire: warning: --${flag} ${text} is read as ${reading}, but ${ambiguity}`);
}
