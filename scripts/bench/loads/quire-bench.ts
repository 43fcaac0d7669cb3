/** The loads that run `quire bench`, which users can repeat. Each turn starts a cluster of its own and warms it up. */

import { holderFiles } from "../../../src/cli/certs/certificate-folder.ts";
import type { BenchResult, NamedPhase } from "../../../src/tools/bench/result.ts";
import { makeCertificates, securityFlags } from "../../../test/support/with-secured-cluster.ts";
import { startCluster } from "../cluster.ts";
import { CLIENT_CPU, costsOf, PEAK_MEMORY } from "../costs.ts";
import { createFolder, runProgram } from "../programs.ts";
import type { Figures, Load, Scenario, Setup } from "../scenario.ts";

/** Flags of `quire bench` by their names. `true` is a flag without a value. */
type Flags = Readonly<Record<string, string | number | true>>;

interface Benchmark {
  readonly mode: string;
  readonly flags: Flags;
  /** The flags that `--smoke` replaces. */
  readonly tiny: Flags;
  readonly figuresOf: (result: BenchResult) => Readonly<Record<string, unknown>>;
}

/** V8 has compiled most of a broker by then, and real brokers run for months. */
const WARM = { "warm-up": "15s" };
const LOADED = { "record-bytes": "1KiB", rate: 20_000 };
const LIGHT = { rate: 500 };

const argumentsOf = (mode: string, flags: Flags): string[] => [
  mode,
  ...Object.entries(flags).flatMap(([name, value]) => (value === true ? [`--${name}`] : [`--${name}`, String(value)])),
];

async function run(
  { mode, flags, tiny, figuresOf }: Benchmark,
  setup: Setup,
  environment?: NodeJS.ProcessEnv,
): Promise<Figures> {
  const { build, fsync, isSmoke, warmUpSeconds, turnSeconds } = setup;
  const times = {
    ...(warmUpSeconds !== undefined && { "warm-up": `${Math.round(1_000 * warmUpSeconds)}ms` }),
    ...(turnSeconds !== undefined && { duration: `${Math.round(1_000 * turnSeconds)}ms` }),
  };
  const all = {
    ...flags,
    ...(isSmoke && tiny),
    ...(mode !== "recovery" && times),
    ...(!fsync && { flush: "interval" }),
  };
  // The command fails if a record is refused or missing.
  const output = await runProgram(
    build.node,
    [build.program, "bench", ...argumentsOf(mode, all), "--json"],
    environment,
  );
  const figures = Object.entries(figuresOf(JSON.parse(output) as BenchResult)).filter(
    ([, value]) => value !== undefined,
  );
  // JSON has null for a figure that the benchmark could not measure.
  return Object.fromEntries(figures.map(([label, value]) => [label, typeof value === "number" ? value : Number.NaN]));
}

const quireBench = (benchmark: Benchmark): Pick<Scenario, "load" | "command"> => ({
  command: `npx quire bench ${argumentsOf(benchmark.mode, benchmark.flags).join(" ")}`,
  load: async (setup) => () => run(benchmark, setup),
});

const phaseOf = ({ phases }: BenchResult, wanted: string): NamedPhase | undefined =>
  phases.find(({ name }) => name === wanted);
const isBroker = ({ name }: { readonly name: string }): boolean => name.startsWith("broker");

function steadyFigures(result: BenchResult): Readonly<Record<string, unknown>> {
  // On a busy machine, the short phase of `--smoke` may have a rate of 0 although the load works.
  if (result.totals.acknowledged === 0) throw new Error("no record was acknowledged");
  const {
    seconds = 0,
    acknowledged,
    consumed,
    acknowledgementMs,
    endToEndMs,
    processes = [],
  } = phaseOf(result, "measured") ?? {};
  // If there is a consumer, records count only when it has read them.
  const rate = consumed ?? acknowledged;
  const records = (rate?.recordsPerSecond ?? 0) * seconds;
  const brokers = processes.filter(isBroker).map((each) => ({
    ...each,
    syncs: (each.syncsPerSecond ?? 0) * seconds,
    messages: (each.messagesPerSecond ?? 0) * seconds,
  }));
  const clientSeconds = processes.reduce((sum, each) => sum + (isBroker(each) ? 0 : each.cpuSeconds), 0);
  return {
    "records/s": rate?.recordsPerSecond,
    "MB/s": rate?.megabytesPerSecond,
    "acknowledgement, p50, ms": acknowledgementMs?.p50,
    "acknowledgement, p99, ms": acknowledgementMs?.p99,
    "to the consumer, p50, ms": endToEndMs?.p50,
    "to the consumer, p99, ms": endToEndMs?.p99,
    [CLIENT_CPU]: (1e6 * clientSeconds) / records,
    ...(brokers.length > 0 && costsOf(brokers, records, "record")),
  };
}

