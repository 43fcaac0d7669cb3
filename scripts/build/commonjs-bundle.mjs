// Creates the entry points for loaders that cannot `require` an ES module, above all Jest in its default mode. Node itself never loads them, because the
// condition `module-sync` comes before `require` in package.json. A process therefore has only one copy of each class.
import { readFileSync } from "node:fs";
import { basename, dirname, join, relative, sep } from "node:path";
import { root } from "../lib/project.mjs";

const FOLDER = join(root, "dist", "src", "commonjs");

/**
 * Returns the text of each file by its path. All entry points share one bundle, which runs a module only when an entry point that needs it is loaded.
 *
 * @returns {Promise<Map<string, string>>}
 */
export async function bundleCommonJs() {
  const { build } = await import("esbuild");
  /** @type {{ exports: Record<string, { types: string, require?: string }> }} */
  const { exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const entries = Object.values(exports).flatMap(({ types, require }) =>
    require === undefined ? [] : [{ name: basename(require, ".cjs"), module: types.replace(/\.d\.ts$/, ".js") }],
  );
  const { outputFiles } = await build({
    absWorkingDir: root,
    stdin: { resolveDir: root, contents: entries.map(({ name, module }) => `exports.${name} = () => require("${module}");`).join("\n") },
    banner: { js: '"use strict";' },
    bundle: true,
    platform: "node",
    format: "cjs",
    target: "node20",
    // Jest refuses `import()` unless Node has an experimental flag.
    supported: { "dynamic-import": false },
    packages: "external",
    write: false,
    plugins: [
      { name: "no inner bundles", setup: (bundler) => bundler.onLoad({ filter: /-bundle\.js$/ }, declarationOf) },
      { name: "own place", setup: (bundler) => bundler.onLoad({ filter: /\.js$/ }, withOwnPlace) },
    ],
  });
  const files = new Map([[join(FOLDER, "bundle.cjs"), outputFiles[0]?.text ?? ""]]);
  for (const { name } of entries) files.set(join(FOLDER, `${name}.cjs`), `module.exports = require("./bundle.cjs").${name}();\n`);
  return files;
}

/**
 * Replaces a generated bundle with its declaration, which exports the same from the original modules. Otherwise the client would be included twice.
 *
 * @param {import("esbuild").OnLoadArgs} loaded
 */
function declarationOf({ path }) {
  const declaration = join(root, relative(join(root, "dist"), path)).replace(/\.js$/, ".d.ts");
  return { contents: readFileSync(declaration, "utf8"), resolveDir: dirname(path) };
}

/**
 * Replaces `import.meta.url`, which CommonJS lacks, with the address of the original module.
 *
 * @param {import("esbuild").OnLoadArgs} loaded
 */
function withOwnPlace({ path }) {
  const place = `require("node:url").pathToFileURL(__dirname + "/${relative(FOLDER, path).replaceAll(sep, "/")}").href`;
  return { contents: readFileSync(path, "utf8").replaceAll("import.meta.url", place), resolveDir: dirname(path) };
}
