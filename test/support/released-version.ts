/** Builds earlier releases from the git history. Each gets the libraries of its own lockfile, from the registry. */
import { spawnSync } from "node:child_process";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

const root = join(import.meta.dirname, "../..");

/** The data folders and backups of these releases open with every later one. */
export const RELEASES = {
  "0.1.0": { commit: "3cdeabf" },
  "0.2.0": { commit: "c0ded637" },
  "0.3.0": { commit: "5ad6bde8" },
  "0.4.0": { commit: "5ee9a457" },
  "0.5.0": { commit: "92f8b41f" },
} as const;

export type Release = keyof typeof RELEASES;

/** The release from which an upgrade rolls. */
export const LAST_RELEASE = "0.5.0" satisfies Release;

/** The releases that tests in CI run. Their builds lack the bundles, so modules that export the same stand in. */
const QUICK_BUILDS = {
  "0.3.0": {
    main: "quire.js",
    standIns(folder: string): void {
      // The declaration of a bundle exports the same values from the original modules.
      for (const bundle of ["client/client", "node/broker", "testing/testing"])
        copyFileSync(join(folder, `src/${bundle}-bundle.d.ts`), join(folder, `dist/src/${bundle}-bundle.js`));
    },
  },
  "0.5.0": {
    main: "program/main.js",
    standIns(folder: string): void {
      mkdirSync(join(folder, "dist/package"));
      const source = 'import "../src/core/storage/database/level/level-program.js";';
      writeFileSync(join(folder, "dist/package/level-program.js"), source);
    },
  },
};

const INSTALL = ["ci", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"];
const CLIENT = "dist/src/client/index.js";

export interface ReleasedVersion {
  /** Contains its `src` and `dist`. */
  readonly folder: string;
  /** The main file of its command line. */
  readonly program: string;
  /** The module of its client. */
  readonly client: string;
}

/** Returns a release, which is built once. Returns a text with the reason if the git history lacks it. */
export function releasedVersion(release: keyof typeof QUICK_BUILDS): ReleasedVersion | string {
  const { commit } = RELEASES[release];
  if (spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: root }).status !== 0)
    return `needs commit ${commit} in the git history`;
  const { main, standIns } = QUICK_BUILDS[release];
  const folder = buildOnce(`released-${commit}`, (unfinished) => buildQuickly(commit, unfinished, standIns));
  return { folder, program: join(folder, "dist/src/cli", main), client: join(folder, CLIENT) };
}

/** Returns a commit as its own build script makes it. The first call takes about a minute. */
export function installedCommit(commit: string): ReleasedVersion {
  const folder = buildOnce(`installed-${commit}`, (unfinished) => {
    // Biome refuses to check a tree that contains a second configuration.
    extract({ commit, paths: ". ':!biome.json'" }, unfinished);
    run("npm", INSTALL, unfinished);
    run(process.execPath, ["scripts/build.mjs"], unfinished);
  });
  const { bin } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  return { folder, program: join(folder, bin.quire), client: join(folder, CLIENT) };
}

/** Builds in a temporary folder and renames it at the end, because an interrupted build must not be used. */
function buildOnce(name: string, build: (folder: string) => void): string {
  const folder = join(root, "dist", name);
  if (existsSync(folder)) return folder;
  const unfinished = `${folder}-${process.pid}`;
  mkdirSync(unfinished, { recursive: true });
  try {
    build(unfinished);
    // Another test file may have built the same release in the meantime.
    if (!existsSync(folder)) renameSync(unfinished, folder);
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }
  return folder;
}

/** Builds only the broker, the command line and the client, without the console's page and gRPC reflection. */
function buildQuickly(commit: string, folder: string, standIns: (folder: string) => void): void {
  const generate = (calls: string): void =>
    run(
      process.execPath,
      ["--input-type=module", "--eval", `import * as generate from "./scripts/build/generate.mjs"; ${calls}`],
      folder,
    );
  extract({ commit, paths: "src proto scripts package.json package-lock.json tsconfig.json" }, folder);
  run("npm", INSTALL, folder);
  generate("await generate.writeMessageTypes(); await generate.writeKafkaCodecs();");
  generate("await generate.writeDescriptors(); generate.writeGoogleFiles();");
  transpile(folder);
  standIns(folder);
  generate("await generate.writeMemberThread();");
}

export function extract({ commit, paths }: { commit: string; paths: string }, folder: string): void {
  run("sh", ["-c", `git -C "$0" archive ${commit} ${paths} | tar -x -C "$1"`, root, folder]);
}

/**
 * Checks no types: that takes several times as long, and the types of a release need not match today's dependencies.
 */
export function transpile(folder: string, sources = "src"): void {
  const { buildSync } = createRequire(import.meta.url)("esbuild") as typeof import("esbuild");
  const entryPoints = readdirSync(join(folder, sources), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".ts") && !file.endsWith(".d.ts"))
    .map((file) => join(sources, file));
  buildSync({
    absWorkingDir: folder,
    entryPoints,
    outbase: ".",
    outdir: "dist",
    format: "esm",
    platform: "node",
    target: "es2023",
  });
}

function run(command: string, args: readonly string[], cwd = root): void {
  const { status, stdout, stderr, error } = spawnSync(command, args, { cwd, encoding: "utf8" });
  if (status !== 0) throw new Error(`${command} failed with ${error ?? status}: ${stdout}${stderr}`);
}
