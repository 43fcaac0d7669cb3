/** The step "imports" of `npm run check`, which also checks comparisons of terms, and two rules of style. */

import { checkComments } from "./check-comments.js";
import { checkImports } from "./check-imports.js";
import { checkLineSavers } from "./check-line-savers.js";
import { checkLists, LISTS } from "./check-lists.js";
import { checkTerms } from "./check-terms.js";

const problems = [
  ...checkImports("src"),
  ...checkTerms(),
  ...checkLineSavers("src"),
  ...LISTS.flatMap(checkLists),
  ...["src", "test", "scripts", "examples"].flatMap(checkComments),
];
for (const problem of problems) console.error(problem);
process.exitCode = problems.length === 0 ? 0 : 1;
