import { execFileSync } from "node:child_process";
import yargs from "yargs";
import { hideBin } from "yargs/helpers";
import { ALL_MUTANTS } from "../../test/simulation/mutants/all-mutants.ts";
import { type Mutant, PARTS } from "../../test/simulation/mutants/mutant.ts";
import { failsTests } from "./failing-tests.ts";
import { environmentWith } from "./plant-mutant.ts";
import { runSeeds, seedsFrom } from "./run-seeds.ts";
import { type Failure, workloadsOf } from "./seed-report.ts";

const HELP = `Loads the code with one deliberate mistake at a time, and runs the simulation until it finds the mistake.
Some mistakes in consensus and storage are left to other tests, which are run instead.

Prints a table of all mistakes. The exit code is 1 if one was not found.`;

const options = await yargs(hideBin(process.argv))
  .locale("en")
  .scriptName("npm run suite mutants --")
  .usage(HELP)
  .options({
    part: { choices: PARTS, requiresArg: true, describe: "Only the mistakes in this part" },
    only: { type: "string", requiresArg: true, default: "", describe: "Only mistakes with this text in their name" },
    mixed: { type: "boolean", default: false, describe: "Only mistakes that mixed runs must find" },
    "changed-by": {
      type: "string",
      array: true,
      requiresArg: true,
      describe: "Only mistakes in the files that these commits have changed",
    },
    seeds: {
      type: "number",
      requiresArg: true,
      default: 200,
      describe: "Number of seeds within which each mistake must be found",
    },
    minutes: { type: "number", requiresArg: true, default: 0.5, describe: "Simulated time with faults in each run" },
    processes: { type: "number", requiresArg: true, default: 2, describe: "Number of processes" },
  })
  .example("$0 --changed-by HEAD", "the mistakes in the files of the last commit")
  .strict()
  .version(false)
  .parseAsync();

interface Finding {
  readonly mutant: Mutant;
  /** The violated invariant, or the tests that failed. Undefined if the mistake was not found. */
  readonly foundBy: string | undefined;
  /** The first seed that found it; undefined if other tests did. */
  readonly seed?: number;
}

const { only, mixed, seeds, minutes, processes } = options;
const changed = options["changed-by"] && new Set(options["changed-by"].flatMap(filesOf));
const chosen = ALL_MUTANTS.filter(({ name }) => name.includes(only))
  .filter(({ part }) => options.part === undefined || part === options.part)
  .filter(({ edits }) => changed === undefined || edits.some(({ file }) => changed.has(file)))
  .filter(({ mix }) => !mixed || mix !== undefined);
if (chosen.length === 0) {
  console.error("no mistake fits these options");
  process.exit(2);
}
const findings: Finding[] = [];
/** Whether a seed or a test passes with the correct code. */
const soundRuns = new Map<string, Promise<boolean>>();
// Most mistakes are found by the first seed, so each process takes a mistake of its own.
const searches = Math.min(processes, chosen.length);
const unstarted = chosen.values();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));
await Promise.all(Array.from({ length: searches }, search));
printResults();

async function search(): Promise<void> {
  for (const mutant of unstarted) {
    const startMs = performance.now();
    const finding = await find(mutant);
    findings.push(finding);
    const seconds = Math.round((performance.now() - startMs) / 1_000);
    console.error(`${findings.length} of ${chosen.length}  ${rowOf(finding)}  ${seconds} s`);
  }
}

function filesOf(commit: string): string[] {
  const files = execFileSync("git", ["show", "--format=", "--name-only", commit], { encoding: "utf8" });
  return files.split("\n");
}

/**
 * Runs the tests to which the mistake is left, or seeds until one finds a violation that it does not find in the
 * correct code.
 */
async function find(mutant: Mutant): Promise<Finding> {
  const { leftTo } = mutant;
  const planted = environmentWith(mutant);
  if (leftTo !== undefined) {
    const isFound = (await failsTests(leftTo, planted)) && (await areSound(leftTo));
    return { mutant, foundBy: isFound ? leftTo : undefined };
  }
  for (let first = 1; first <= seeds;) {
    const failure = await firstFailure(seedsFrom(first, seeds - first + 1), mutant, planted);
    if (failure === undefined) break;
    if (await isSound(failure.seed, mutant))
      return { mutant, foundBy: failure.report.split(":")[0] ?? "", seed: failure.seed };
    first = failure.seed + 1;
  }
  return { mutant, foundBy: undefined };
}

/** Whether the seed finds nothing in the correct code. */
function isSound(seed: number, mutant: Mutant): Promise<boolean> {
  const { part, mix } = mutant;
  const hasWorkload = Object.values(workloadsOf((name) => name === part)).some(Boolean);
  const run = `seed ${seed}${mix ? ` with ${mix.join(", ")}` : hasWorkload ? ` with --${part}` : ""}`;
  return passesCorrectCode(run, async () => (await firstFailure([seed], mutant)) !== undefined);
}

function areSound(tests: string): Promise<boolean> {
  return passesCorrectCode(tests, () => failsTests(tests));
}

/** Asks `fails` only once for each run. */
function passesCorrectCode(run: string, fails: () => Promise<boolean>): Promise<boolean> {
  return soundRuns.getOrInsertComputed(run, () =>
    fails().then((hasFailed) => {
      if (hasFailed) console.error(`${run} fails with the correct code too, so it does not count`);
      return !hasFailed;
    }),
  );
}

/** The failure of the lowest seed. Seeds start in order, and every seed that has started is finished. */
async function firstFailure(
  seeds: readonly number[],
  { part, mix }: Mutant,
  environment = {},
): Promise<Failure | undefined> {
  const failures: Failure[] = [];
  await runSeeds(
    {
      seeds,
      processes: Math.floor(processes / searches),
      minutes,
      ...(mix === undefined ? workloadsOf((name) => name === part) : { mixed: true, only: mix }),
      mode: () => "within",
      stopAtFirst: true,
      isBrief: true,
      environment,
    },
    (failure) => failures.push(failure),
  );
  return failures.sort((a, b) => a.seed - b.seed)[0];
}

function printResults(): void {
  const missed = findings.filter(({ foundBy }) => foundBy === undefined);
  console.log(`| part | mistake | found by | seeds needed, of ${seeds} |\n| --- | --- | --- | --- |`);
  for (const finding of findings.toSorted((a, b) => chosen.indexOf(a.mutant) - chosen.indexOf(b.mutant)))
    console.log(rowOf(finding));
  console.log(`\n${findings.length - missed.length} of ${findings.length} mistakes found`);
  if (missed.length > 0) process.exitCode = 1;
}

function rowOf({ mutant: { part, name }, foundBy, seed }: Finding): string {
  return `| ${part} | ${name} | ${foundBy ?? "NOTHING"} | ${seed ?? ""} |`;
}
