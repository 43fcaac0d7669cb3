import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { after, test } from "node:test";

const folder = realpathSync(mkdtempSync(join(tmpdir(), "quire-lint-")));
after(() => rmSync(folder, { recursive: true, force: true }));

const CLOCK_AND_RANDOMNESS = [
  `import { setTimeout as sleep } from "node:timers/promises";`,
  `import { randomInt } from "node:crypto";`,
  "export const a = Date.now();",
  "export const b = new Date();",
  "export const c = Math.random();",
  "export const d = performance.now();",
  "export const e = setTimeout(() => {}, 1);",
  "export const f = setInterval(() => {}, 1);",
  "export const g = setImmediate(() => {});",
  "export const h = globalThis.setTimeout(() => {}, 1);",
  "export const i = AbortSignal.timeout(1);",
  "export const j = crypto.randomUUID();",
  "export const k = [sleep, randomInt];",
];

function writeProbe(path: string, lines: readonly string[]): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), `${lines.join("\n")}\n`);
}

function lint(): { file: string; line: number }[] {
  const biome = join(process.cwd(), "node_modules/.bin/biome");
  const { stdout } = spawnSync(biome, ["lint", "--reporter=github", "--max-diagnostics=none", "."], {
    cwd: folder,
    encoding: "utf8",
  });
  const found = [...stdout.matchAll(/^::error title=[^,]+,file=([^,]+),line=(\d+)/gm)];
  return found.map(([, file, line]) => ({ file: relative(folder, String(file)), line: Number(line) }));
}

cpSync("biome.json", join(folder, "biome.json"));
cpSync("scripts/lint", join(folder, "scripts/lint"), { recursive: true });
writeProbe("src/broker/clock.ts", CLOCK_AND_RANDOMNESS);
writeProbe("src/base/system-ports.ts", CLOCK_AND_RANDOMNESS);
writeProbe("test/clock.ts", CLOCK_AND_RANDOMNESS);
writeProbe("src/wire/cycle-a.ts", [`import { b } from "./cycle-b.ts";`, "export const a = () => b;"]);
writeProbe("src/wire/cycle-b.ts", [`import { a } from "./cycle-a.ts";`, "export const b = () => a;"]);
writeProbe(
  "src/wire/long.ts",
  Array.from({ length: 551 }, (_, line) => `export const line${line} = ${line};`),
);
writeProbe("src/wire/long-function.ts", [
  "export function long(): void {",
  ...Array.from({ length: 121 }, () => `  console.log("x");`),
  "}",
]);
writeProbe("src/wire/floating.ts", [
  "const later = async (): Promise<void> => {};",
  "export const now = (): void => {",
  "  later();",
  "};",
]);
const findings = lint();

const linesOf = (file: string): number[] =>
  findings
    .filter((finding) => finding.file === file)
    .map((finding) => finding.line)
    .sort((a, b) => a - b);

test("the clock, timers and random numbers may be used only through the ports", () => {
  assert.deepEqual(
    new Set(linesOf("src/broker/clock.ts")),
    new Set(CLOCK_AND_RANDOMNESS.slice(1).map((_, at) => at + 1)),
  );
});
test("the system ports and the tests may use the clock directly", () => {
  assert.deepEqual(linesOf("src/base/system-ports.ts"), []);
  assert.deepEqual(linesOf("test/clock.ts"), []);
});
test("import cycles are refused", () => assert.deepEqual(linesOf("src/wire/cycle-a.ts"), [1]));
test("a file of more than 550 lines is refused", () => assert.deepEqual(linesOf("src/wire/long.ts").length, 1));
test("a function of more than 120 lines is refused", () =>
  assert.deepEqual(linesOf("src/wire/long-function.ts").length, 1));
test("a floating promise is refused", () => assert.deepEqual(linesOf("src/wire/floating.ts"), [3]));
