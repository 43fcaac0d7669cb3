import { test } from "node:test";
import { assertUsage } from "./assert-usage.js";

const SCRIPTS = [
  "check",
  "deb",
  "docs",
  "languages",
  "model",
  "pack",
  "release",
  "releases",
  "runners",
  "test",
  "without",
].map((name) => `scripts/${name}.mjs`);

for (const file of SCRIPTS) {
  test(`${file} answers --help, and refuses an unknown option without a stack`, () => assertUsage(file));
}
