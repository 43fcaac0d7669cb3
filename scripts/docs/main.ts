/** The command `npm run docs`. It runs in the project's folder. */
import { writeFileSync } from "node:fs";
import { readCommandLine } from "../lib/command-line.ts";
import { referencePages } from "./reference-pages.ts";

readCommandLine("npm run docs\n\nUpdates the pages and tables of docs that come from the code. Has no options.");
for (const { path, text } of referencePages()) {
  writeFileSync(path, text);
  console.log(`wrote ${path}`);
}
