/** The matrix: for each row the benchmark, its figures, and their goals. */
import type { BenchResult, NamedPhase } from "../../src/cli/bench/result.js";

/** The output of `baseline.mjs` and `baseline-many-clients.mjs`. */
export interface BaselineResult {
  readonly recordsPerSecond: number;
  readonly megabytesPerSecond: number;
  readonly consumedRecordsPerSecond?: number;
  /** Of the three processes that replicate. */
  readonly cpuSecondsPerGigabyte?: number;
  readonly acknowledgementMs: { readonly p50: number; readonly p99: number };
  /** The same clients with servers that neither store nor replicate. */
  readonly withoutReplication?: { readonly recordsPerSecond: number };
}

/** The MB/s of Kafka with its own tools. */
export interface KafkaResult {
  readonly withFsync: number;
  readonly withoutFsync: number;
}

/** One round of a row: a run of `quire bench`, and the runs beside it with which it is compared. */
export interface Run {
  readonly bench: BenchResult;
  readonly baseline?: BaselineResult | undefined;
  /** The same command in the released version. */
  readonly released?: BenchResult | undefined;
  readonly kafka?: KafkaResult | undefined;
}

export interface FigureRow {
  readonly label: string;
  readonly of: (run: Run) => number | undefined;
  readonly goal?: { readonly atLeast: number } | { readonly atMost: number };
  /** Digits after the decimal point. */
  readonly digits?: number;
}

export interface Scale {
  /** Factor for amounts and times: 1, or less for a quick run. */
  readonly share: number;
  /** Half of the records per second of the row named by `halfOf`; 0 without such a row. */
  readonly halfRate: number;
  /** Whether the machine's page cache may be emptied. */
  readonly mayDropCaches: boolean;
}

export interface Row {
  readonly name: string;
  readonly title: string;
  /** Options of the baseline, for rows that are compared with one. */
  readonly baseline?: (scale: Scale) => readonly string[];
  /** Default: `baseline.mjs`. */
  readonly baselineScript?: string;
  /** Arguments of `quire bench`. */
  readonly bench: (scale: Scale) => readonly string[];
  /** Whether the released version runs the same command. */
  readonly runsReleased?: boolean;
  /** The size of records, for rows that `--peers` compares with Kafka. */
  readonly kafkaRecordBytes?: number;
  /** The row whose rate determines `halfRate`. */
  readonly halfOf?: string;
  readonly figures: readonly FigureRow[];
}

const seconds = (count: number, { share }: Scale): string => `${Math.max(2, Math.round(count * share))}s`;
/** Long enough for V8 to compile the code, because brokers run for months. */
const warmUp = (scale: Scale): string => seconds(15, scale);
/** The baseline has little code, which V8 compiles sooner. */
const baselineWarmUp = (scale: Scale): string => seconds(5, scale).slice(0, -1);
const megabytes = (count: number, { share }: Scale): string => `${Math.max(20, Math.round(count * share))}MB`;
export const measured = ({ bench }: Run): NamedPhase | undefined => bench.phases.find(({ name }) => name === "measured");
const phase = ({ bench }: Run, wanted: string): NamedPhase | undefined => bench.phases.find(({ name }) => name === wanted);
const figure = ({ bench }: Run, name: keyof BenchResult["figures"]): number | undefined => {
  const value = bench.figures[name];
  return typeof value === "number" ? value : undefined;
};
const ratio = (value: number | undefined | null, to: number | undefined | null): number | undefined =>
  typeof value === "number" && typeof to === "number" && to > 0 ? value / to : undefined;
const p99Ratio = (run: Run, name: string): number | undefined => ratio(phase(run, name)?.acknowledgementMs?.p99, phase(run, "before")?.acknowledgementMs?.p99);

/** Records that the consumer has read. Acknowledged records that nobody has read yet do not count. */
const consumed = (run: Run): number | undefined => measured(run)?.consumed?.recordsPerSecond;
const consumedMegabytes = (run: Run): number | undefined => measured(run)?.consumed?.megabytesPerSecond;
const acknowledged = (run: Run): number | undefined => measured(run)?.acknowledged?.recordsPerSecond;
const ackP = (label: string, quantile: "p50" | "p99", goal?: FigureRow["goal"]): FigureRow => ({
  label,
  of: (run) => measured(run)?.acknowledgementMs?.[quantile],
  digits: 2,
  ...(goal === undefined ? {} : { goal }),
});

/** The rows with the highest rates, for 6 and for 100 partitions. */
const PEAK = "end-to-end-1k";
const PEAK_100 = "end-to-end-1k-100-partitions";

