/** The command `npm run suite`. It runs in the project's folder. */
import { spawnSync } from "node:child_process";
import { runsNamed, runsOf } from "./release-run.ts";
import { runRelease } from "./run-release.ts";
import { SUITES } from "./suites.ts";

const rowOf = (name: string, minutes: string, needs: string): string =>
  `${name.padEnd(19)}${minutes.padStart(7)}  ${needs}`.trimEnd();

const USAGE = `npm run suite NAME                installs what a long suite needs, and runs it
npm run suite NAME -- OPTION…     with options; --help lists them
.ci/run --release [NAME…]         runs the suites that this source has not passed yet, and prints all results;
                                  a name such as mutants:storage chooses one row of these

${rowOf("Name", "Minutes", "Needs, besides Node")}
${SUITES.map(({ name, minutes, needs }) => rowOf(name, String(minutes), needs)).join("\n")}

The minutes are for two cores. docs/start/trust.md says what each suite checks.`;

function refuse(name: string): number {
  console.error(`there is no suite ${name}\n\n${USAGE}`);
  return 2;
}

const isSuite = (name: string): boolean => SUITES.some((suite) => suite.name === name);

async function main([first, ...others]: readonly string[]): Promise<number> {
  if (first === undefined || first === "--help") {
    console.log(USAGE);
    return 0;
  }
  if (first === "--release") {
    const all = runsOf(SUITES);
    const unknown = others.find((name) => runsNamed(all, name).length === 0);
    if (unknown !== undefined) return refuse(unknown);
    const chosen = others.length === 0 ? all : others.flatMap((name) => runsNamed(all, name));
    return await runRelease({ all, chosen });
  }
  if (!isSuite(first)) return refuse(first);
  return spawnSync("bash", [".ci/run", first, "--", ...others], { stdio: "inherit" }).status ?? 1;
}

process.exitCode = await main(process.argv.slice(2));
