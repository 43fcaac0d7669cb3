/**
 * Checks the options that users pass. An error about a number states its limits. An error about an unknown option says
 * what to use instead.
 */

import { QuireError } from "../../base/errors.ts";
import { shortened, shown } from "../../base/shown.ts";
import { suggest } from "../../base/text/suggest.ts";
import { optionRemedy } from "./option-remedy.ts";

/** The default (`value`) and the limits of a numeric option. */
export interface NumberOption {
  readonly value: number;
  readonly min: number;
  readonly max: number;
}

/** Refuses `options` if it is not an object or has a name that is not in `known`. @throws QuireError INVALID_SETTING */
export function checkNames(what: string, options: object, known: readonly string[]): void {
  if (typeof options === "function")
    refuse(what, `${what} takes an object of options as its last argument, and got a function; pass the handler first`);
  if (typeof options !== "object" || options === null)
    refuse(what, `${what} takes an object of options: ${known.join(", ")}`);
  for (const name in options) {
    if (!known.includes(name))
      refuse(name, `${what} has no option ${shown(name)}; ${optionRemedy(what, name) ?? alternatives(name, known)}`);
  }
}

function alternatives(name: string, known: readonly string[]): string {
  const meant = suggest(name, known);
  return meant === undefined ? `its options are ${known.join(", ")}` : `did you mean ${meant}?`;
}

/** @throws QuireError INVALID_SETTING */
export function refuse(option: string, message: string): never {
  throw new QuireError("INVALID_SETTING", message, {
    details: { option: shortened(option) },
    fields: [{ field: option, description: message }],
  });
}

/** @throws QuireError INVALID_SETTING */
export function checkNumber(name: string, value: unknown, { min, max }: Omit<NumberOption, "value">): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max) return value;
  return refuse(name, `${name} is ${shown(value)}; use a whole number from ${min} to ${max}`);
}
