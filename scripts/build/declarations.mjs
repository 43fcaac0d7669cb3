// Writes the declarations of the packages.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, posix } from "node:path";
import { readManifest, root, startTool } from "../lib/project.mjs";
import { filesIn, write } from "./files.mjs";

/** @param {Record<string, { types?: string }>} exports */
export const declarationsOf = (exports) => Object.values(exports).flatMap(({ types }) => types ?? []);

/** @param {string} declaration a path in `dist` */
export const sourceOf = (declaration) => posix.relative("dist", declaration).replace(/\.d\.ts$/, ".ts");

/**
 * Writes the declarations that the entry points need, without the parts that are marked as internal. The package ships
 * every declaration in `dist/src`.
 */
export async function writeDeclarations() {
  const { publicDeclarations } = await import("./public-declarations.mjs");
  const entryPoints = declarationsOf(readManifest().exports);
  // tsc also declares every module that only the code of an entry point imports, such as the broker.
  const folder = mkdtempSync(join(tmpdir(), "quire-declarations-"));
  try {
    await declare(entryPoints.map(sourceOf), join(folder, "dist"));
    const written = [...publicDeclarations(entryPoints, folder)].map(([file, text]) => write(file, text));
    for (const file of filesIn("dist/src"))
      if (file.endsWith(".d.ts") && !written.includes(file)) rmSync(join(root, file));
    return written;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Runs tsc with the settings of tsconfig.json, but without a type check.
 *
 * @param {readonly string[]} sources
 * @param {string} outDir
 */
async function declare(sources, outDir) {
  const config = {
    extends: "../tsconfig.json",
    compilerOptions: {
      noEmit: false,
      noCheck: true,
      incremental: false,
      tsBuildInfoFile: null,
      declaration: true,
      emitDeclarationOnly: true,
      stripInternal: true,
      outDir,
    },
    include: [],
    files: sources.map((file) => `../${file}`),
  };
  const configFile = write(`dist/tsconfig-declarations-${process.pid}.json`, JSON.stringify(config));
  try {
    await startTool("tsc", ["--project", configFile]);
  } finally {
    rmSync(join(root, configFile));
  }
}
