import { parseArgs } from "node:util";

const USAGE = `Measures times and memory on this machine. Without names, runs all measurements except those that take --minutes or --kills.

npm run measure -- [NAME …] [options]

  --minutes N      for consumers, queues and transfers (default 5)
  --kills N        for word-count (default 50)
  --gigabytes N    for compaction (default 1)
  --tests N        for test-clusters (default 500)
  --partitions N   for rolling (default 48) and grow (default 1000)
  --against PATH   for monitoring and two-builds: the folder of another build to compare with`;

interface MeasureOptions extends Readonly<Record<"minutes" | "kills" | "tests" | "gigabytes", number>> {
  readonly names: readonly string[];
  readonly partitions: number | undefined;
  readonly against: string | undefined;
}

/** Reads the command line. Ends the process after `--help` or a mistake. */
export function readOptions(known: readonly string[]): MeasureOptions {
  try {
    return parse(known);
  } catch (thrown) {
    process.stderr.write(`${(thrown as Error).message}\nnpm run measure -- --help lists the options and the measurements.\n`);
    process.exit(2);
  }
}

function parse(known: readonly string[]): MeasureOptions {
  const { values: options, positionals: names } = parseArgs({
    allowPositionals: true,
    options: {
      minutes: { type: "string", default: "5" },
      kills: { type: "string", default: "50" },
      gigabytes: { type: "string", default: "1" },
      tests: { type: "string", default: "500" },
      against: { type: "string" },
      partitions: { type: "string" },
      help: { type: "boolean" },
    },
  });
  if (options.help) {
    process.stdout.write(`${USAGE}\n\nMeasurements:\n  ${known.join("\n  ")}\n`);
    process.exit(0);
  }
  const minutes = Number(options.minutes);
  if (!(minutes > 0)) throw new Error(`--minutes is ${options.minutes}; use a number above 0`);
  const kills = Number(options.kills);
  if (!Number.isInteger(kills) || kills < 1) throw new Error(`--kills is ${options.kills}; use a whole number above 0`);
  const partitions = options.partitions === undefined ? undefined : Number(options.partitions);
  if (partitions !== undefined && (!Number.isInteger(partitions) || partitions < 1))
    throw new Error(`--partitions is ${options.partitions}; use a whole number above 0`);
  const tests = Number(options.tests);
  if (!Number.isInteger(tests) || tests < 2) throw new Error(`--tests is ${options.tests}; use a whole number above 1`);
  const gigabytes = Number(options.gigabytes);
  if (!(gigabytes > 0)) throw new Error(`--gigabytes is ${options.gigabytes}; use a number above 0`);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`there is no measurement ${unknown}; use ${known.join(", ")}`);
  return { names, minutes, kills, partitions, tests, gigabytes, against: options.against };
}