/** The processor seconds of all three brokers for each gigabyte of records. Undefined if a broker has not reported its time. */
function brokerCpu(bench: BenchResult | undefined): number | undefined {
  const brokers = (bench && measured({ bench }))?.processes.filter(({ name }) => name.startsWith("broker")) ?? [];
  const times = brokers.flatMap(({ cpuSecondsPerGigabyte }) => cpuSecondsPerGigabyte ?? []);
  return times.length === 3 ? times.reduce((sum, time) => sum + time) : undefined;
}

const BESIDE_RELEASED: readonly FigureRow[] = [
  { label: "CPU of all brokers, s/GB", of: ({ bench }) => brokerCpu(bench), digits: 2 },
  { label: "released version, s/GB", of: ({ released }) => brokerCpu(released), digits: 2 },
  { label: "CPU, times the released version's", of: ({ bench, released }) => ratio(brokerCpu(bench), brokerCpu(released)), goal: { atMost: 0.5 }, digits: 2 },
  { label: "the baseline's CPU, times the released version's", of: (run) => ratio(run.baseline?.cpuSecondsPerGigabyte, brokerCpu(run.released)), digits: 2 },
  ackP("acknowledgement, p50, ms", "p50", { atMost: 100 }),
  // Short waits for acknowledgements must not cost throughput.
  {
    label: "throughput, times the released version's",
    of: (run) => ratio(consumed(run), run.released && consumed({ bench: run.released })),
    goal: { atLeast: 0.95 },
    digits: 2,
  },
];

const besideKafka = (mode: string, field: keyof KafkaResult, atLeast: number): FigureRow[] => [
  { label: `Kafka 4.4 ${mode} (\`--peers\`), MB/s`, of: ({ kafka }) => kafka?.[field], digits: 1 },
  { label: `times Kafka ${mode}`, of: (run) => ratio(consumedMegabytes(run), run.kafka?.[field]), goal: { atLeast }, digits: 2 },
  { label: `the baseline, times Kafka ${mode}`, of: ({ baseline, kafka }) => ratio(baseline?.megabytesPerSecond, kafka?.[field]), digits: 2 },
];

const endToEnd = (size: string, bytes: number, figures: readonly FigureRow[]): Row => ({
  name: `end-to-end-${size}`,
  title: `end to end, ${bytes.toLocaleString("en")} B records, 6 partitions, N=3 W=2, fsync, one producer, one consumer`,
  baseline: (scale) => [
    "--record-bytes",
    String(bytes),
    "--batch-bytes",
    "524288",
    "--warm-up",
    baselineWarmUp(scale),
    "--duration",
    seconds(10, scale).slice(0, -1),
  ],
  bench: (scale) => ["end-to-end", "--cluster", "3", "--record-bytes", String(bytes), "--warm-up", warmUp(scale), "--duration", seconds(10, scale)],
  runsReleased: true,
  kafkaRecordBytes: bytes,
  figures: [...figures, ...BESIDE_RELEASED, ...besideKafka("with fsync", "withFsync", 3), ...besideKafka("without fsync", "withoutFsync", 1.5)],
});

const OWN_KIB = ["--record-bytes", "1KiB"] as const;
const PAUSES: readonly FigureRow[] = [
  { label: "longest pause, median of kills, ms", of: (run) => figure(run, "longestPauseMsMedian"), goal: { atMost: 500 } },
  { label: "longest pause, worst, ms", of: (run) => figure(run, "longestPauseMsMax") },
];

const failover = (partitions: number): Row => ({
  name: `failover-${partitions}`,
  title: `leader killed under half load, ${partitions === 1 ? "1 partition" : `${partitions} partitions`}`,
  halfOf: partitions === 1 ? PEAK : PEAK_100,
  bench: (scale) => ["failover", "--partitions", String(partitions), "--rate", String(scale.halfRate), ...OWN_KIB, "--duration", seconds(9, scale)],
  figures: PAUSES,
});

const catchUp: Row = {
  name: "catch-up",
  title: "follower that was down for two minutes catches up under half load",
  halfOf: PEAK,
  bench: (scale) => ["catch-up", "--down", seconds(120, scale), ...OWN_KIB, "--rate", String(scale.halfRate), "--duration", seconds(10, scale)],
  figures: [
    { label: "speed, times the produce rate", of: (run) => figure(run, "caughtUpToProduceRate"), goal: { atLeast: 3 }, digits: 2 },
    { label: "time, s", of: (run) => (figure(run, "caughtUpMs") ?? Number.NaN) / 1e3, digits: 1 },
    { label: "leader's p99, times the p99 before", of: (run) => p99Ratio(run, "catching up"), goal: { atMost: 2 }, digits: 2 },
    { label: "leader's p99 while it catches up, ms", of: (run) => phase(run, "catching up")?.acknowledgementMs?.p99, digits: 2 },
  ],
};

