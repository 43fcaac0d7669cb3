import yargs, { type Options } from "yargs";
import { hideBin } from "yargs/helpers";
import { BUG_SEEDS } from "../../test/simulation/run/bug-seeds.js";
import { ClusterSimulation } from "../../test/simulation/run/cluster-simulation.js";
import { simulatedClients } from "../../test/simulation/run/simulated-clients.js";
import { runSeeds, seedsFrom } from "./run-seeds.js";
import { CLIENTS, type Mode, reportOf, summaryOf, WORKLOADS, workloadsOf } from "./seed-report.js";

const HELP = `Runs whole clusters with their clients in simulated time. A seed determines everything that happens in a run.

For each violation, prints the seed, the command that repeats the run, the invariant and the last important events.`;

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
        "or found for those that have found a bug before. Several of these are separated by commas",
    },
    minutes: { type: "number", requiresArg: true, default: 2, describe: "Simulated time with faults in each run" },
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
    processes: { type: "number", requiresArg: true, default: 2, describe: "Number of processes" },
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
  .strict()
  .version(false)
  .parseAsync();

const { minutes, pace, brokers, processes } = options;
const workloads = WORKLOADS.filter((name) => options[name] === true);
const combinations = options.separately && workloads.length > 0 ? workloads.map((name) => [name]) : [workloads];
const variants = combinations.map((names) => workloadsOf((name) => names.includes(name)));
const cluster = { minutes, pace, brokers };

if (options.seed !== undefined) await repeatRun(options.seed);
else await runMany([...new Set(options.seeds.split(",").flatMap(seedsOf))]);

async function repeatRun(seed: number): Promise<void> {
  const mode = modeOf(seed);
  const plan = { ...cluster, ...variants[0] };
  const outcome = await new ClusterSimulation({ ...plan, seed, mode, linesMax: Math.max(0, options.lines) }).run();
  for (const line of outcome.lines) console.log(line);
  console.log(`seed ${seed}, ${mode} the promise, trace hash ${outcome.hash}`);
  console.log(summaryOf({ seeds: 1, tally: outcome.tally, violations: outcome.violation === undefined ? 0 : 1 }));
  if (outcome.violation === undefined) return;
  console.error(reportOf({ ...plan, seed, mode, report: outcome.violation.report() }));
  process.exitCode = 1;
}

async function runMany(seeds: readonly number[]): Promise<void> {
  const total = await runSeeds({ ...cluster, variants, seeds, processes, mode: modeOf }, (failure) =>
    console.error(`${reportOf(failure)}\n`),
  );
  console.log(summaryOf(total));
  if (total.violations > 0) process.exitCode = 1;
}

/** With `--mode both`, every third seed has faults beyond those that the cluster must survive. */
function modeOf(seed: number): Mode {
  if (options.mode !== "both") return options.mode;
  return seed % 3 === 0 ? "beyond" : "within";
}

function seedsOf(text: string): readonly number[] {
  if (text === "found") return BUG_SEEDS;
  const random = /^random:(\d+)$/.exec(text);
  if (random !== null) return seedsFrom(Math.floor(Math.random() * 2 ** 31), Number(random[1]));
  const range = /^(\d+)\.\.(\d+)$/.exec(text);
  const [first, last] = [Number(range?.[1] ?? text), Number(range?.[2] ?? text)];
  if (!Number.isSafeInteger(first) || !Number.isSafeInteger(last) || last < first) {
    console.error(`--seeds contains ${JSON.stringify(text)}; use FIRST..LAST, random:COUNT or found`);
    process.exit(2);
  }
  return seedsFrom(first, last - first + 1);
}
