/** The step "imports" of `npm run check`. */
import { checkImports } from "./check-imports.js";

const problems = checkImports("src");
for (const problem of problems) console.error(problem);
process.exitCode = problems.length === 0 ? 0 : 1;
