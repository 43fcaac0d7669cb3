// Part of `npm run suite packages installed`: installs the packed packages into a new project, like a user, and runs a
// test with a test cluster in node:test, Vitest and Jest. `npm run release` has the other checks of the packages.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { packedProject } from "./lib/packed-project.mjs";
import { root } from "./lib/project.mjs";
import { packClient } from "./release/pack.mjs";

/** Long enough for a busy machine. */
const TIMEOUT_MS = 120_000;
const JEST = ["node_modules/jest/bin/jest.js", `--testTimeout=${TIMEOUT_MS}`];
const RUNNERS = {
  "node:test": ["--test", "node-test.mjs"],
  "the first test of docs/build/testing.md": ["--test", "billing.test.mjs"],
  Vitest: ["node_modules/vitest/vitest.mjs", "run", `--testTimeout=${TIMEOUT_MS}`, "vitest"],
  "Jest with CommonJS": [...JEST, "jest-commonjs"],
  "Jest with ES modules": ["--experimental-vm-modules", ...JEST, "jest-module"],
};

const work = mkdtempSync(join(tmpdir(), "quire-runners-"));
process.on("exit", () => rmSync(work, { recursive: true, force: true }));
const client = await packClient(work);

const project = packedProject(join(root, "test", "testing", "runners"), [client]);
const manual = readFileSync(join(root, "docs", "build", "testing.md"), "utf8");
for (const [, name, program] of manual.matchAll(/^```js\n\/\/ (\S+)\n(.*?)^```/gms))
  writeFileSync(join(project, name), program);
// A test cluster must work without native modules.
for (const name of ["classic-level", "lz4-napi"]) rmSync(join(project, "node_modules", name), { recursive: true });

for (const [name, args] of Object.entries(RUNNERS)) {
  // Jest writes its cache to the temporary folder.
  const env = { ...process.env, TMPDIR: project };
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: project,
    env,
    encoding: "utf8",
    timeout: 3 * TIMEOUT_MS,
  });
  console.log(`${name}: ${status === 0 ? "passed" : `failed\n${stdout}${stderr}`}`);
  if (status !== 0) process.exitCode = 1;
}