const idle = (partitions: number): Row => ({
  name: `partitions-${partitions}`,
  title: `${partitions.toLocaleString("en")} idle partitions (N=3) on three brokers`,
  bench: (scale) => ["partitions", "--cluster", "3", "--partitions", String(partitions), "--settle", seconds(30, scale), "--duration", seconds(20, scale)],
  figures: [
    { label: "CPU of the busiest broker, % of a core", of: (run) => (figure(run, "idleCpuShareMax") ?? Number.NaN) * 100, goal: { atMost: 3 }, digits: 2 },
    {
      label: "memory per partition and broker, kB",
      of: (run) => (figure(run, "residentBytesPerPartition") ?? Number.NaN) / 1e3,
      goal: { atMost: 30 },
      digits: 1,
    },
    { label: "created in, s", of: (run) => (figure(run, "createMs") ?? Number.NaN) / 1e3, digits: 1 },
  ],
});

const shareOfBaseline = (of: (run: Run) => number | undefined, baseline: (result: BaselineResult) => number | undefined): FigureRow => ({
  label: "share of the baseline",
  of: (run) => ratio(of(run), run.baseline && baseline(run.baseline)),
  goal: { atLeast: 0.9 },
  digits: 2,
});

export const rows: readonly Row[] = [
  endToEnd("100", 100, [
    { label: "records/s", of: consumed, goal: { atLeast: 1_000_000 } },
    { label: "baseline, records/s", of: ({ baseline }) => baseline?.consumedRecordsPerSecond },
    shareOfBaseline(consumed, (baseline) => baseline.consumedRecordsPerSecond),
    { label: "MB/s", of: consumedMegabytes, digits: 1 },
  ]),
  ...[
    { size: "1k", bytes: 1_024 },
    { size: "16k", bytes: 16_384 },
  ].map(({ size, bytes }) =>
    endToEnd(size, bytes, [
      { label: "MB/s", of: consumedMegabytes, digits: 1 },
      { label: "baseline, MB/s", of: ({ baseline }) => baseline?.megabytesPerSecond, digits: 1 },
      shareOfBaseline(consumedMegabytes, (baseline) => baseline.megabytesPerSecond),
      { label: "records/s", of: consumed },
    ]),
  ),
  {
    name: PEAK_100,
    title: "end to end, 1,024 B records, 100 partitions",
    bench: (scale) => ["end-to-end", "--cluster", "3", ...OWN_KIB, "--partitions", "100", "--warm-up", warmUp(scale), "--duration", seconds(10, scale)],
    figures: [
      { label: "MB/s", of: consumedMegabytes, digits: 1 },
      { label: "records/s", of: consumed },
    ],
  },
  {
    name: "one-under-way",
    title: "one 1 KiB record in flight at a time, fsync",
    baseline: (scale) => [
      ...["--record-bytes", "1024", "--batch-bytes", "1024", "--under-way", "1", "--no-consumer"],
      ...["--warm-up", warmUp(scale).slice(0, -1), "--duration", seconds(5, scale).slice(0, -1)],
    ],
    bench: (scale) => [
      ...["produce", "--cluster", "3", ...OWN_KIB, "--partitions", "1", "--under-way", "1"],
      ...["--warm-up", warmUp(scale), "--duration", seconds(5, scale)],
    ],
    figures: [
      ackP("p50, ms", "p50"),
      { label: "baseline, p50, ms", of: ({ baseline }) => baseline?.acknowledgementMs.p50, digits: 2 },
      {
        label: "times the baseline's p50",
        of: (run) => ratio(measured(run)?.acknowledgementMs?.p50, run.baseline?.acknowledgementMs.p50),
        goal: { atMost: 2 },
        digits: 2,
      },
      ackP("p99, ms", "p99"),
    ],
  },
  {
    name: "many-producers",
    title: "64 producers without batching, each with its own client and connections, 1 KiB",
    baselineScript: "baseline-many-clients.mjs",
    baseline: (scale) => ["--record-bytes", "1024", "--warm-up", "5", "--duration", seconds(10, scale).slice(0, -1)],
    bench: (scale) => [
      ...["produce", "--cluster", "3", ...OWN_KIB, "--producers", "64", "--under-way", "1"],
      ...["--warm-up", warmUp(scale), "--duration", seconds(10, scale)],
    ],
    figures: [
      { label: "records/s", of: acknowledged, goal: { atLeast: 20_000 } },
      { label: "baseline (`baseline-many-clients.mjs`), records/s", of: ({ baseline }) => baseline?.recordsPerSecond },
      { label: "share of the baseline", of: (run) => ratio(acknowledged(run), run.baseline?.recordsPerSecond), goal: { atLeast: 0.8 }, digits: 2 },
      { label: "gRPC without replication, records/s", of: ({ baseline }) => baseline?.withoutReplication?.recordsPerSecond },
      ackP("p99, ms", "p99", { atMost: 20 }),
      { label: "baseline, p99, ms", of: ({ baseline }) => baseline?.acknowledgementMs.p99, digits: 2 },
    ],
  },
  {
    name: "many-senders",
    title: "64 senders of one client, each waiting for its acknowledgement, 1 KiB",
    bench: (scale) => [
      ...["produce", "--cluster", "3", ...OWN_KIB, "--producers", "1", "--under-way", "64"],
      ...["--warm-up", warmUp(scale), "--duration", seconds(10, scale)],
    ],
    figures: [{ label: "records/s", of: acknowledged, goal: { atLeast: 20_000 } }, ackP("p99, ms", "p99", { atMost: 20 })],
  },
  {
    name: "half-rate",
    title: "fixed rate, half of the peak, 1 KiB, end to end",
    halfOf: PEAK,
    bench: (scale) => [
      ...["latency", "--cluster", "3", ...OWN_KIB, "--rate", String(scale.halfRate)],
      ...["--warm-up", warmUp(scale), "--duration", seconds(20, scale)],
    ],
    figures: [
      { label: "p50, ms", of: (run) => measured(run)?.endToEndMs?.p50, digits: 2 },
      { label: "p99, ms", of: (run) => measured(run)?.endToEndMs?.p99, goal: { atMost: 20 }, digits: 2 },
      { label: "p99.9, ms", of: (run) => measured(run)?.endToEndMs?.p999, goal: { atMost: 60 }, digits: 2 },
      { label: "records/s", of: consumed },
    ],
  },
  {
    name: "consume-cold",
    title: "consume from the start, cold, 5 GB, while producing at half rate",
    halfOf: PEAK,
    bench: (scale) => [
      ...["consume", scale.mayDropCaches ? "--drop-caches" : "--cold", "--bytes", megabytes(5_000, scale), ...OWN_KIB],
      ...["--rate", String(scale.halfRate), "--duration", seconds(10, scale)],
    ],
    figures: [
      { label: "MB/s read", of: (run) => phase(run, "reading")?.consumed?.megabytesPerSecond, goal: { atLeast: 200 } },
      { label: "producer's p99, times the p99 before", of: (run) => p99Ratio(run, "reading"), goal: { atMost: 2 }, digits: 2 },
      { label: "producer's p99 while reading, ms", of: (run) => phase(run, "reading")?.acknowledgementMs?.p99, digits: 2 },
    ],
  },
  failover(1),
  failover(100),
  catchUp,
  idle(1_000),
  idle(10_000),
  {
    name: "spread",
    title: "5,000 records/s spread over 1,000 partitions, fsync, no consumers",
    bench: (scale) => [
      ...["produce", "--cluster", "3", "--partitions", "1000", "--keys", "10000", "--rate", "5000", "--duration", seconds(20, scale)],
      ...["--warm-up", warmUp(scale)],
    ],
    figures: [ackP("p50, ms", "p50"), ackP("p99, ms", "p99", { atMost: 50 })],
  },
  {
    name: "restart",
    title: "restart with 10 GB and 1,000 partitions",
    bench: (scale) => ["recovery", "--bytes", megabytes(10_000, scale), "--partitions", "1000", "--record-bytes", "10KiB"],
    figures: [
      { label: "serves after a clean stop, s", of: (run) => (figure(run, "stoppedListensMs") ?? Number.NaN) / 1e3, goal: { atMost: 3 }, digits: 2 },
      { label: "serves after SIGKILL, s", of: (run) => (figure(run, "killedListensMs") ?? Number.NaN) / 1e3, goal: { atMost: 3 }, digits: 2 },
    ],
  },
];

const PEAK_MB_MAX = 300;

/** Part of every row. */
export const peakMemory: FigureRow = {
  label: "peak memory of a broker, MB",
  of: ({ bench }) => {
    const peaks = bench.phases.flatMap(({ processes }) => processes.filter(({ name }) => name.startsWith("broker")).map(({ peakBytes }) => peakBytes / 1e6));
    return peaks.length === 0 ? undefined : Math.max(...peaks);
  },
  goal: { atMost: PEAK_MB_MAX },
};

/** Shown only if there are any. */
export const lostRecords: FigureRow = {
  label: "records that failed or are missing",
  of: ({ bench }) => bench.totals.failed + bench.totals.missing,
  goal: { atMost: 0 },
};
