import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { checkImports } from "../../scripts/lint/check-imports.ts";

const TABLE = `| Folder | Content | May import |
| --- | --- | --- |
| [base](base/) | shared | nothing |
| [core](core/) | pure | base; no packages |
| [disk](disk/) | files | base, core/types.ts |
| [app](app/) | the rest | core, disk; not \`@grpc\`, \`protobufjs\` |
| [app/page](app/page/) | in a browser | base |
`;
const SOURCES = { "README.md": TABLE, "base/a.ts": "", "core/types.ts": "", "disk/a.ts": "", "app/page/a.ts": "" };

function problemsWith(files: Readonly<Record<string, string>>): string[] {
  using temporary = mkdtempDisposableSync(join(tmpdir(), "quire-imports-"));
  const folder = temporary.path;
  for (const [path, text] of Object.entries({ ...SOURCES, ...files })) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return checkImports(folder);
}

function assertImports(
  file: string,
  { allowed, refused }: { allowed: readonly string[]; refused: readonly string[] },
): void {
  const problems = problemsWith({
    [file]: [...allowed, ...refused].map((specifier) => `import "${specifier}";`).join("\n"),
  });
  assert.deepEqual(
    problems.map((problem) => /imports "([^"]+)"/.exec(problem)?.[1]),
    refused,
  );
}

test("a refusal names the file, the import and the row", () => {
  assert.deepEqual(problemsWith({ "disk/b.ts": `import { a } from "../app/a.ts";` }), [
    `src/disk/b.ts imports "../app/a.ts", but the row "disk" in src/README.md allows: base, core/types.ts`,
  ]);
});

test("a file may import its own folder and the folders of its row, from any depth", () => {
  assertImports("base/b.ts", {
    allowed: ["./a.ts", "./deep/a.ts", "node:fs"],
    refused: ["../core/types.ts", "../../test/a.ts"],
  });
  assertImports("disk/x/y/b.ts", {
    allowed: ["../../a.ts", "../app/a.ts", "../../../base/deep/a.ts"],
    refused: ["../../../app/a.ts", "../../../base-2/a.ts"],
  });
});

test("a row that names a file allows no other file of that folder", () => {
  assertImports("disk/b.ts", { allowed: ["../core/types.ts"], refused: ["../core/a.ts", "../core/types/a.ts"] });
});

test("the row of an inner folder replaces that of the outer one", () => {
  assertImports("app/page/b.tsx", { allowed: ["./a.ts", "../../base/a.ts"], refused: ["../a.ts", "../../disk/a.ts"] });
});

test("a row for each inner folder keeps them apart, and can allow only the types of a folder", () => {
  const problems = problemsWith({
    "README.md": `${TABLE}| [kinds/*](kinds/) | one for each kind | base, types of disk |\n`,
    "kinds/a/deep/a.ts": `import "../b.ts"; import "../../b/a.ts"; import type { A } from "../../../disk/a.ts"; import { b } from "../../../disk/b.ts";`,
  });
  assert.deepEqual(
    problems.map((problem) => /imports "([^"]+)"/.exec(problem)?.[1]),
    ["../../b/a.ts", "../../../disk/b.ts"],
  );
});

test("the star of an allowed path is that of the row, and any folder for a row without one", () => {
  const problems = problemsWith({
    "README.md": `${TABLE}| [kinds/\\*/top](kinds/) | above | kinds/\\*/low |\n| [kinds/\\*/low](kinds/) | below | nothing |\n| [list](list/) | all | kinds/\\*/top |\n`,
    "kinds/a/top/a.ts": `import "../low/a.ts"; import "../../b/low/a.ts"; import "../../b/top/a.ts";`,
    "kinds/a/low/a.ts": `import "../top/a.ts";`,
    "list/a.ts": `import "../kinds/a/top/a.ts"; import "../kinds/b/top/a.ts"; import "../kinds/a/low/a.ts";`,
  });
  assert.deepEqual(
    problems.map((problem) => /imports "([^"]+)"/.exec(problem)?.[1]),
    ["../top/a.ts", "../../b/low/a.ts", "../../b/top/a.ts", "../kinds/a/low/a.ts"],
  );
});

test("a row can forbid all packages, also the modules of Node", () => {
  assertImports("core/b.ts", { allowed: ["./types.ts"], refused: ["node:fs", "level"] });
});

test("a row can forbid single packages and scopes", () => {
  assertImports("app/b.ts", {
    allowed: ["node:events", "protobufjs-other"],
    refused: ["@grpc/grpc-js", "protobufjs", "protobufjs/minimal.js"],
  });
});

test("every form of import counts, but not one in a comment or a string", () => {
  const from = `"../core/types.ts"`;
  const forms = [
    `import type { A } from ${from};`,
    `export * from ${from};`,
    `export { b } from ${from};`,
    `await import(${from});`,
    `type C = import(${from}).C;`,
    `require(${from});`,
  ];
  for (const form of forms) assert.equal(problemsWith({ "base/b.ts": form }).length, 1, form);
  assert.deepEqual(problemsWith({ "base/b.ts": `// import ${from};\nconsole.log('import ${from}');` }), []);
});

test("a folder without a row is refused", () => {
  assert.deepEqual(problemsWith({ "new/a.ts": "" }), ["src/new/a.ts: its folder has no row in src/README.md"]);
});

test("a row with a path that does not exist is refused", () => {
  assert.deepEqual(problemsWith({ "README.md": TABLE.replace("core/types.ts", "ports of core") }), [
    `src/README.md: the row "disk" names ports of core, which does not exist`,
  ]);
});

test("a missing table and a row of another form are errors", () => {
  assert.throws(() => problemsWith({ "README.md": "# Folders" }), /there is no table/);
  assert.throws(() => problemsWith({ "README.md": TABLE.replace("no packages", "few packages") }), /a row needs/);
});
