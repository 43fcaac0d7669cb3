/** The command `npm run suite`. It runs in the project's folder. */
import { spawnSync } from "node:child_process";
import { commandOf, type Run, runsNamed, runsOf, titleOf } from "./release-run.ts";
import { runRelease } from "./run-release.ts";
import { SUITES, type Suite } from "./suites.ts";

const rowOf = (name: string, minutes: string, needs: string): string =>
  `${name.padEnd(12)}${minutes.padStart(7)}  ${needs}`.trimEnd();

const partsOf = ({ name, parts }: Suite): string[] => (parts.length === 0 ? [] : [`${name}: ${parts.join(", ")}`]);

const USAGE = `npm run suite NAME [PART]               installs what a long suite or one of its parts needs, and runs it
npm run suite NAME [PART] -- OPTION…    with options; --help lists them
npm run suite -- --release [NAME…]      runs .ci/run and the parts that this source has not passed yet, and prints all
                                        results. A name is ci, a suite, or a part such as clients:kafka

${rowOf("Name", "Minutes", "Needs, besides Node")}
${SUITES.map(({ name, minutes, needs }) => rowOf(name, String(minutes), needs)).join("\n")}

The minutes are for two cores. docs/start/trust.md says what each suite checks. The parts are:
${SUITES.flatMap(partsOf).join("\n")}`;

function refuse(name: string): number {
  console.error(`there is no suite ${name}\n\n${USAGE}`);
  return 2;
}

function exitCodeOf(run: Run, options: readonly string[] = []): number {
  const { args, env } = commandOf(run, options);
  const { status, signal } = spawnSync("bash", args, { env, stdio: "inherit" });
  if (signal !== null) process.exit(1);
  return status ?? 1;
}

/** Goes on after a failure, so that one pass shows all parts that fail. */
function runParts({ name, parts }: Suite): number {
  const rows: string[] = [];
  let hasFailed = false;
  for (const part of parts) {
    const run = { suite: name, part };
    console.log(`\n== ${titleOf(run)}`);
    const startMs = performance.now();
    const hasPassed = exitCodeOf(run) === 0;
    const seconds = Math.round((performance.now() - startMs) / 1_000);
    rows.push(`${String(seconds).padStart(6)} s  ${titleOf(run)}${hasPassed ? "" : ": FAILED"}`);
    hasFailed ||= !hasPassed;
  }
  console.log(`\n== times\n${rows.join("\n")}`);
  return hasFailed ? 1 : 0;
}

function runSuite(suite: Suite, args: readonly string[]): number {
  const [part, ...options] = args;
  if (suite.parts.length === 0 || part?.startsWith("-")) return exitCodeOf({ suite: suite.name }, args);
  if (part === undefined) return runParts(suite);
  return suite.parts.includes(part)
    ? exitCodeOf({ suite: suite.name, part }, options)
    : refuse(`${suite.name} ${part}`);
}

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
  const suite = SUITES.find(({ name }) => name === first);
  return suite === undefined ? refuse(first) : runSuite(suite, others);
}

process.exitCode = await main(process.argv.slice(2));
