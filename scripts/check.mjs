// `npm run check -- [STEP …]`: runs every check that is not a test, two at a time, and prints the time of each.
import { spawnSync } from "node:child_process";
import { readCommandLine } from "./lib/command-line.ts";
import { root, start, startTool } from "./lib/project.mjs";

/** Release 0.5.0. Its programs and brokers must keep working with this release. */
const LAST_RELEASE = "92f8b41f";
/** The RPCs, messages and fields that were removed on purpose since then. */
const REMOVED_FROM_PROTOCOL = /"([GS]etCompatibility(Request|Response)?|ChangedDefault|waives_rules)".* was deleted/;
const STEPS_AT_ONCE = 2;

/**
 * The slowest steps come first, so that none of them runs alone at the end. A step that is skipped returns
 * `{ skipped: reason }`.
 * @type {Record<string, () => Promise<any>>}
 */
const STEPS = {
  lint: () =>
    startTool("biome", [
      "ci",
      "--error-on-warnings",
      "--log-level=error",
      "--colors=off",
      "--max-diagnostics=100",
      ".",
    ]),
  types: () => start(process.execPath, ["scripts/build.mjs", "--check-types"]),
  "dead-code": () => startTool("knip", ["--no-progress"]),
  "console-types": () => startTool("tsc", ["--project", "src/console/web"]),
  imports: () => start(process.execPath, ["scripts/lint/main.ts"]),
  protocol: () => startTool("buf", ["lint", "proto"]),
  "protocol-changes": () => checkProtocolChanges(LAST_RELEASE),
};

const USAGE =
  "npm run check -- [STEP …]\n\n" +
  `Runs every check that is not a test, or only the named steps: ${Object.keys(STEPS).join(", ")}.`;
const { positionals } = readCommandLine(USAGE, { allowPositionals: true });
const unknown = positionals.find((name) => !Object.hasOwn(STEPS, name));
if (unknown !== undefined) {
  console.error(`Unknown step '${unknown}'\n\n${USAGE}`);
  process.exit(2);
}

await runStep("build", () => import("./build.mjs"));
const waiting = Object.entries(STEPS).filter(([name]) => positionals.length === 0 || positionals.includes(name));
await Promise.all(Array.from({ length: STEPS_AT_ONCE }, runWaitingSteps));

async function runWaitingSteps() {
  for (let step = waiting.shift(); step !== undefined; step = waiting.shift()) await runStep(...step);
}

/** @param {string} name @param {() => Promise<any>} check */
async function runStep(name, check) {
  const startedAt = performance.now();
  const report = (/** @type {string} */ outcome, detail = "") =>
    console.log(
      `${outcome.padEnd(7)} ${((performance.now() - startedAt) / 1000).toFixed(1).padStart(5)} s  ${name}${detail}`,
    );
  try {
    const { skipped } = (await check()) ?? {};
    if (skipped) report("skipped", `: ${skipped}`);
    else report("ok");
  } catch (thrown) {
    report("FAILED", `\n${thrown.message}`);
    process.exitCode = 1;
  }
}

/** @param {string} commit */
async function checkProtocolChanges(commit) {
  if (git("cat-file", "-e", `${commit}:proto`).status !== 0)
    return { skipped: `needs commit ${commit} in the git history` };
  const against = `.git#ref=${git("rev-parse", commit).stdout.trim()},subdir=proto`;
  // The settings of buf can only exempt whole files. Its report has a line for each change, and `start` adds one.
  await startTool("buf", ["breaking", "proto", "--against", against]).catch((thrown) => {
    const lines = thrown.message.split("\n");
    const others = lines.filter((/** @type {string} */ line) => !REMOVED_FROM_PROTOCOL.test(line));
    if (others.length > 1 || lines.length === 1) throw new Error(others.join("\n"));
  });
}

/** @param {string[]} args */
function git(...args) {
  return spawnSync("git", args, { cwd: root, encoding: "utf8" });
}
