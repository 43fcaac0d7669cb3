// Installs the tarballs outside the clone like a user, and runs test/release against them.
import { cpSync } from "node:fs";
import { join } from "node:path";
import { root, run } from "../lib/project.mjs";

/**
 * Installs packages into a new project. Returns its folder.
 * @param {string} folder
 * @param {readonly string[]} packages
 */
export function installInto(folder, packages) {
  cpSync(join(root, "test", "release", "project"), folder, { recursive: true });
  // Without the lockfile, so the dependencies have the versions that users get today.
  run("npm", ["install", "--prefix", folder, "--no-audit", "--no-fund", ...packages], { quiet: true });
  return folder;
}

/**
 * @param {string} node the program of the release of Node to check
 * @param {{ client: string, both: string, programs: readonly string[] }} installations see
 *   test/release/check-installed.ts
 */
export function checkInstalled(node, installations) {
  run(node, ["--test-reporter=spec", "dist/test/release/check-installed.js", JSON.stringify(installations)]);
}
