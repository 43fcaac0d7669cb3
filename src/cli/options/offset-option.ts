import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { parseTime } from "./parse-time.ts";
import { durationOf } from "./unit-options.ts";

/**
 * The value of an option that selects an offset in each partition: `consume --from`, `group reset --to` or `topic trim
 * --before`.
 */
export type OffsetOption = "earliest" | "latest" | { readonly offset: number } | { readonly timestampMs: number };

/** The values that `parseOffsetOption` accepts, for help texts. */
export const OFFSET_VALUES =
  "earliest, latest, an offset, an age (15m), or a time (2026-01-31T08:00Z; without Z in local time; " +
  "or @ and ms since 1970)";

/**
 * Parses `earliest`, `latest`, an offset (`1200`), an age (`15m`: the time 15 minutes ago) or a time
 * (`2026-01-31T08:00Z`, or `@1769846400000` in milliseconds since 1970). A time or date without a zone is local.
 *
 * @param flag the name of the option, for the error message
 * @throws QuireError INVALID_FIELD
 */
export function parseOffsetOption(flag: string, text: string, nowMs: number): OffsetOption {
  if (text === "earliest" || text === "latest") return text;
  if (/^\d+$/.test(text)) {
    const offset = Number(text);
    if (Number.isSafeInteger(offset)) return { offset };
  } else if (/^@\d+$/.test(text)) {
    const timestampMs = Number(text.slice(1));
    if (timestampMs <= limits.timestampMsMax) return { timestampMs };
  } else {
    const age = /[a-zM]$/.test(text) ? durationOf(flag, text) : undefined;
    if (age !== undefined) return { timestampMs: Math.max(0, nowMs - age) };
    const time = parseTime(text);
    if (time !== undefined) return { timestampMs: time.getTime() };
  }
  throw new QuireError(
    "INVALID_FIELD",
    `--${flag} ${text} is not earliest, latest, an offset, an age such as 15m, ` +
      "or a time such as 2026-01-31T08:00Z or @1769846400000",
  );
}
