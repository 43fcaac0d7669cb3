/** The commands of `quire bench`. */
import { benchOptions } from "../bench/bench-options.ts";
import { command } from "../command-line/command.ts";

const { testbed, topic, producing, consuming, timing, filling, countWithDefault, durationWithDefault } = benchOptions;

/** Loaded only when a benchmark runs, because `--help` does not need the client. */
const benchmarks = () => import("../bench/benchmarks.ts");

const totalRate = (rate: number) => countWithDefault(rate, "Records per second of all producers together");

const produceCommand = command({
  usage: "bench produce",
  summary: "Records per second that are acknowledged",
  options: { ...producing, ...topic, ...timing, ...testbed },
  examples: [
    ["$0 bench produce --cluster 3", "a cluster of three brokers that the benchmark starts"],
    ["$0 bench produce --producers 64 --under-way 1 --record-bytes 1KiB", "clients that wait for each acknowledgement"],
  ],
  run: async (args) => (await benchmarks()).benchProduce(args),
});

const consumeCommand = command({
  usage: "bench consume",
  summary: "Records per second that are read from the start of a topic",
  options: {
    ...consuming,
    ...filling,
    cold: {
      type: "boolean",
      default: false,
      describe: "Restart the brokers first, so that they read from the page cache or disk",
    },
    "drop-caches": {
      type: "boolean",
      default: false,
      describe: "Also empty the page cache of the whole machine; needs Linux and root",
    },
    ...producing,
    ...topic,
    ...timing,
    ...testbed,
  },
  examples: [
    ["$0 bench consume --cluster 3 --bytes 5GB --cold --rate 50000", "also shows how reading affects producers"],
  ],
  run: async (args) => (await benchmarks()).benchConsume(args),
});

const endToEndCommand = command({
  usage: "bench end-to-end",
  summary: "Records per second from producers to consumers",
  options: { ...producing, ...consuming, ...topic, ...timing, ...testbed },
  examples: [["$0 bench end-to-end --cluster 3 --profile profiles", "also writes a CPU profile of each process"]],
  run: async (args) => (await benchmarks()).benchEndToEnd("end-to-end", args),
});

const latencyCommand = command({
  usage: "bench latency",
  summary: "Latency at a fixed rate, counted from the time at which each record was due",
  options: { ...producing, rate: totalRate(1_000), ...consuming, ...topic, ...timing, ...testbed },
  examples: [
    [
      "$0 bench latency --rate 50000 --record-bytes 1KiB --duration 1min",
      "until the acknowledgement, and until the consumer",
    ],
  ],
  run: async (args) => (await benchmarks()).benchEndToEnd("latency", args),
});

const failoverCommand = command({
  usage: "bench failover",
  summary: "The pause in acknowledgements when a leader is killed",
  options: {
    ...producing,
    rate: totalRate(1_000),
    rounds: countWithDefault(3, "Number of kills"),
    ...topic,
    ...timing,
    ...testbed,
  },
  examples: [["$0 bench failover --partitions 100 --rate 20000", "starts its own cluster of three brokers"]],
  run: async (args) => (await benchmarks()).benchFailover(args),
});

const recoveryCommand = command({
  usage: "bench recovery",
  summary: "The time that a broker with a large log needs to start",
  options: { ...filling, ...producing, ...topic, ...testbed },
  examples: [
    [
      "$0 bench recovery --bytes 10GB --partitions 1000 --record-bytes 10KiB",
      "starts its own cluster of three brokers",
    ],
  ],
  run: async (args) => (await benchmarks()).benchRecovery(args),
});

const catchUpCommand = command({
  usage: "bench catch-up",
  summary: "The speed at which a broker that was down catches up under load",
  options: {
    ...producing,
    rate: totalRate(5_000),
    down: durationWithDefault("20s", "How long the broker is down"),
    ...topic,
    ...timing,
    ...testbed,
  },
  examples: [
    ["$0 bench catch-up --down 2min --rate 30000 --record-bytes 1KiB", "starts its own cluster of three brokers"],
  ],
  run: async (args) => (await benchmarks()).benchCatchUp(args),
});

const replaceCommand = command({
  usage: "bench replace",
  summary: "The speed at which a new broker replaces a lost one under load",
  options: {
    ...filling,
    ...producing,
    rate: totalRate(5_000),
    throttle: {
      type: "string",
      default: "0",
      describe: "Bytes per second that each broker sends to the new one; 0 for no throttle",
    },
    "low-priority": {
      type: "boolean",
      default: false,
      describe: "The new broker leaves the cores to the others, as if it had a machine of its own",
    },
    ...topic,
    ...timing,
    ...testbed,
  },
  examples: [
    ["$0 bench replace --bytes 10GB --rate 30000 --record-bytes 1KiB", "starts its own cluster of three brokers"],
  ],
  run: async (args) => (await benchmarks()).benchReplace(args),
});

const partitionsCommand = command({
  usage: "bench partitions",
  summary: "The cost of many partitions: to create them, idle, and with --rate under load",
  options: {
    ...producing,
    ...topic,
    partitions: countWithDefault(1_000, "Number of partitions"),
    settle: durationWithDefault("10s", "Time between their creation and the measurement of idle partitions"),
    ...timing,
    ...testbed,
  },
  examples: [
    [
      "$0 bench partitions --cluster 3 --partitions 1000 --rate 5000",
      "idle, then with 5,000 records/s spread over all of them",
    ],
  ],
  run: async (args) => (await benchmarks()).benchPartitions(args),
});

export const benchCommands = [
  produceCommand,
  consumeCommand,
  endToEndCommand,
  latencyCommand,
  failoverCommand,
  recoveryCommand,
  catchUpCommand,
  replaceCommand,
  partitionsCommand,
];
