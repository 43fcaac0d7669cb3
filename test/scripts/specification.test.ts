/** The parts of the project that its specification fixes. No gain in size or speed outranks them. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";

/** Each dependency, with a text of its code that survives minifying. */
const DEPENDENCIES = {
  "@grpc/grpc-js": ["@grpc/grpc-js/build/src/internal-channel.js", "Channel target must be a string"],
  "@grpc/proto-loader": ["@grpc/proto-loader/build/src/index.js", "Type mismatch in reflection object handling"],
  level: ["classic-level/index.js", "must be a non-empty string"],
  pino: ["pino/lib/symbols.js", "pino.setLevel"],
  yargs: ["yargs/build/lib/yargs-factory.js", "copyDoubleDash"],
} as const;

const { dependencies, bundleDependencies, bundledDependencies } = JSON.parse(readFileSync("package.json", "utf8"));
const shipped = ["dist/package"].flatMap((folder) => readdirSync(folder).map((name) => `${folder}/${name}`));
const filesWith = (text: string): string[] => shipped.filter((file) => readFileSync(file).includes(text));

for (const [name, [file, text]] of Object.entries(DEPENDENCIES)) {
  test(`${name} is a dependency that users can update, and the package loads it and contains no copy`, () => {
    assert.match(dependencies[name], /^[~^]\d/);
    assert.equal(bundleDependencies ?? bundledDependencies, undefined);
    assert.notDeepEqual([`require("${name}")`, `from "${name}"`, `import("${name}")`].flatMap(filesWith), []);
    assert.ok(readFileSync(`node_modules/${file}`).includes(text), `${file} no longer has this text; choose another`);
    assert.deepEqual(filesWith(text), []);
  });
}

test("the top level has the specified files and folders", () => {
  for (const path of ["package.json", "tsconfig.json", "proto/", "src/", "test/", "deploy/", "scripts/", "README.md"])
    assert.ok(existsSync(path), path);
});
