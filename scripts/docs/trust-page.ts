/** The manual's table of long suites. The rest of its page is written by hand. */
import { SUITES } from "../suite/suites.ts";
import { code, type Page, pageWithTable, table } from "./page.ts";

const PLACE = { path: "docs/start/trust.md", source: "scripts/suite/suites.ts" };

export function trustPage(): Page {
  const rows = SUITES.map(({ name, checks, folders }) => [code(name), checks, folders.map(code).join(", ")]);
  return pageWithTable(PLACE, table(["Suite", "What it checks", "Details in a clone"], rows));
}
