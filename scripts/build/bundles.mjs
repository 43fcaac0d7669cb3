// Creates the modules that the files `src/*/*-bundle.d.ts` declare, for the tests and commands of a clone. Dependencies are not part of them.
import { readFileSync } from "node:fs";
import { dirname, join, relative, sep } from "node:path";
import { root } from "../lib/project.mjs";
import { filesIn } from "./files.mjs";

const SOURCE = join(root, "dist", "src");
/** The command line loads these folders too. A second copy of their classes would break `instanceof`. */
const SHARED_FOLDERS = ["base", "server/config", "server/observe"];

/** Returns the modules that find files relative to their own place, as absolute paths. @param {readonly string[]} files */
export const placedAmong = (files) =>
  files.map((file) => join(root, file)).filter((file) => file.endsWith(".js") && readFileSync(file).includes("import.meta"));

/** Returns the files of the broker's bundle. @param {readonly string[]} placed */
export const bundleBroker = (placed) =>
  bundle(
    join(SOURCE, "node", "broker.js"),
    "broker-bundle.js",
    (file) => placed.includes(file) || SHARED_FOLDERS.some((folder) => file.startsWith(join(SOURCE, folder, sep))),
  );

/** Returns the files of the client's bundle. @param {readonly string[]} placed */
export const bundleClient = (placed) => bundleBesideIndex(join(SOURCE, "client", "connect.js"), "client-bundle.js", (file) => placed.includes(file));

/** Returns the files of the test cluster's bundle, which contains the broker and the client. It leaves out the listeners, which its options cannot turn on. */
export const bundleTesting = (/** @type {readonly string[]} */ placed) =>
  bundleBesideIndex(join(SOURCE, "testing", "start-test-cluster.js"), "testing-bundle.js", (file) => placed.includes(file) || isListener(file));

/** @param {string} file */
const isListener = (file) => /^protocols\/\w+\/listener\//.test(relative(SOURCE, file).replaceAll(sep, "/"));

/**
 * Shares the modules of the client's public index, whose classes programs test with `instanceof`.
 *
 * @param {string} entry
 * @param {string} name
 * @param {(file: string) => boolean} isLeftOut
 */
function bundleBesideIndex(entry, name, isLeftOut) {
  const shared = importedBy(join(SOURCE, "client", "index.js"));
  // Only clients with consumers or workers load this large module.
  shared.add(join(SOURCE, "client", "consume", "member-thread-program.js"));
  return bundle(entry, name, (file) => shared.has(file) || isLeftOut(file));
}

/**
 * Returns a compiled module and all modules of the project that it loads with static imports.
 *
 * @param {string} entry
 */
function importedBy(entry) {
  const files = new Set([entry]);
  // Iterating a set includes the elements that are added meanwhile.
  for (const file of files) {
    for (const [, path = ""] of readFileSync(file, "utf8").matchAll(/^(?:import|export) (?:.* from )?"(\.[^"]+)";/gm)) files.add(join(dirname(file), path));
  }
  return files;
}

/**
 * Returns a module for the folder of `entry`, and its source map if it has one. Leaves out the shared modules.
 *
 * @param {string} entry
 * @param {string} name
 * @param {(file: string) => boolean} isShared
 */
async function bundle(entry, name, isShared) {
  const modules = filesIn("dist/src").flatMap((file) => (file.endsWith(".js") ? [join(root, file)] : []));
  const external = modules.filter((file) => file !== entry && isShared(file));
  const { build } = await import("esbuild");
  const { outputFiles } = await build({
    absWorkingDir: SOURCE,
    entryPoints: [entry],
    outfile: join(dirname(entry), name),
    // Lets a program's stack traces and debugger show the TypeScript files of the client.
    sourcemap: name === "client-bundle.js",
    sourcesContent: false,
    bundle: true,
    platform: "node",
    format: "esm",
    target: "node20",
    packages: "external",
    write: false,
    external,
  });
  return outputFiles;
}
