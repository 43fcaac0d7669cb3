/** Options that the benchmarks share. */

import type { InferredOptionTypes, Options } from "yargs";
import { connectionOptions, hiddenTlsOptions } from "../options/connection.ts";
import { compressionOption, jsonOption } from "../options/shared-options.ts";
import { flushOptions, replicationOptions } from "../options/topic-settings.ts";

const count = (describe: string) => ({ type: "number", requiresArg: true, describe }) as const satisfies Options;
const countWithDefault = (preset: number, describe: string) =>
  ({ ...count(describe), default: preset }) as const satisfies Options;
const text = (describe: string) => ({ type: "string", requiresArg: true, describe }) as const satisfies Options;
const durationWithDefault = (preset: string, describe: string) =>
  ({ ...text(describe), default: preset }) as const satisfies Options;

const testbed = {
  cluster: count("Start a cluster of this many brokers on this machine, each in its own process"),
  data: text(
    "With --cluster: folder for the brokers' data, on the disk to measure. Default: a temporary folder. " +
      "The data is removed afterwards",
  ),
  ...jsonOption,
  profile: text("Write a CPU profile of each process that the benchmark starts to this folder"),
  // `--profile` has another meaning here, so only the variable chooses the profile of the connection.
  brokers: {
    ...connectionOptions.brokers,
    describe:
      "Addresses of running brokers. Default: QUIRE_BROKERS, the profile in QUIRE_PROFILE, or the cluster of quire dev",
  },
  ...hiddenTlsOptions,
} as const;

const topic = {
  partitions: countWithDefault(6, "Partitions of the topic, which is deleted afterwards"),
  ...replicationOptions,
  flush: flushOptions.flush,
} as const;

const producing = {
  "record-bytes": {
    type: "string",
    requiresArg: true,
    default: "100",
    describe: "Size of a value, from 8 bytes to 1MiB",
  },
  values: {
    choices: ["text", "json"] as const,
    describe: "Content of the values. json: varied events, for comparing compressions. Default: text",
  },
  keys: countWithDefault(0, "Number of different keys. 0: no keys, and batches go to the partitions in turn"),
  "batch-bytes": text("Size at which the client sends a batch. Default: the client's default"),
  linger: text("How long a batch waits for more records, such as 5ms. Default: not at all"),
  "delay-target": text(
    "How much delay a client at full speed may add to each acknowledgement. 0ms: it fills its send buffer. " +
      "Default: the client's default",
  ),
  acks: {
    choices: ["quorum", "leader", "none"] as const,
    default: "quorum" as const,
    describe: "Replicas that acknowledge a record",
  },
  // The source of this advice is `npm run bench -- compression`.
  compression: {
    ...compressionOption,
    describe:
      "Compression of batches. For JSON in bulk, choose zstd: it stores a fifth, " +
      "and needs no more CPU time in total",
  },
  producers: countWithDefault(1, "Number of clients that produce"),
  processes: countWithDefault(1, "Number of processes that run these clients"),
  "under-way": countWithDefault(
    0,
    "Maximum number of unacknowledged sends of each client. 0: limited only by its window and send buffer",
  ),
  rate: countWithDefault(
    0,
    "Records per second of all producers together. Latencies count from the time at which each record was due. " +
      "0: as many as possible",
  ),
} as const;

const consuming = {
  consumers: countWithDefault(1, "Number of consumers, each in its own process; they share the partitions"),
} as const;

const timing = {
  duration: durationWithDefault("10s", "How long to measure"),
  "warm-up": durationWithDefault("2s", "How long to run before the measurement"),
} as const;

const filling = {
  bytes: { ...text("Size of the records that are written to the topic before the measurement"), default: "500MB" },
} as const;

export const benchOptions = {
  testbed,
  topic,
  producing,
  consuming,
  timing,
  filling,
  countWithDefault,
  durationWithDefault,
} as const;

type Args<O extends Record<string, Options>> = InferredOptionTypes<O>;
export type TestbedArgs = Omit<Args<typeof testbed>, keyof typeof hiddenTlsOptions> &
  Partial<Args<typeof hiddenTlsOptions>>;
export type TopicArgs = Args<typeof topic>;
export type ProducingArgs = Args<typeof producing>;
export type ConsumingArgs = Args<typeof consuming>;
export type TimingArgs = Args<typeof timing>;
export type FillingArgs = Args<typeof filling>;
