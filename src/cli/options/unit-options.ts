/** Options whose values have a unit. Each function returns undefined for a text that is no such value, because the caller knows the range and an example. */
import { QuireError } from "../../base/errors.js";
import { durationAmbiguity, numberAmbiguity, parseBytes, parseDuration } from "../../config/units.js";

/** Returns milliseconds. @throws QuireError INVALID_FIELD if the text is ambiguous */
export function durationOf(flag: string, text: string): number | undefined {
  refuseAmbiguity(flag, text, durationAmbiguity(text));
  return parseDuration(text);
}

/** Returns bytes. @throws QuireError INVALID_FIELD if the text is ambiguous */
export function sizeOf(flag: string, text: string): number | undefined {
  refuseAmbiguity(flag, text, numberAmbiguity(text));
  return parseBytes(text);
}

/** @throws QuireError INVALID_FIELD if there is an ambiguity */
export function refuseAmbiguity(flag: string, text: string, ambiguity: string | undefined): void {
  if (ambiguity !== undefined) throw new QuireError("INVALID_FIELD", `--${flag} ${text} ${ambiguity}`);
}
