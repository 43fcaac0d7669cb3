// The three runs of tsc. They are separate because the JavaScript takes the least time, and most commands need no type
// check.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, posix } from "node:path";
import { readManifest, root, startTool } from "../lib/project.mjs";
import { filesIn, write } from "./files.mjs";

export const SOURCE_FOLDERS = ["src", "test", "scripts", "examples"];

/**
 * Whether Node runs this file. The console's page is bundled from its sources, and only its model runs in tests. The
 * Nest application has its own settings.
 */
const isForNode = (/** @type {string} */ file) =>
  /(?<!\.d)\.ts$/.test(file) &&
  !/^(src\/console\/web\/(?!model\/)|src\/installed\/web\.ts|test\/client\/frameworks\/nest-app\/)/.test(file);

/** @param {string} source @param {string} ending */
const outputOf = (source, ending) => `dist/${source.replace(/\.ts$/, ending)}`;

/** @param {readonly string[]} files */
export const modulesAmong = (files) =>
  files.filter((file) => isForNode(file) && !file.startsWith("src/wire/generated/"));

/**
 * Compiles the modules that have changed. With `isolatedModules` and `verbatimModuleSyntax`, the JavaScript of a module
 * depends on no other file.
 *
 * @param {readonly string[]} modules
 * @param {(file: string) => boolean} isUnchanged
 */
export async function writeJavaScript(modules, isUnchanged) {
  const outputsOf = (/** @type {string} */ source) => [outputOf(source, ".js"), outputOf(source, ".js.map")];
  const changed = modules.filter((source) => ![source, ...outputsOf(source)].every(isUnchanged));
  if (changed.length > 0)
    await emit("javascript", changed, { declaration: false, noResolve: true, types: [], lib: ["es5"] });
  return modules.flatMap(outputsOf);
}

/**
 * Writes the declarations that the entry points need, without the parts that are marked as internal. The package ships
 * every declaration in `dist/src`.
 */
export async function writeDeclarations() {
  const { publicDeclarations } = await import("./public-declarations.mjs");
  const entryPoints = declarationsOf(readManifest().exports);
  const sources = entryPoints.map((file) => `${posix.relative("dist", file).slice(0, -".d.ts".length)}.ts`);
  // tsc also declares every module that only the code of an entry point imports, such as the broker.
  const folder = mkdtempSync(join(tmpdir(), "quire-declarations-"));
  try {
    await emit("declarations", sources, {
      declaration: true,
      emitDeclarationOnly: true,
      stripInternal: true,
      outDir: join(folder, "dist"),
    });
    const written = [...publicDeclarations(entryPoints, folder)].map(([file, text]) => write(file, text));
    for (const file of filesIn("dist/src"))
      if (file.endsWith(".d.ts") && !written.includes(file)) rmSync(join(root, file));
    return written;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** @param {Record<string, { types?: string }>} exports */
export const declarationsOf = (exports) => Object.values(exports).flatMap(({ types }) => types ?? []);

export async function checkTypes() {
  await startTool("tsc", ["--project", "."]);
  return [];
}

/**
 * Runs tsc with the settings of tsconfig.json, but without a type check.
 *
 * @param {string} name
 * @param {readonly string[]} files
 * @param {object} options
 */
async function emit(name, files, options) {
  const compilerOptions = { noEmit: false, noCheck: true, incremental: false, tsBuildInfoFile: null, ...options };
  const config = {
    extends: "../tsconfig.json",
    compilerOptions,
    include: [],
    files: files.map((file) => `../${file}`),
  };
  const configFile = write(`dist/tsconfig-${name}-${process.pid}.json`, JSON.stringify(config));
  try {
    await startTool("tsc", ["--project", configFile]);
  } finally {
    rmSync(join(root, configFile));
  }
}

/**
 * Removes compiled files without a source. Otherwise a deleted test would still run.
 *
 * @param {readonly string[]} sources
 */
export function removeLeftovers(sources) {
  const stems = new Set(
    sources.filter((file) => file.endsWith(".ts")).map((file) => `dist/${file.replace(/(\.d)?\.ts$/, "")}`),
  );
  for (const file of filesIn(...SOURCE_FOLDERS.map((folder) => `dist/${folder}`))) {
    const stem = /^(.+?)(\.d\.ts|\.js\.map|\.js)$/.exec(file)?.[1];
    if (stem !== undefined && !stems.has(stem) && !file.startsWith("dist/src/console/web/assets/"))
      rmSync(join(root, file), { force: true });
  }
}
