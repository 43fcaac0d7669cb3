import { spawnSync } from "node:child_process";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

const root = join(import.meta.dirname, "../..");

/** The data folders, backups, clients and brokers of these releases work with every later one. */
export const RELEASES = {
  "0.1.0": { commit: "3cdeabf", paths: "src proto package.json tsconfig.json", main: "main.js", compile: transpile },
  "0.2.0": {
    commit: "c0ded637",
    paths: "src proto scripts/lib package.json tsconfig.json",
    main: "quire.js",
    compile: transpileAndBundle,
  },
  "0.3.0": {
    commit: "5ad6bde8",
    paths: "src proto scripts package.json tsconfig.json",
    main: "quire.js",
    compile: (folder: string) => generateAndTranspile(folder, ["client/client", "node/broker", "testing/testing"]),
  },
  "0.4.0": {
    commit: "5ee9a457",
    paths: "src proto scripts package.json tsconfig.json",
    // Its `quire.js` only loads the bundled package, which is not built here.
    main: "program/main.js",
    compile: generateAndTranspile,
  },
  "0.5.0": {
    commit: "92f8b41f",
    paths: "src proto scripts package.json tsconfig.json",
    main: "program/main.js",
    compile: generateAndTranspile,
  },
} as const;

export type Release = keyof typeof RELEASES;

/** The release from which an upgrade rolls. */
export const LAST_RELEASE: Release = "0.5.0";

export interface ReleasedVersion {
  /** Contains its `src` and `dist`. */
  readonly folder: string;
  /** The main file of its command line. */
  readonly program: string;
  /** The module of its client. */
  readonly client: string;
}

/**
 * Returns a release, which is built from the git history once. Returns a text with the reason if that is not possible.
 */
export function releasedVersion(release: Release = "0.1.0"): ReleasedVersion | string {
  const { commit, main } = RELEASES[release];
  if (spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: root }).status !== 0)
    return `needs commit ${commit} in the git history`;
  const folder = join(root, "dist", `released-${commit}`);
  if (!existsSync(folder)) build(release, folder);
  return { folder, program: join(folder, "dist/src/cli", main), client: join(folder, "dist/src/client/index.js") };
}

/**
 * Returns a commit as its own lockfile and its own build script make it. The first call takes about a minute, and needs
 * the package registry.
 */
export function installedCommit(commit: string): ReleasedVersion {
  const folder = join(root, "dist", `installed-${commit}`);
  if (!existsSync(folder)) {
    const unfinished = `${folder}-${process.pid}`;
    mkdirSync(unfinished, { recursive: true });
    extract({ commit, paths: "." }, unfinished);
    run("npm", ["ci", "--ignore-scripts"], unfinished);
    run(process.execPath, ["scripts/build.mjs"], unfinished);
    renameSync(unfinished, folder);
  }
  const { bin } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  return { folder, program: join(folder, bin.quire), client: join(folder, "dist/src/client/index.js") };
}

/** Builds in a temporary folder and renames it at the end, because an interrupted build must not be used. */
function build(release: Release, folder: string): void {
  const { commit, paths, compile } = RELEASES[release];
  const unfinished = `${folder}-${process.pid}`;
  mkdirSync(unfinished, { recursive: true });
  try {
    // Today's dependencies include those that the tests load from a release.
    symlinkSync(join(root, "node_modules"), join(unfinished, "node_modules"));
    extract({ commit, paths }, unfinished);
    compile(unfinished);
    // Another test file may have built the same release in the meantime.
    if (!existsSync(folder)) renameSync(unfinished, folder);
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }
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

/**
 * Generates only the files that the tests load. The release has no console page, no gRPC reflection and no
 * `quiremq/testing` here.
 */
function transpileAndBundle(folder: string): void {
  transpile(folder);
  // The release's bundler of the client understands only the output of tsc.
  writeFileSync(join(folder, "dist/src/client/client-bundle.js"), 'export * from "./connect.js";');
  const script = `
    import { writeFileSync } from "node:fs";
    import { bundleBroker } from "./scripts/lib/bundles.mjs";
    import { writeDescriptors, writeGoogleFiles, writeMemberThread } from "./scripts/lib/generate.mjs";
    await writeDescriptors();
    writeGoogleFiles();
    for (const { path, text } of await bundleBroker()) writeFileSync(path, text);
    await writeMemberThread();`;
  run(process.execPath, ["--input-type=module", "--eval", script], folder);
}

/** The release has no console page and no gRPC reflection here. */
function generateAndTranspile(folder: string, bundles: readonly string[] = []): void {
  const generate = (calls: string): void =>
    run(
      process.execPath,
      ["--input-type=module", "--eval", `import * as generate from "./scripts/build/generate.mjs"; ${calls}`],
      folder,
    );
  generate("await generate.writeKafkaCodecs(); await generate.writeDescriptors(); generate.writeGoogleFiles();");
  transpile(folder);
  // The declaration of a bundle exports the same values from the original modules.
  for (const bundle of bundles) {
    copyFileSync(join(folder, `src/${bundle}-bundle.d.ts`), join(folder, `dist/src/${bundle}-bundle.js`));
  }
  generate("await generate.writeMemberThread();");
}

function run(command: string, args: readonly string[], cwd = root): void {
  const { status, stdout, stderr, error } = spawnSync(command, args, { cwd, encoding: "utf8" });
  if (status !== 0) throw new Error(`${command} failed with ${error ?? status}: ${stdout}${stderr}`);
}
