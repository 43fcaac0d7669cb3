// Installs dependencies if necessary, and brings dist up to date. Prints only errors. Other scripts import this one.
// Only `--check-types`, which `npm run build` passes, checks the types: the output is the same without it.
import { buildAll } from "./build/build-all.mjs";
import { ensureInstalled, requireNode } from "./lib/project.mjs";

requireNode();
ensureInstalled();
try {
  await buildAll({ checksTypes: process.argv.includes("--check-types") });
} catch (thrown) {
  console.error(thrown.message);
  process.exit(1);
}
