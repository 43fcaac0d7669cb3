/** The step "imports" of `npm run check`, which also checks comparisons of terms, and two rules of style. */

import { checkComments } from "./check-comments.ts";
import { checkImports } from "./check-imports.ts";
import { checkLineSavers } from "./check-line-savers.ts";
import { checkLists, LISTS } from "./check-lists.ts";
import { checkOldFormats } from "./check-old-formats.ts";
import { checkProtocolUsers } from "./check-protocol-users.ts";
import { checkTerms } from "./check-terms.ts";

const problems = [
  ...checkImports("src"),
  ...checkProtocolUsers("."),
  ...checkOldFormats("src"),
  ...checkTerms(),
  ...checkLineSavers("src"),
  ...LISTS.flatMap(checkLists),
  ...["src", "test", "scripts", "examples"].flatMap(checkComments),
];
for (const problem of problems) console.error(problem);
process.exitCode = problems.length === 0 ? 0 : 1;
