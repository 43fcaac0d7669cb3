/** Checks the options that users pass. An error about a number states its limits. An error about an unknown option says what to use instead. */
import { QuireError } from "../base/errors.js";
import { suggest } from "../base/suggest.js";
import { optionRemedy } from "./option-remedy.js";

/** The default (`value`) and the limits of a numeric option. */
export interface NumberOption {
  readonly value: number;
  readonly min: number;
  readonly max: number;
}

/** Refuses `options` if it is not an object or has a name that is not in `known`. @throws QuireError INVALID_SETTING */
export function checkNames(what: string, options: object, known: readonly string[]): void {
  if (typeof options === "function") refuse(what, `${what} takes an object of options as its last argument, and got a function; pass the handler first`);
  if (typeof options !== "object" || options === null) refuse(what, `${what} takes an object of options: ${known.join(", ")}`);
  for (const name in options) {
    if (!known.includes(name)) refuse(name, `${what} has no option ${JSON.stringify(name)}; ${optionRemedy(what, name) ?? alternatives(name, known)}`);
  }
}

function alternatives(name: string, known: readonly string[]): string {
  const meant = suggest(name, known);
  return meant === undefined ? `its options are ${known.join(", ")}` : `did you mean ${meant}?`;
}

/** @throws QuireError INVALID_SETTING */
export function refuse(option: string, message: string): never {
  throw new QuireError("INVALID_SETTING", message, { details: { option }, fields: [{ field: option, description: message }] });
}

/** Formats an invalid value of a numeric option for an error message. Strings are quoted, because the string `"7"` would otherwise look like a valid number. */
export const shownNumber = (value: unknown): string => (typeof value === "string" ? JSON.stringify(value) : String(value));

/** @throws QuireError INVALID_SETTING */
export function checkNumber(name: string, value: unknown, { min, max }: NumberOption): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max) return value;
  return refuse(name, `${name} is ${shownNumber(value)}; use a whole number from ${min} to ${max}`);
}
