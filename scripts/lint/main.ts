/** The step "imports" of `npm run check`. */
import { checkImports } from "./check-imports.js";
import { checkLists, LISTS } from "./check-lists.js";

const problems = [...checkImports("src"), ...LISTS.flatMap(checkLists)];
for (const problem of problems) console.error(problem);
process.exitCode = problems.length === 0 ? 0 : 1;
