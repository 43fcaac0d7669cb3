import { QuireError } from "../../base/errors.ts";
import { compileFilter } from "../../base/filters/compile-filter.ts";
import { type Filter, normalFilter } from "../../base/filters/filter.ts";
import { shown } from "../../base/shown.ts";
import { checkNames, refuse } from "./option-checks.ts";

const EXAMPLE = `{ key: "orders.*" } or { where: "region = 'eu'" }`;

/** Checks the option `filter` as a broker would, and returns it in normal form. @throws QuireError INVALID_SETTING */
export function checkFilter(option: Filter | undefined): Filter | undefined {
  if (option === undefined) return undefined;
  if (typeof option !== "object" || option === null)
    refuse("filter", `filter is ${shown(option)}; brokers evaluate it, so use an object such as ${EXAMPLE}`);
  checkNames("filter", option, ["key", "separator", "where"]);
  for (const [name, text] of Object.entries(option)) {
    // An empty text is more likely an unset variable than a wish for all records.
    if (text !== undefined && (typeof text !== "string" || text === ""))
      refuse(`filter.${name}`, `filter.${name} is ${shown(text)}; use a text that is not empty`);
  }
  const filter = normalFilter(option);
  if (filter === undefined)
    refuse("filter", `filter has neither key nor where; use ${EXAMPLE}, or leave it out to get all records`);
  try {
    compileFilter(filter);
  } catch (error) {
    if (!(error instanceof QuireError)) throw error;
    refuse(String(error.details["field"]), error.message);
  }
  return filter;
}
