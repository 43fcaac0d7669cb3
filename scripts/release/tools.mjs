// Finds the programs that a release needs. Missing ones come from conda-forge, and are kept in the user's cache.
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

/** @param {number} major @param {readonly string[]} given */
export function findNode(major, given) {
  const fits = (/** @type {string} */ program) => outputOf(program, "--version")?.startsWith(`v${major}.`);
  const cached = join(CACHE, `node-${major}`, "bin", "node");
  return (
    [...given, process.execPath, cached].find(fits) ??
    install(cached, `nodejs=${major}`, `Node ${major} is missing; pass its program with --node`)
  );
}

export function findHelm() {
  const cached = join(CACHE, "helm", "bin", "helm");
  return (
    ["helm", cached].find((program) => outputOf(program, "version")) ??
    install(cached, "kubernetes-helm", "helm is missing; put it on the PATH")
  );
}

/** @param {string} program @param {string} condaPackage @param {string} problem */
function install(program, condaPackage, problem) {
  if (outputOf("micromamba", "--version") === undefined)
    refuse(`${problem}, or install micromamba, which downloads it`);
  run(
    "micromamba",
    ["create", "--yes", "--prefix", join(program, "..", ".."), "--channel", "conda-forge", condaPackage],
    { quiet: true },
  );
  return program;
}

/** @param {string} message */
export function refuse(message) {
  console.error(message);
  process.exit(2);
}
