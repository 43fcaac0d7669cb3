// Finds the programs that a release needs.
import { spawnSync } from "node:child_process";
import { homedir } from "node:os";
import { join } from "node:path";
import { run } from "../lib/project.mjs";

const CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "quire");

/** Returns undefined if the program is missing or fails. @param {string} program @param {readonly string[]} args */
export function outputOf(program, ...args) {
  const { status, stdout } = spawnSync(program, args, { encoding: "utf8" });
  return status === 0 ? stdout.trim() : undefined;
}

/** Downloads a missing Helm from conda-forge, and keeps it in the user's cache. */
export function findHelm() {
  const folder = join(CACHE, "helm");
  const cached = join(folder, "bin", "helm");
  const found = ["helm", cached].find((program) => outputOf(program, "version"));
  if (found !== undefined) return found;
  if (outputOf("micromamba", "--version") === undefined)
    refuse("helm is missing; put it on the PATH, or install micromamba, which downloads it");
  run("micromamba", ["create", "--yes", "--prefix", folder, "--channel", "conda-forge", "kubernetes-helm"], {
    quiet: true,
  });
  return cached;
}

/** @param {string} message */
export function refuse(message) {
  console.error(message);
  process.exit(2);
}
