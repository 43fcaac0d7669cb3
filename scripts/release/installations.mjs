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
 * Installs both packages into a new project with the latest pnpm, as the manual says. Returns its folder.
 * @param {string} work a temporary folder
 * @param {{ client: string, quire: string }} tarballs
 */
export function installWithPnpm(work, { client, quire }) {
  const pnpm = join(installInto(join(work, "pnpm-itself"), ["pnpm@latest"]), "node_modules/.bin/pnpm");
  const folder = join(work, "pnpm");
  cpSync(join(root, "test", "release", "project"), folder, { recursive: true });
  const places = [`--dir=${folder}`, `--store-dir=${join(work, "pnpm-store")}`];
  run(pnpm, ["add", ...places, client], { quiet: true });
  // pnpm fails unless the user decides on each install script. These come with `level` and `@grpc/proto-loader`.
  run(pnpm, ["add", ...places, "--allow-build=classic-level", "--allow-build=protobufjs", quire], { quiet: true });
  return folder;
}

/**
 * @param {{ client: string, both: string, programs: readonly string[] }} installations see
 *   test/release/check-installed.ts
 */
export function checkInstalled(installations) {
  run(process.execPath, ["--test-reporter=spec", "test/release/check-installed.ts", JSON.stringify(installations)]);
}
