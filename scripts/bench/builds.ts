/** Finds or makes the builds that run in a comparison. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempDisposableSync, readFileSync, renameSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { basename, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { printMessage } from "../../src/cli/output/print.ts";

export const ROOT = join(import.meta.dirname, "../..");
const CACHE = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "quire");

/** The entry points that a build ships. Scenarios use nothing else of it, because its other files may have moved. */
export interface Build {
  /** The path of its command line. */
  readonly program: string;
  /** The path of the Node that runs the command line. */
  readonly node: string;
  /** The URLs of `quiremq` and `quiremq/testing`. */
  readonly client: string;
  readonly testing: string;
}

export type Client = typeof import("../../src/client/index.ts");

/** @param folder a checkout after `npm run build` */
export function buildIn(folder: string): Build {
  const { bin, exports } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  const program = resolve(folder, bin.quire);
  if (!existsSync(program)) throw new Error(`${folder} is not built; run npm run build there`);
  const urlOf = (entry: string): string => pathToFileURL(resolve(folder, exports[entry]?.default ?? entry)).href;
  return { program, node: process.execPath, client: urlOf("."), testing: urlOf("./testing") };
}

/**
 * Returns the build of a checkout or a commit, this build with another Node, or else undefined. A commit is built once,
 * and kept in the cache.
 */
export function findBuild(name: string): Build | undefined {
  if (existsSync(join(name, "package.json"))) return buildIn(name);
  if (basename(name).startsWith("node") && statSync(name, { throwIfNoEntry: false })?.isFile())
    return { ...buildIn(ROOT), node: resolve(name) };
  const commit = git("rev-parse", "--verify", "--quiet", "--end-of-options", `${name}^{commit}`);
  if (commit === undefined) return undefined;
  return buildIn(
    cachedFolder(`build-${commit}`, 'git -C "$1" archive "$2" | tar -x && npm run --silent build', [ROOT, commit]),
  );
}

/** Returns the output of git, or undefined if it fails. */
export function git(...args: string[]): string | undefined {
  const { status, stdout } = spawnSync("git", args, { cwd: ROOT, encoding: "utf8" });
  return status === 0 ? stdout.trim() : undefined;
}

/**
 * Returns a folder in the cache, which a shell script fills once. The folder gets its name last, so that an interrupted
 * run leaves no incomplete one.
 */
export function cachedFolder(name: string, script: string, args: readonly string[]): string {
  const folder = join(CACHE, name);
  if (existsSync(folder)) return folder;
  printMessage(`Preparing ${folder} (once) …`);
  mkdirSync(CACHE, { recursive: true });
  using temporary = mkdtempDisposableSync(join(CACHE, "unfinished-"));
  const unfinished = temporary.path;
  const { status } = spawnSync("sh", ["-c", script, "sh", ...args], {
    cwd: unfinished,
    stdio: ["ignore", process.stderr.fd, "inherit"],
  });
  if (status !== 0) throw new Error(`could not prepare ${folder}`);
  renameSync(unfinished, folder);
  return folder;
}
