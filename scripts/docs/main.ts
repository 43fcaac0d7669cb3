/** The command `npm run docs`. It runs in the project's folder. */
import { writeFileSync } from "node:fs";
import { referencePages } from "./reference-pages.js";

for (const { path, text } of referencePages()) {
  writeFileSync(path, text);
  console.log(`wrote ${path}`);
}
