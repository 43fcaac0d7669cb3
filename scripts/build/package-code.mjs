// Creates the code that a package ships: chunks that contain each module once. README.md explains their formats.
import { isBuiltin } from "node:module";
import { basename } from "node:path";
import { root } from "../lib/project.mjs";
import { sourceOf } from "./declarations.mjs";
import { libraryOf } from "./libraries.mjs";

export const PACKAGE_FOLDER = "dist/package";

const NODE_CHECK = { in: "src/base/require-node.ts", out: "require-node" };
/** An entry point checks the version of Node, and then loads its code from the chunk with this suffix. */
const CODE_SUFFIX = "-code";

/** The modules that run as a process or thread, or that Node preloads. Each keeps its file name. */
const PROGRAMS = [
  "cli/program/quire",
  "cli/program/main",
  "console/server/console-thread",
  "core/storage/database/level/level-program",
  "tools/bench/probes/probe-program",
  "tools/bench/workers/worker-program",
];

/**
 * Returns the text of each file by its path, and the names of the packages that these files import.
 *
 * @param {{ exports: object, bin?: object, dependencies: object, peerDependencies: object }} manifest
 * @param {object} contents
 * @param {readonly string[]} contents.libraries the libraries that the package contains
 */
export async function packageCode(manifest, { libraries }) {
  const { asCommonJs, asModule, withSpecifiers } = await import("./chunk-formats.mjs");
  const entries = Object.values(manifest.exports).flatMap(({ types, require }) =>
    require === undefined ? [] : [{ in: sourceOf(types), out: `${basename(require, ".cjs")}${CODE_SUFFIX}` }],
  );
  const programs =
    manifest.bin === undefined ? [] : PROGRAMS.map((module) => ({ in: `src/${module}.ts`, out: basename(module) }));
  const chunks = await split([NODE_CHECK, ...entries, ...programs]);

  const commonJs = new Set([NODE_CHECK, ...entries].map(({ out }) => `./${out}.js`));
  // Iterating a set includes the elements that are added meanwhile.
  for (const name of commonJs)
    for (const specifier of chunks.get(name).imported) if (chunks.has(specifier)) commonJs.add(specifier);
  const renamed = (/** @type {string} */ specifier) =>
    commonJs.has(specifier) ? `./${basename(specifier, ".js")}.cjs` : specifier;
  const requireOwn = (/** @type {string} */ specifier) => {
    if (commonJs.has(specifier)) return `require("${renamed(specifier)}")`;
    const library = libraryOf(specifier, libraries);
    return library && `require("../libraries/${library}.cjs")["${specifier}"]()`;
  };

  const files = new Map();
  for (const [name, { text }] of chunks)
    files.set(pathOf(renamed(name)), (commonJs.has(name) ? asCommonJs : asModule)(text, requireOwn));
  for (const { out } of entries) {
    const { text, imported, exported } = chunks.get(`./${out}.js`);
    const name = out.slice(0, -CODE_SUFFIX.length);
    files.set(
      pathOf(`${name}.cjs`),
      `"use strict";\nrequire("./${NODE_CHECK.out}.cjs");\nmodule.exports = require("./${out}.cjs");\n`,
    );
    // `require` of an ES module such as Nest 12 fails while an `import()` is loading that module, so an entry point
    // that imports a framework keeps its code.
    const importsFramework = imported.some((specifier) => specifier in manifest.peerDependencies);
    files.set(
      pathOf(`${name}.js`),
      importsFramework
        ? `import "./${NODE_CHECK.out}.cjs";\n${withSpecifiers(text, renamed)}`
        : `export { ${exported.join(", ")} } from "./${name}.cjs";\n`,
    );
  }

  const foreign = [...chunks.values()]
    .flatMap(({ imported }) => imported)
    .filter((each) => !chunks.has(each) && !isBuiltin(each) && !libraryOf(each, libraries));
  const missing = foreign.find(
    (each) => !(packageOf(each) in { ...manifest.dependencies, ...manifest.peerDependencies }),
  );
  if (missing !== undefined)
    throw new Error(
      `src imports ${missing}; add it to the dependencies in package.json, or to scripts/build/libraries.mjs`,
    );
  return { files, packages: new Set(foreign.map(packageOf)) };
}

/** @param {string} chunk */
const pathOf = (chunk) => `${PACKAGE_FOLDER}/${basename(chunk)}`;

/** @param {string} specifier */
const packageOf = (specifier) => specifier.split("/", specifier.startsWith("@") ? 2 : 1).join("/");

/**
 * Returns the chunks as ES modules, by the specifiers with which they import each other.
 *
 * @param {{ in: string, out: string }[]} entryPoints
 */
async function split(entryPoints) {
  const { build } = await import("esbuild");
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints,
    outdir: PACKAGE_FOLDER,
    bundle: true,
    splitting: true,
    platform: "node",
    format: "esm",
    target: "node26",
    packages: "external",
    write: false,
    metafile: true,
  });
  const chunks = outputFiles.map(({ path, text }) => {
    const { imports, exports } = metafile.outputs[pathOf(path)];
    return [
      `./${basename(path)}`,
      {
        text,
        imported: imports.map((each) => (each.external ? each.path : `./${basename(each.path)}`)),
        exported: exports,
      },
    ];
  });
  return new Map(chunks);
}
