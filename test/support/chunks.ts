/** Inspects the chunks that the package ships. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";

const FOLDER = resolve("dist/package");

/** Returns the modules in a chunk, as paths below `src` without an ending. */
export const modulesIn = (chunk: string): string[] =>
  [...readFileSync(chunk, "utf8").matchAll(/^\/\/ src\/(.+)\.ts$/gm)].map(([, path = ""]) => path);

/** Returns the absolute path of the chunk that contains a module. */
export function chunkWith(module: string): string {
  const chunks = readdirSync(FOLDER).map((name) => join(FOLDER, name));
  return chunks.find((chunk) => modulesIn(chunk).includes(module)) ?? assert.fail(`no chunk contains ${module}`);
}

/** Returns the chunks that a CommonJS program has loaded at its end. */
export function chunksLoadedBy(program: string): string[] {
  const report = 'process.on("exit", () => console.log(JSON.stringify(Object.keys(require.cache))));';
  const files: string[] = JSON.parse(
    execFileSync(process.execPath, ["--eval", report + program], { encoding: "utf8" }),
  );
  return files.filter((file) => dirname(file) === FOLDER);
}
