import assert from "node:assert/strict";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

type Convert = (text: string, requireOwn: (specifier: string) => string | undefined) => string;
const { asCommonJs, asModule } = (await import(pathToFileURL("scripts/build/chunk-formats.mjs").href)) as Record<
  "asCommonJs" | "asModule",
  Convert
>;

const requireOwn = (specifier: string): string | undefined =>
  specifier === "./own.js" ? 'require("./own.cjs")' : undefined;
const MODULES: Readonly<Record<string, object>> = { "./own.cjs": { a: 1, b: 2 }, other: { c: 3 } };

function exportsOf(chunk: string): Record<string, unknown> {
  const exports = {};
  new Function("exports", "require", asCommonJs(chunk, requireOwn))(exports, (name: string) => MODULES[name]);
  return exports;
}

test("a CommonJS chunk exports the values of its ES module, also renamed and imported ones", async () => {
  const chunk = `import { a, b as renamed } from "./own.js"; import whole, { c } from "other"; import * as all from "other"; import "other";
    const sum = a + renamed + c, later = import("./own.js"); export { sum as total, renamed as b, whole, all, later };`;
  const { later, ...values } = exportsOf(chunk);
  assert.deepEqual(values, { total: 6, b: 2, whole: MODULES["other"], all: MODULES["other"] });
  assert.equal(await later, MODULES["./own.cjs"]);
  assert.deepEqual(exportsOf('import { a as b } from "./own.js"; export { b as c };'), { c: 1 });
});

test("text that only looks like an import or export stays as it is", () => {
  const text = '😀\nimport { a } from "./own.js";\nimport("./own.js"); import.meta.url;\nexport { a };\n';
  const chunk = `const text = \`${text}\`;\nexport { text };`;
  assert.deepEqual(exportsOf(chunk), { text });
  assert.equal(asModule(chunk, requireOwn), chunk);
});

test("an ES module requires only the package's own CommonJS, and a program keeps its first line", () => {
  const lines = asModule(
    '#!/usr/bin/env node\nimport { a } from "./own.js";\nimport { c } from "other";',
    requireOwn,
  ).split("\n");
  assert.deepEqual(
    [lines[0], ...lines.slice(-2)],
    ["#!/usr/bin/env node", 'const { a } = require("./own.cjs");', 'import { c } from "other";'],
  );
});
