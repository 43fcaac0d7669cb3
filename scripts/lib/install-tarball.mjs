import { chmodSync, copyFileSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { root, run } from "./project.mjs";

/**
 * Unpacks the output of `npm pack` into `folder`, and installs its dependencies in the versions of this project's
 * lockfile, for the processor of this machine.
 * @param {string} tarball
 * @param {string} folder
 * @returns {{ version: string, bin: { quire: string } }} its package.json
 */
export function installTarball(tarball, folder) {
  mkdirSync(folder, { recursive: true });
  run(
    "tar",
    [
      "--extract",
      "--file",
      resolve(tarball),
      "--directory",
      resolve(folder),
      "--strip-components=1",
      "--no-same-owner",
    ],
    { quiet: true },
  );
  const lockfile = join(folder, "package-lock.json");
  copyFileSync(join(root, "package-lock.json"), lockfile);
  run(
    "npm",
    [
      "ci",
      "--prefix",
      resolve(folder),
      "--omit=dev",
      "--ignore-scripts",
      "--prefer-offline",
      "--no-audit",
      "--no-fund",
    ],
    { quiet: true },
  );
  rmSync(lockfile);
  const manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  chmodSync(join(folder, manifest.bin.quire), 0o755);
  return manifest;
}
