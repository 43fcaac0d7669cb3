import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { posix } from "node:path";
import { test } from "node:test";
import { entryPoints, manifest, packedFiles } from "../support/packed-files.js";

const packed = packedFiles();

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

test("the package contains every module that one of its modules imports", () => {
  const modules = [...packed].filter((file) => /^dist\/.*\.c?js$/.test(file) && !file.includes("/assets/"));
  assert.ok(modules.includes("dist/src/cli/quire.js"));
  assert.deepEqual(
    modules.flatMap((file) => missingTargets(file, /(?:from |import |import\(|require\(|new URL\()"(\.\.?\/[^"]+\.c?js)"/g)),
    [],
  );
});

test("the package contains exactly the Kafka codecs that its modules import", () => {
  const isCodec = (file: string): boolean => /^dist\/src\/protocols\/kafka\/.*\/generated\/.*\.js$/.test(file);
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

test("the resolution node10, which ignores exports, finds the types of every entry point", () => {
  for (const { path, types } of entryPoints.filter((entry) => entry.path !== ".")) {
    assert.equal(posix.normalize(manifest.typesVersions?.["*"][path.slice(2)]?.[0] ?? ""), posix.normalize(types), path);
  }
});
