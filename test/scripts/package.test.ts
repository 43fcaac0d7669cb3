import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { before, type TestContext, test } from "node:test";

/** The oldest release for the client, and for the other entry points. */
const TYPESCRIPT = "5.0.4";
const TYPESCRIPT_OF_ALL = "5.4.5";

const manifest = JSON.parse(readFileSync("package.json", "utf8")) as {
  bin: { quire: string };
  exports: Record<string, string | { types: string; default: string }>;
  typesVersions?: { "*": Record<string, readonly string[]> };
};
const entryPoints = Object.entries(manifest.exports).flatMap(([path, files]) => (typeof files === "string" ? [] : [{ path, ...files }]));

function run(command: string, args: readonly string[]): { readonly code: number | null; readonly output: string } {
  const { status, stdout } = spawnSync(command, args, { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"], maxBuffer: 16 * 1024 * 1024 });
  return { code: status, output: stdout };
}

/** Checks that the files compile with this release. The libraries of TypeScript itself need no check. */
function assertCompiles(context: TestContext, release: string, args: readonly string[]): void {
  const tsc = ["--yes", `--package=typescript@${release}`, "--", "tsc"];
  const options = ["--noEmit", "--strict", "--skipDefaultLibCheck", "--module", "nodenext", "--target", "es2022", "--types", "node"];
  const result = run("npx", [...tsc, "--version"]).output.includes(release) ? run("npx", [...tsc, ...options, ...args]) : undefined;
  if (result === undefined) context.skip(`npm cannot download TypeScript ${release} here`);
  else assert.deepEqual(result, { code: 0, output: "" });
}

let packed: ReadonlySet<string>;
before(() => {
  const [{ files }] = JSON.parse(run("npm", ["pack", "--dry-run", "--json", "--ignore-scripts"]).output) as [{ files: readonly { path: string }[] }];
  packed = new Set(files.map(({ path }) => path));
});

/** Returns the files and folders that a file of the package refers to and that the package does not contain. */
function missingTargets(file: string, pattern: RegExp): string[] {
  const targets = [...readFileSync(file, "utf8").matchAll(pattern)].map(([, path = ""]) => posix.join(posix.dirname(file), path).replace(/\/$/, ""));
  return targets.filter((target) => !packed.has(target) && ![...packed].some((path) => path.startsWith(`${target}/`))).map((target) => `${file}: ${target}`);
}

test("the links and source maps in the package lead to files of the package", () => {
  const links = [...packed].filter((file) => file.endsWith(".md")).flatMap((file) => missingTargets(file, /\]\((?!https?:)([^)#]+)/g));
  const sources = [...packed].filter((file) => file.endsWith(".js.map")).flatMap((file) => missingTargets(file, /"sources":\["([^"]+)"/g));
  assert.deepEqual([...links, ...sources], []);
});

test("the package contains exactly the Kafka codecs that its modules import", () => {
  const isCodec = (file: string): boolean => /^dist\/src\/kafka\/.*\/generated\/.*\.js$/.test(file);
  const modules = [...packed].filter((file) => /^src\/.*\.ts$/.test(file));
  const imported = modules.flatMap((file) =>
    [...readFileSync(file, "utf8").matchAll(/from "(\.[^"]+)"/g)].map(([, path = ""]) => posix.join("dist", posix.dirname(file), path)),
  );
  assert.deepEqual(new Set([...packed].filter(isCodec)), new Set(imported.filter(isCodec)));
});

test("the package contains the files that its package.json names, and no tests", () => {
  for (const file of [manifest.bin.quire, ...entryPoints.flatMap((entry) => [entry.types, entry.default])]) assert.ok(packed.has(posix.normalize(file)), file);
  assert.deepEqual(
    [...packed].filter((file) => /(^|\/)test\//.test(file)),
    [],
  );
});

test(`the client's declarations compile with TypeScript ${TYPESCRIPT}`, (context) => {
  assertCompiles(context, TYPESCRIPT, ["dist/src/client/index.d.ts"]);
});

test("the resolution node10, which ignores exports, finds the types of every entry point", () => {
  for (const { path, types } of entryPoints.filter((entry) => entry.path !== ".")) {
    assert.equal(posix.normalize(manifest.typesVersions?.["*"][path.slice(2)]?.[0] ?? ""), posix.normalize(types), path);
  }
});

test(`the packed declarations of all entry points compile with TypeScript ${TYPESCRIPT_OF_ALL}, without skipLibCheck`, (context) => {
  // The folder is in the project, so that the declarations find the types of Node and of the peer dependencies.
  const folder = mkdtempSync(join("dist", "packed-"));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  for (const file of packed) if (file === "package.json" || file.endsWith(".d.ts")) cpSync(file, join(folder, "node_modules", "quiremq", file));
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  const program = join(folder, "program.ts");
  writeFileSync(program, entryPoints.map(({ path }, at) => `export * as entry${at} from "${posix.join("quiremq", path)}";\n`).join(""));
  assertCompiles(context, TYPESCRIPT_OF_ALL, ["--lib", "es2022", program]);
});