/** The producer's p99 before and during a phase, and the memory of the brokers. */
const effectOf = (result: BenchResult, phase: string) => ({
  "acknowledgement before, p99, ms": phaseOf(result, "before")?.acknowledgementMs?.p99,
  "acknowledgement meanwhile, p99, ms": phaseOf(result, phase)?.acknowledgementMs?.p99,
  ...peakMemory(result),
});

const peakMemory = ({ phases }: BenchResult) => ({
  [PEAK_MEMORY]: Math.max(
    ...phases.flatMap(({ processes }) => processes.filter(isBroker).map(({ peakBytes }) => peakBytes / 1e6)),
  ),
});

export const steady = (mode: "produce" | "end-to-end" | "latency", flags: Flags, tiny: Flags = {}) =>
  quireBench({ mode, flags: { cluster: 3, ...flags, ...WARM }, tiny, figuresOf: steadyFigures });

/** `quire bench --cluster` has no TLS, so each turn starts the brokers itself. */
export const overTls =
  (flags: Flags): Load =>
  async (setup) => {
    const folder = createFolder("certificates");
    await makeCertificates(folder);
    const { caFile } = holderFiles(folder, { kind: "user", name: "admin" });
    return async () => {
      await using cluster = await startCluster(setup, {
        flagsOf: (nodeId) => securityFlags("tls", folder, nodeId),
        tls: { caFile },
      });
      const benchmark = {
        mode: "end-to-end",
        flags: { ...flags, ...WARM, brokers: cluster.local.addresses.join(",") },
        tiny: {},
        figuresOf: steadyFigures,
      };
      return await run(benchmark, setup, { QUIRE_CA_FILE: caFile });
    };
  };

/** Two thirds of the records pass through a broker that does not lead their partition. */
export const throughOneAddress: Load = async (setup) => async () => {
  await using cluster = await startCluster(setup);
  const flags = { ...WARM, brokers: cluster.local.addresses[0] as string };
  return await run({ mode: "end-to-end", flags, tiny: {}, figuresOf: steadyFigures }, setup, { QUIRE_DIRECT: "false" });
};

export const failover = quireBench({
  mode: "failover",
  flags: { rate: 20_000, duration: "6s" },
  tiny: { ...LIGHT, rounds: 1 },
  figuresOf: (result) => ({
    "pause, median of the kills, ms": result.figures.longestPauseMsMedian,
    "pause, longest, ms": result.figures.longestPauseMsMax,
    ...peakMemory(result),
  }),
});

export const coldRead = quireBench({
  mode: "consume",
  flags: { cold: true, bytes: "5GB", ...LOADED, ...WARM },
  tiny: { ...LIGHT, bytes: "5MB" },
  figuresOf: (result) => ({
    "read, MB/s": phaseOf(result, "reading")?.consumed?.megabytesPerSecond,
    ...effectOf(result, "reading"),
  }),
});

export const catchUp = quireBench({
  mode: "catch-up",
  flags: { down: "1min", ...LOADED, ...WARM },
  tiny: { rate: 5_000, down: "2s" },
  figuresOf: (result) => ({
    "caught up after, ms": result.figures.caughtUpMs,
    "speed, times the produce rate": result.figures.caughtUpToProduceRate,
    ...effectOf(result, "catching up"),
  }),
});

export const replace = quireBench({
  mode: "replace",
  flags: { bytes: "2GB", ...LOADED, ...WARM },
  tiny: { ...LIGHT, bytes: "5MB" },
  figuresOf: (result) => ({
    "new broker fills at, MB/s": result.figures.replacedMegabytesPerSecond,
    ...effectOf(result, "replacing"),
  }),
});

export const restart = quireBench({
  mode: "recovery",
  flags: { bytes: "5GB", partitions: 1_000, "record-bytes": "10KiB" },
  tiny: { bytes: "5MB", partitions: 10 },
  figuresOf: (result) => ({
    "listens after a clean stop, ms": result.figures.stoppedListensMs,
    "listens after SIGKILL, ms": result.figures.killedListensMs,
    ...peakMemory(result),
  }),
});

export const idlePartitions = quireBench({
  mode: "partitions",
  flags: { cluster: 3, settle: "30s" },
  tiny: { partitions: 10, settle: "1s" },
  figuresOf: (result) => ({
    "created in, ms": result.figures.createMs,
    "CPU of the busiest broker, share of a core": result.figures.idleCpuShareMax,
    "memory per partition and broker, bytes": result.figures.residentBytesPerPartition,
    ...peakMemory(result),
  }),
});
