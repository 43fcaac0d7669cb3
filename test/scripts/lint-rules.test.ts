import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { after, test } from "node:test";

/** The imports that each folder may have, like the table in src/README.md. Of some folders, only files with ports may be imported. */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  base: [],
  config: ["base"],
  observe: ["base"],
  consensus: ["base"],
  tls: ["base"],
  wire: ["base", "tls"],
  storage: ["base", "consensus/types"],
  replica: ["base", "consensus", "storage/log", "storage/replica-store"],
  cluster: ["base", "replica/replica-ports"],
  broker: ["base", "storage/log", "storage/replica-store", "replica/replica-ports", "cluster/group-info", "cluster/view"],
  routing: ["base", "broker", "cluster"],
  statistics: ["base", "broker", "cluster", "replica/replica-ports"],
  security: ["base", "cluster"],
  links: ["base", "wire", "cluster", "replica", "statistics"],
  rpc: ["base", "tls", "wire", "broker", "cluster", "replica", "routing", "statistics", "security"],
  kafka: ["base", "tls", "wire", "broker", "cluster", "replica", "routing", "statistics", "security"],
  node: [
    "base",
    "tls",
    "config",
    "observe",
    "consensus",
    "storage",
    "replica",
    "cluster",
    "broker",
    "wire",
    "rpc",
    "routing",
    "links",
    "statistics",
    "security",
    "kafka",
  ],
  doctor: ["base", "tls", "config", "consensus", "storage", "replica", "cluster", "broker", "wire", "links", "node"],
  client: ["base", "wire"],
  outbox: ["base", "client"],
  cli: ["base", "tls", "config", "node", "doctor", "client", "observe", "console"],
  testing: ["base", "config", "storage", "wire", "links", "node", "client"],
  frameworks: ["base", "client"],
  console: ["base", "tls", "observe", "client"],
};
const FOLDERS = Object.keys(MAY_IMPORT);
/** Files with ports, in folders whose other files may be imported by fewer folders. */
const PORTS = ["consensus/types", "storage/log", "storage/replica-store", "replica/replica-ports", "cluster/group-info", "cluster/view"];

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

/** The possible imports of a folder: a file of each other folder, and each file with ports. */
const targets = (from: string): string[] => [...FOLDERS.map((to) => `${to}/inside`), ...PORTS].filter((to) => !to.startsWith(`${from}/`));
const imports = (from: string, up: string): string[] => targets(from).map((to) => `import "${up}${to}.js";`);
const isAllowed = (from: string, to: string): boolean => (MAY_IMPORT[from] ?? []).some((rule) => to === rule || to.startsWith(`${rule}/`));

function lint(): { rule: string; file: string; line: number }[] {
  const biome = join(process.cwd(), "node_modules/.bin/biome");
  const { stdout } = spawnSync(biome, ["lint", "--reporter=github", "--max-diagnostics=none", "."], { cwd: folder, encoding: "utf8" });
  const found = [...stdout.matchAll(/^::error title=([^,]+),file=([^,]+),line=(\d+)/gm)];
  return found.map(([, rule, file, line]) => ({ rule: String(rule), file: relative(folder, String(file)), line: Number(line) }));
}

cpSync("biome.json", join(folder, "biome.json"));
cpSync("scripts/lint", join(folder, "scripts/lint"), { recursive: true });
for (const from of FOLDERS) {
  for (const [depth, up] of [`../`, `../../`].entries()) writeProbe(`src/${from}/${"deep/".repeat(depth)}probe.ts`, imports(from, up));
}
writeProbe("src/broker/clock.ts", CLOCK_AND_RANDOMNESS);
writeProbe("src/base/system-ports.ts", CLOCK_AND_RANDOMNESS);
writeProbe("test/clock.ts", CLOCK_AND_RANDOMNESS);
writeProbe("src/consensus/packages.ts", [`import "node:fs";`, `import "level";`, `import "./packages-not.js";`]);
writeProbe("src/routing/packages.ts", [`import "@grpc/grpc-js";`, `import "protobufjs";`, `import "node:events";`]);
writeProbe("src/wire/cycle-a.ts", [`import { b } from "./cycle-b.js";`, "export const a = () => b;"]);
writeProbe("src/wire/cycle-b.ts", [`import { a } from "./cycle-a.js";`, "export const b = () => a;"]);
writeProbe(
  "src/wire/long.ts",
  Array.from({ length: 401 }, (_, line) => `export const line${line} = ${line};`),
);
writeProbe("src/wire/long-function.ts", ["export function long(): void {", ...Array.from({ length: 71 }, () => `  console.log("x");`), "}"]);
writeProbe("src/wire/floating.ts", ["const later = async (): Promise<void> => {};", "export const now = (): void => {", "  later();", "};"]);
const findings = lint();

const linesOf = (file: string, rule?: string): number[] =>
  findings
    .filter((finding) => finding.file === file && (rule === undefined || finding.rule === rule))
    .map((finding) => finding.line)
    .sort((a, b) => a - b);

for (const from of FOLDERS) {
  test(`${from} may import only ${MAY_IMPORT[from]?.join(", ") || "itself"}`, () => {
    const forbidden = targets(from).flatMap((to, at) => (isAllowed(from, to) ? [] : [at + 1]));
    assert.deepEqual(new Set(linesOf(`src/${from}/probe.ts`, "lint/style/noRestrictedImports")), new Set(forbidden));
    assert.deepEqual(new Set(linesOf(`src/${from}/deep/probe.ts`, "lint/style/noRestrictedImports")), new Set(forbidden));
  });
}

test("the clock, timers and random numbers may be used only through the ports", () => {
  assert.deepEqual(new Set(linesOf("src/broker/clock.ts")), new Set(CLOCK_AND_RANDOMNESS.slice(1).map((_, at) => at + 1)));
});
test("the system ports and the tests may use the clock directly", () => {
  assert.deepEqual(linesOf("src/base/system-ports.ts"), []);
  assert.deepEqual(linesOf("test/clock.ts"), []);
});
test("consensus imports no package", () => assert.deepEqual(linesOf("src/consensus/packages.ts"), [1, 2]));
test("routing imports no package for a protocol", () => assert.deepEqual(linesOf("src/routing/packages.ts"), [1, 2]));
test("import cycles are refused", () => assert.deepEqual(linesOf("src/wire/cycle-a.ts"), [1]));
test("a file of more than 400 lines is refused", () => assert.deepEqual(linesOf("src/wire/long.ts").length, 1));
test("a function of more than 70 lines is refused", () => assert.deepEqual(linesOf("src/wire/long-function.ts").length, 1));
test("a floating promise is refused", () => assert.deepEqual(linesOf("src/wire/floating.ts"), [3]));
