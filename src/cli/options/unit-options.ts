/**
 * Options whose values have a unit. Each function returns undefined for a text that is no such value, because the
 * caller knows the range and an example.
 */
import { QuireError } from "../../base/errors.ts";
import { durationAmbiguity, numberAmbiguity, parseBytes, parseDuration } from "../../base/text/parse-units.ts";

/** Returns milliseconds. @throws QuireError INVALID_FIELD if the text is ambiguous */
export function durationOf(flag: string, text: string): number | undefined {
  refuseAmbiguity(`--${flag} ${text}`, durationAmbiguity(text));
  return parseDuration(text);
}

/** Returns bytes. @throws QuireError INVALID_FIELD if the text is ambiguous */
export function sizeOf(flag: string, text: string): number | undefined {
  refuseAmbiguity(`--${flag} ${text}`, numberAmbiguity(text));
  return parseBytes(text);
}

/** Returns a whole number, 0 or more. @throws QuireError INVALID_FIELD if the text is ambiguous */
export function countOf(flag: string, text: string): number | undefined {
  refuseAmbiguity(`--${flag} ${text}`, numberAmbiguity(text));
  const value = Number(text);
  return text.trim() !== "" && Number.isSafeInteger(value) && value >= 0 ? value : undefined;
}

function refuseAmbiguity(given: string, ambiguity: string | undefined): void {
  if (ambiguity !== undefined) throw new QuireError("INVALID_FIELD", `${given} ${ambiguity}`);
}
