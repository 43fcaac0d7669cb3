/** Finds the tests, and writes the programs that run them. */
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Group } from "./run-group.ts";

export const ROOT = join(import.meta.dirname, "../..");

/** Returns the paths of the source files, as a user types them. */
export function testFilesIn(folder: string): string[] {
  return readdirSync(join(folder, "test"), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".test.ts"))
    .map((file) => `test/${file.replaceAll("\\", "/")}`);
}

export const locatedFiles = (folder: string, files: readonly string[]): Group["files"] =>
  Object.fromEntries(files.map((file) => [file, join(folder, file)]));

/**
 * Writes the program that runs a group, and returns its path. The report shows that path if the process itself fails,
 * so it names the first file.
 */
export function writeProgram(scratch: string, group: Group): string {
  const files = Object.keys(group.files);
  const program = join(scratch, `${files[0]}-and-${files.length - 1}-more.mjs`);
  mkdirSync(dirname(program), { recursive: true });
  writeFileSync(
    program,
    `import { runGroup } from ${JSON.stringify(new URL("run-group.ts", import.meta.url))};\n` +
      `runGroup(${JSON.stringify(group)});\n`,
  );
  return program;
}
