import { mkdirSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import yargs, { type Options } from "yargs";
import { hideBin } from "yargs/helpers";
import { suggestions } from "../../src/base/text/suggest.ts";
import type { Violation } from "../../test/simulation/checkers/violation.ts";
import { BUG_SEEDS } from "../../test/simulation/run/bug-seeds.ts";
import { ClusterSimulation } from "../../test/simulation/run/cluster-simulation.ts";
import { coverageOf } from "../../test/simulation/run/mix/coverage.ts";
import { MIX_NAMES } from "../../test/simulation/run/mix/draw-mix.ts";
import { canMeet } from "../../test/simulation/run/mix/draw-names.ts";
import { shrink } from "../../test/simulation/run/mix/shrink.ts";
import { simulatedClients } from "../../test/simulation/run/simulated-clients.ts";
import { runSeeds, seedsFrom } from "./run-seeds.ts";
import {
  CLIENTS,
  coverageText,
  type Mode,
  reportOf,
  summaryOf,
  type Total,
  WORKLOADS,
  workloadsOf,
} from "./seed-report.ts";

const HELP = `Runs whole clusters with their clients in simulated time. A seed determines everything that happens in a run.

For each violation, prints the seed, the command that repeats the run, the invariant and the last important events.`;

const MIXED_MINUTES = 0.25;
const FAILURES = "sim-failures";
const PROGRESS_SEEDS = 20;

const protocolOptions: Record<never, Options> = Object.fromEntries(
  simulatedClients.map(({ name, help }) => [
    name,
    { type: "boolean", default: false, describe: `${help}. The pace is then 1` },
  ]),
);

const options = await yargs(hideBin(process.argv))
  .locale("en")
  .scriptName("npm run sim --")
  .usage(HELP)
  .options({
    seed: { type: "number", requiresArg: true, describe: "Repeat one run, and print its trace" },
    seeds: {
      type: "string",
      requiresArg: true,
      default: "1..20",
      describe:
        "Run many seeds: FIRST..LAST, random:COUNT for new ones, " +
        "or found for those that have found a bug before. Several of these are separated by commas. " +
        `endless runs new seeds until it is stopped, and keeps each failure in ${FAILURES}/`,
    },
    minutes: {
      type: "number",
      requiresArg: true,
      describe: `Simulated time with faults in each run. Default: 2, and ${MIXED_MINUTES} with --mixed`,
    },
    mode: {
      choices: ["within", "beyond", "both"] as const,
      default: "both" as const,
      describe: "Only faults that the cluster must survive (within), also others (beyond), or both in turn",
    },
    pace: {
      type: "number",
      requiresArg: true,
      describe: "Factor by which every cluster is slower (1 to 20). Default: the seed decides",
    },
    brokers: {
      type: "number",
      requiresArg: true,
      describe: "Number of brokers of every cluster (3 to 7). Default: the seed decides",
    },
    mixed: {
      type: "boolean",
      default: false,
      describe: "Each seed draws a subset of all protocols, features, operations and faults, on a shared topic",
    },
    only: {
      type: "string",
      requiresArg: true,
      describe: "With --mixed: these features and faults, separated by commas, instead of the drawn ones",
      coerce: namesOf,
    },
    shrink: {
      type: "boolean",
      implies: "seed",
      describe: "With --mixed and --seed: find the few features and faults that a violation needs",
    },
    coverage: {
      type: "boolean",
      describe: "With --mixed: fail if two features have never met, or a named path has never run",
    },
    queues: {
      type: "boolean",
      default: false,
      describe: "Clients use queue groups instead of producers and consumer groups. The pace is then 1",
    },
    operations: {
      type: "boolean",
      default: false,
      describe: "Brokers join and leave, and partitions move. Combines with the other options",
    },
    tiers: {
      type: "boolean",
      default: false,
      describe:
        "Topics are tiered, in an object store with faults. Combines with the other options. The pace is then 1",
    },
    transactions: { type: "boolean", default: false, describe: "Clients use transactions. The pace is then 1" },
    compaction: {
      type: "boolean",
      default: false,
      describe: "Clients use a compacted topic, with tombstones and tables. The pace is then 1",
    },
    jobs: {
      type: "boolean",
      default: false,
      describe: "Clients use flows, results, job ids, limits for tenants and a schedule. The pace is then 1",
    },
    ...protocolOptions,
    separately: {
      type: "boolean",
      conflicts: "seed",
      describe: "Run the seeds once for each given workload, instead of combining the workloads",
    },
    processes: {
      type: "number",
      requiresArg: true,
      default: availableParallelism(),
      defaultDescription: "all cores",
      describe: "Number of processes",
    },
    lines: {
      type: "number",
      requiresArg: true,
      default: 400,
      describe: "With --seed: number of lines from the end of the trace to print",
    },
  })
  .example("$0 --seed 42", "repeat one run")
  .example("$0 --seeds 1..500 --minutes 5 --processes 2", "run many seeds")
  .check(
    (given) =>
      given.separately === true ||
      CLIENTS.filter((name) => given[name]).length <= 1 ||
      `use only one of ${CLIENTS.map((name) => `--${name}`).join(", ")}`,
  )
  .check(
    ({ mixed, only, shrink, coverage, operations, tiers, pace }) =>
      (mixed ? !operations && !tiers && pace === undefined : (only ?? shrink ?? coverage) === undefined) ||
      (mixed
        ? "--mixed draws operations and tiers itself, at pace 1; name them in --only"
        : "--only, --shrink and --coverage need --mixed"),
  )
  .strict()
  .version(false)
  .parseAsync();

const { mixed, minutes = mixed ? MIXED_MINUTES : 2, pace, brokers, processes, only } = options;
const workloads = WORKLOADS.filter((name) => options[name] === true);
const combinations = options.separately && workloads.length > 0 ? workloads.map((name) => [name]) : [workloads];
const variants = combinations.map((names) => workloadsOf((name) => names.includes(name)));
const cluster = { minutes, pace, brokers, only };

if (options.seed !== undefined) await (options.shrink === true ? shrinkRun : repeatRun)(options.seed);
else if (options.seeds === "endless") await runWithoutEnd();
else await runMany([...new Set(options.seeds.split(",").flatMap(seedsOf))]);

async function repeatRun(seed: number): Promise<void> {
  const mode = modeOf(seed);
  const plan = { ...cluster, ...variants[0] };
  const simulation = new ClusterSimulation({ ...plan, seed, mode, linesMax: Math.max(0, options.lines) });
  const outcome = await simulation.run();
  for (const line of outcome.lines) console.log(line);
  console.log(`seed ${seed}, ${mode} the promise, trace hash ${outcome.hash}`);
  if (mixed) console.log(`features and faults: ${simulation.plan.mix?.names.join(",")}`);
  console.log(summaryOf({ seeds: 1, tally: outcome.tally, violations: outcome.violation === undefined ? 0 : 1 }));
  if (outcome.violation === undefined) return;
  console.error(reportOf({ ...plan, seed, mode, report: outcome.violation.report() }));
  process.exitCode = 1;
}

async function runMany(seeds: readonly number[]): Promise<void> {
  const failed: number[] = [];
  const total = await runSeeds({ ...cluster, variants, seeds, processes, mode: modeOf }, (failure) => {
    failed.push(failure.seed);
    console.error(`${reportOf(failure)}\n`);
  });
  console.log(summaryOf(total));
  if (mixed && only === undefined) console.log(coverageText(total.tally, { isComplete: options.coverage === true }));
  if (failed.length > 0) console.log(`failed seeds: ${failed.join(", ")}`);
  const hasGaps =
    options.coverage === true && Object.values(coverageOf(total.tally)).some(({ missed }) => missed.length > 0);
  if (total.violations > 0 || hasGaps) process.exitCode = 1;
}

async function shrinkRun(seed: number): Promise<void> {
  const run = { ...cluster, ...variants[0], seed, mode: modeOf(seed) };
  const first = new ClusterSimulation(run);
  let { violation } = await first.run();
  if (violation === undefined) return console.log(`seed ${seed} has no violation`);
  const claim = claimOf(violation);
  const needed = await shrink(first.plan.mix?.names ?? [], async (names) => {
    const outcome = await new ClusterSimulation({ ...run, only: names }).run();
    if (outcome.violation === undefined || claimOf(outcome.violation) !== claim) return false;
    violation = outcome.violation;
    console.log(`still fails with ${names.join(",")}`);
    return true;
  });
  console.error(reportOf({ ...run, only: needed, report: violation.report() }));
  process.exitCode = 1;
}

async function runWithoutEnd(): Promise<void> {
  const seeds = { endlessFrom: newSeed() };
  console.log(`running seeds from ${seeds.endlessFrom} in ${processes} processes; stop with Ctrl-C`);
  const onRun = ({ seeds: done, violations }: Total): void => {
    if (done % PROGRESS_SEEDS === 0) console.log(`${done} seeds, ${violations} violations`);
  };
  await runSeeds({ ...cluster, variants, seeds, processes, mode: modeOf, onRun }, (failure) => {
    const file = `${FAILURES}/${failure.seed}.txt`;
    mkdirSync(FAILURES, { recursive: true });
    writeFileSync(file, `${reportOf(failure)}\n`);
    console.error(`${file}: ${failure.report.split("\n")[0]}`);
  });
}

/** All goals that are not reached violate one invariant, so the goal tells them apart. */
function claimOf({ invariant, subject }: Violation): string {
  return invariant.includes("serves again") ? (subject.split(" (")[0] ?? "") : invariant;
}

function namesOf(text: string): string[] {
  const names = text
    .split(",")
    .map((name) => name.trim())
    .filter((name) => name !== "");
  const unknown = names.find((name) => !MIX_NAMES.includes(name));
  if (unknown !== undefined) {
    const similar = suggestions(unknown, MIX_NAMES);
    refuse(`--only contains ${JSON.stringify(unknown)}; use ${(similar.length > 0 ? similar : MIX_NAMES).join(", ")}`);
  }
  if (!canMeet(names)) refuse("--only contains features that exclude each other");
  return names;
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

function newSeed(): number {
  return Math.floor(Math.random() * 2 ** 31);
}

/** With `--mode both`, every third seed has faults beyond those that the cluster must survive, unless it is mixed. */
function modeOf(seed: number): Mode {
  if (options.mode !== "both") return options.mode;
  return seed % 3 === 0 && !mixed ? "beyond" : "within";
}

function seedsOf(text: string): readonly number[] {
  if (text === "found") return BUG_SEEDS;
  const random = /^random:(\d+)$/.exec(text);
  if (random !== null) return seedsFrom(newSeed(), Number(random[1]));
  const range = /^(\d+)\.\.(\d+)$/.exec(text);
  const [first, last] = [Number(range?.[1] ?? text), Number(range?.[2] ?? text)];
  if (!Number.isSafeInteger(first) || !Number.isSafeInteger(last) || last < first)
    refuse(`--seeds contains ${JSON.stringify(text)}; use FIRST..LAST, random:COUNT or found`);
  return seedsFrom(first, last - first + 1);
}
