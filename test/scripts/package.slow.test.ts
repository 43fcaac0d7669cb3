import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { posix } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { entryPoints, manifest, packedFiles } from "../support/packed-files.ts";

const packed = packedFiles();
const isPacked = (target: string): boolean =>
  packed.has(target) || [...packed].some((path) => path.startsWith(`${target}/`));

/** Returns the files and folders that a file of the package refers to and that the package does not contain. */
function missingTargets(file: string, pattern: RegExp): string[] {
  const targets = [...readFileSync(file, "utf8").matchAll(pattern)].map(([, path = ""]) =>
    posix.join(posix.dirname(file), path).replace(/\/$/, ""),
  );
  return targets.filter((target) => !isPacked(target)).map((target) => `${file}: ${target}`);
}

const modules = [...packed].filter((file) => /^dist\/.*\.c?js$/.test(file) && !file.includes("/assets/"));

test("the links in the package lead to files of the package, or to the sources", () => {
  const links = [...packed]
    .filter((file) => file.endsWith(".md"))
    .flatMap((file) => missingTargets(file, /\]\((?!https?:|[./]*src\/)([^)#]+)/g));
  assert.deepEqual(links, []);
});

test("the package contains every file that one of its modules imports or reads", () => {
  assert.deepEqual(
    modules.flatMap((file) => missingTargets(file, /(?:from |import |import\(|require\()"(\.\.?\/[^"]+)"/g)),
    [],
  );
  const read = modules.flatMap((file) =>
    [...readFileSync(file, "utf8").matchAll(/packageFile\("([^"]+)"/g)].map(([, path = ""]) => path),
  );
  assert.ok(read.length > 0);
  assert.deepEqual(
    read.filter((path) => !isPacked(path)),
    [],
  );
});

test("no module finds a file relative to itself, because the build moves it", () => {
  assert.deepEqual(
    modules.filter((file) => readFileSync(file, "utf8").includes('new URL(".')),
    [],
  );
});

test("the package contains the client and the broker once", () => {
  for (const definition of ["function connectWith(", "function startBroker("]) {
    assert.equal(modules.filter((file) => readFileSync(file, "utf8").includes(definition)).length, 1, definition);
  }
});

test("every chunk of the package loads", () => {
  const chunks = modules.filter((file) => /-[A-Z0-9]{8}\.c?js$/.test(file));
  assert.ok(chunks.length > 0);
  execFileSync(process.execPath, [
    "--input-type=module",
    "--eval",
    'for (const file of process.argv.slice(1)) await import("./" + file);',
    ...chunks,
  ]);
});

test("the entry points export the same names as their sources, to import and to require", async () => {
  for (const { path, types } of entryPoints) {
    const name = posix.join("quiremq", path);
    const source = await import(pathToFileURL(types.replace("dist/", "").replace(/d\.ts$/, "ts")).href);
    const imported = await import(name);
    assert.deepEqual(Object.keys(imported), Object.keys(source));
    for (const key of Object.keys(source))
      assert.equal(createRequire(import.meta.url)(name)[key], imported[key] ?? "missing", key);
  }
});

test("no module exports a variable, because other chunks would keep its first value", () => {
  const sources = readdirSync("src", { recursive: true, encoding: "utf8" }).filter(
    (file) => file.endsWith(".ts") && !file.startsWith("console/web"),
  );
  assert.deepEqual(
    sources.filter((file) => /^export (let|var) /m.test(readFileSync(`src/${file}`, "utf8"))),
    [],
  );
});

test("the package contains the files that its package.json names, and no tests", () => {
  for (const file of [manifest.bin.quire, ...entryPoints.flatMap((entry) => [entry.types, entry.default])])
    assert.ok(packed.has(posix.normalize(file)), file);
  assert.deepEqual(
    [...packed].filter((file) => /(^|\/)test\//.test(file)),
    [],
  );
});

test("the resolution node10, which ignores exports, finds the types of every entry point", () => {
  for (const { path, types } of entryPoints.filter((entry) => entry.path !== ".")) {
    assert.equal(
      posix.normalize(manifest.typesVersions?.["*"][path.slice(2)]?.[0] ?? ""),
      posix.normalize(types),
      path,
    );
  }
});
