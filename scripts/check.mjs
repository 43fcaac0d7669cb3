// `npm run check`: runs every check that is not a test: types, format, lint, import rules, protocol, dead code.
import { spawnSync } from "node:child_process";
import { readCommandLine } from "./lib/command-line.mjs";
import { root, run, runTool } from "./lib/project.mjs";

const RELEASES = { "0.1.0": "3cdeabf", "0.2.0": "c0ded637" };

readCommandLine("npm run check\n\nRuns every check that is not a test. Has no options.");
await import("./build.mjs");

step("types of the console's page", () => runTool("tsc", ["-p", "src/console/web"], { quiet: true }));
step("imports", () => run(process.execPath, ["dist/scripts/lint/main.js"], { quiet: true }));
step("format, lint", () => runTool("biome", ["ci", "--error-on-warnings", "--log-level=error", "--colors=off", "--max-diagnostics=100", "."], { quiet: true }));
step("protocol: lint", () => runTool("buf", ["lint"], { quiet: true }));
for (const [release, commit] of Object.entries(RELEASES)) step(`protocol: compatible with ${release}`, () => checkProtocolCompatibility(commit));
step("dead code", () => runTool("knip", ["--no-progress"], { quiet: true }));

/** @param {string} name @param {() => string | void} check Returns why it was skipped, if it was. */
function step(name, check) {
  const skipped = check();
  console.log(`${skipped ? "skipped" : "ok     "} ${name}${skipped ? `: ${skipped}` : ""}`);
}

/** @param {string} commit Released programs and brokers speak the protocol of this commit. */
function checkProtocolCompatibility(commit) {
  if (git("cat-file", "-e", `${commit}:proto`).status !== 0) return `needs commit ${commit} in the git history`;
  runTool("buf", ["breaking", "--against", `.git#ref=${git("rev-parse", commit).stdout.trim()}`], { quiet: true });
}

/** @param {string[]} args */
function git(...args) {
  return spawnSync("git", args, { cwd: root, encoding: "utf8" });
}
