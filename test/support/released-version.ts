import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../../..", import.meta.url));

/** The data folders, backups, clients and brokers of these releases work with every later one. */
const RELEASES = {
  "0.1.0": { commit: "3cdeabf", paths: "src proto package.json tsconfig.json", main: "main.js", compile: compileWithTsc },
  "0.2.0": {
    commit: "c0ded637",
    paths: "src proto scripts/lib package.json tsconfig.json buf.yaml",
    main: "quire.js",
    compile: compileAndBundle,
  },
} as const;

type Release = keyof typeof RELEASES;

export interface ReleasedVersion {
  /** The main file of its command line. */
  readonly program: string;
  /** The module of its client. */
  readonly client: string;
}

/** Returns a release, which is built from the git history once. Returns a text with the reason if that is not possible. */
export function releasedVersion(release: Release = "0.1.0"): ReleasedVersion | string {
  const { commit, main } = RELEASES[release];
  if (spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: root }).status !== 0) return `needs commit ${commit} in the git history`;
  const folder = join(root, "dist", `released-${commit}`);
  if (!existsSync(folder)) build(release, folder);
  return { program: join(folder, "dist/src/cli", main), client: join(folder, "dist/src/client/index.js") };
}

/** Builds in a temporary folder and renames it at the end, because an interrupted build must not be used. */
function build(release: Release, folder: string): void {
  const { commit, paths, compile } = RELEASES[release];
  const unfinished = `${folder}-${process.pid}`;
  mkdirSync(unfinished, { recursive: true });
  try {
    // Today's dependencies include those that the tests load from a release.
    symlinkSync(join(root, "node_modules"), join(unfinished, "node_modules"));
    run("sh", ["-c", `git -C "$0" archive ${commit} ${paths} | tar -x -C "$1"`, root, unfinished]);
    compile(unfinished);
    // Another test file may have built the same release in the meantime.
    if (!existsSync(folder)) renameSync(unfinished, folder);
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }
}

function compileWithTsc(folder: string): void {
  run(join(root, "node_modules/.bin/tsc"), ["-p", folder]);
}

/** The build script of the release would also install packages and bundle the console, which no test needs. */
function compileAndBundle(folder: string): void {
  const tool = (name: string, ...args: string[]): void => run(join(root, "node_modules/.bin", name), args, folder);
  // The types of a release need not match today's dependencies.
  tool("tsc", "-p", ".", "--noCheck", "--declaration", "false");
  tool("buf", "build", "--path=proto/quire/v1", "--path=proto/google/rpc", "--output=dist/src/rpc/protocol.binpb");
  tool("buf", "build", "node_modules/grpc-health-check/proto", "--output=dist/src/rpc/health.binpb");
  const steps = ["writeDescriptors", "writeGoogleFiles", "writeBundles", "writeMemberThread"].map((step) => `await generate.${step}();`);
  run(process.execPath, ["--input-type=module", "--eval", `import * as generate from "./scripts/lib/generate.mjs"; ${steps.join(" ")}`], folder);
}

function run(command: string, args: readonly string[], cwd = root): void {
  const { status, stdout, stderr, error } = spawnSync(command, args, { cwd, encoding: "utf8" });
  if (status !== 0) throw new Error(`${command} failed with ${error ?? status}: ${stdout}${stderr}`);
}
