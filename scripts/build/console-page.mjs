// Builds the page of the console: one HTML file, and files in `assets` whose names contain a hash of their content.
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { brotliCompressSync, gzipSync } from "node:zlib";
import { root } from "../lib/project.mjs";
import { keepOnly, write } from "./files.mjs";
import { licencesOf } from "./generate.mjs";

const source = "src/console/web";
const target = `dist/${source}`;

/** The page may contain these sources. Everything else of the project is for Node. */
const BUNDLED =
  /^(src\/console\/web|src\/base|src\/protocols\/\w+\/(model|web)|node_modules)\/|^src\/installed\/web\.ts$/;

/** @param {(file: string) => boolean} isUnchanged */
export async function writeConsolePage(isUnchanged) {
  const { build } = await import("esbuild");
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: [`${source}/main.tsx`, `${source}/icon.svg`],
    entryNames: "[name]-[hash]",
    outdir: `${target}/assets`,
    bundle: true,
    format: "esm",
    target: "es2022",
    minify: true,
    legalComments: "none",
    jsx: "automatic",
    jsxImportSource: "preact",
    loader: { ".svg": "copy" },
    tsconfigRaw: {},
    write: false,
    metafile: true,
  });
  const foreign = Object.keys(metafile.inputs).find((file) => !BUNDLED.test(file));
  if (foreign !== undefined)
    throw new Error(`the console's page imports ${foreign}; it may import the values of ${BUNDLED.source} only`);

  const names = outputFiles.map(({ path }) => basename(path));
  const assets = outputFiles.flatMap(({ path, contents }) =>
    writeCompressed(`${target}/assets/${basename(path)}`, Buffer.from(contents), isUnchanged),
  );
  keepOnly(assets, `${target}/assets`);

  const asset = (/** @type {string} */ ending) => `/assets/${names.find((name) => name.endsWith(ending))}`;
  const html = readFileSync(join(root, source, "index.html"), "utf8");
  const page = html
    .replace("{icon}", asset(".svg"))
    .replace("{style}", asset(".css"))
    .replace("{script}", asset(".js"));
  return [
    ...assets,
    ...writeCompressed(`${target}/index.html`, Buffer.from(page), isUnchanged),
    write(`${target}/licenses.txt`, licencesOf(Object.keys(metafile.inputs))),
  ];
}

/**
 * Writes a file and its compressed forms, unless they are current: strong compression takes most of the time. Returns
 * their paths.
 *
 * @param {string} path
 * @param {Buffer} contents
 * @param {(file: string) => boolean} isUnchanged
 */
function writeCompressed(path, contents, isUnchanged) {
  const files = [path, `${path}.br`, `${path}.gz`];
  if (files.every(isUnchanged) && readFileSync(join(root, path)).equals(contents)) return files;
  return [
    write(path, contents),
    write(`${path}.br`, brotliCompressSync(contents)),
    write(`${path}.gz`, gzipSync(contents, { level: 9 })),
  ];
}
