import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { type TestContext, test } from "node:test";
import { entryPoints, packedFiles } from "../support/packed-files.ts";

/** The oldest release that `@types/node` supports. */
const TYPESCRIPT = "5.6.3";

function run(command: string, args: readonly string[]): { readonly code: number | null; readonly output: string } {
  const { status, stdout } = spawnSync(command, args, {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "ignore"],
    maxBuffer: 16 * 1024 * 1024,
  });
  return { code: status, output: stdout };
}

/** Checks that the files compile with this release. The libraries of TypeScript itself need no check. */
function assertCompiles(context: TestContext, release: string, args: readonly string[]): void {
  const tsc = ["--yes", `--package=typescript@${release}`, "--", "tsc"];
  const options = [
    "--noEmit",
    "--strict",
    "--skipDefaultLibCheck",
    "--module",
    "nodenext",
    "--target",
    "es2022",
    "--types",
    "node",
  ];
  const result = run("npx", [...tsc, "--version"]).output.includes(release)
    ? run("npx", [...tsc, ...options, ...args])
    : undefined;
  if (result === undefined) context.skip(`npm cannot download TypeScript ${release} here`);
  else assert.deepEqual(result, { code: 0, output: "" });
}

test(`the packed declarations of all entry points compile with TypeScript ${TYPESCRIPT}, without skipLibCheck`, (context) => {
  // The folder is in the project, so that the declarations find the types of Node and of the peer dependencies.
  const folder = mkdtempSync(join("dist", "packed-"));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  for (const file of packedFiles())
    if (file === "package.json" || file.endsWith(".d.ts")) cpSync(file, join(folder, "node_modules", "quiremq", file));
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  const program = join(folder, "program.ts");
  writeFileSync(
    program,
    entryPoints.map(({ path }, at) => `export * as entry${at} from "${posix.join("quiremq", path)}";\n`).join(""),
  );
  assertCompiles(context, TYPESCRIPT, ["--lib", "es2022", program]);
});
