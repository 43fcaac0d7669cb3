import { test } from "node:test";
import { assertUsage } from "./assert-usage.ts";

const SCRIPTS = [
  ...["check", "deb", "model", "pack", "release", "releases"].map((name) => `scripts/${name}.mjs`),
  "scripts/docs/main.ts",
  "scripts/test/main.ts",
];

for (const file of SCRIPTS) {
  test(`${file} answers --help, and refuses an unknown option without a stack`, () => assertUsage(file));
}
