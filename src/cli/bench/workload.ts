/** Checks the options of a benchmark, and creates the jobs of its workers. */

import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { CreateTopicOptions } from "../../client/index.ts";
import { resolveOptions } from "../../client/options/connect-options.ts";
import type { Timing } from "../../tools/bench/steady-load.ts";
import type { Target, TestbedOptions } from "../../tools/bench/testbed.ts";
import { JSON_BYTES_MIN } from "../../tools/bench/workers/json-events.ts";
import { STAMP_BYTES } from "../../tools/bench/workers/record-values.ts";
import type { ClientSettings, ConsumeJob, ProduceJob } from "../../tools/bench/workers/worker-messages.ts";
import type { ClusterFlags } from "../access/choose-cluster.ts";
import { durationOf, sizeOf } from "../options/unit-options.ts";
import type { ProducingArgs, TestbedArgs, TimingArgs, TopicArgs } from "./bench-options.ts";

/** The default number of brokers for a benchmark that needs its own cluster. */
const OWN_BROKERS = 3;
/**
 * The highest accepted values of these options. A higher number is probably a typing error, and could use up the
 * machine's memory.
 */
const ARGUMENTS_MAX = {
  producers: 10_000,
  processes: 64,
  keys: 1_000_000,
  "under-way": 1_000_000,
  rate: 100_000_000,
} as const;
/** The minimum length of a measurement. The figures of a shorter one would be meaningless. */
const MEASURED_MS_MIN = 100;

interface TestbedNeeds {
  /** Whether the benchmark must start brokers of its own, because it stops some. */
  readonly ownsBrokers?: boolean;
  readonly brokersMin?: number;
}

/** @throws QuireError INVALID_FIELD */
export function testbedOptions(
  args: TestbedArgs,
  { ownsBrokers = false, brokersMin = 1 }: TestbedNeeds = {},
): TestbedOptions & ClusterFlags {
  const { cluster = 0, brokers, data, profile } = args;
  if (cluster > 0 && brokers !== undefined)
    refuse("--cluster starts brokers, and --brokers names running ones; give one of them");
  if (ownsBrokers && brokers !== undefined)
    refuse("this benchmark stops brokers, so it starts its own; leave out --brokers");
  if (cluster > limits.replicasPerPartition) refuse(`--cluster ${cluster} is more than ${limits.replicasPerPartition}`);
  const own = ownsBrokers && cluster === 0 ? OWN_BROKERS : cluster;
  if (own > 0 && own < brokersMin) refuse(`--cluster ${own} is too few: this benchmark needs ${brokersMin} brokers`);
  if (data !== undefined && own === 0)
    refuse("--data is the folder of the brokers that --cluster starts; give both, or leave out --data");
  return { ...args, cluster: own, brokers, data, profile };
}

/**
 * Checks the options of the cluster and the topic, and returns those of the testbed.
 *
 * @throws QuireError INVALID_FIELD
 */
export function checkedTestbedOptions(
  args: TestbedArgs & TopicArgs,
  needs?: TestbedNeeds,
): TestbedOptions & ClusterFlags {
  const options = testbedOptions(args, needs);
  const { cluster } = options;
  const { partitions, replicas = 1 } = args;
  if (partitions < 1 || partitions > limits.partitionsPerTopic)
    refuse(`--partitions ${partitions} is not from 1 to ${limits.partitionsPerTopic}`);
  const replicasMax = cluster > 0 ? cluster : limits.replicasPerPartition;
  if (replicas < 1 || replicas > replicasMax)
    refuse(`--replicas ${replicas} is not from 1 to ${replicasMax}${cluster > 0 ? ", the number of brokers" : ""}`);
  return options;
}

export const topicOptions = (args: TopicArgs): CreateTopicOptions => ({
  partitions: args.partitions,
  ...(args.replicas === undefined ? {} : { replicas: args.replicas }),
  ...(args["write-quorum"] === undefined ? {} : { writeQuorum: args["write-quorum"] }),
  ...(args["read-quorum"] === undefined ? {} : { readQuorum: args["read-quorum"] }),
  ...(args.flush === undefined ? {} : { settings: { flush: args.flush } }),
});

/** Returns a producer job for each process. @throws QuireError INVALID_FIELD, or the client's INVALID_SETTING */
export function produceJobs(args: ProducingArgs, target: Target): ProduceJob[] {
  const { producers, rate } = args;
  if (producers < 1) refuse("--producers must be 1 or more");
  for (const [name, max] of Object.entries(ARGUMENTS_MAX)) {
    const given = args[name as keyof typeof ARGUMENTS_MAX];
    if (given > max) refuse(`--${name} ${given} is more than ${max}`);
  }
  if (rate > 0 && args["under-way"] > 0)
    refuse("--rate and --under-way exclude each other: at a fixed rate, clients do not wait for acknowledgements");
  const processes = Math.min(producers, Math.max(1, args.processes));
  const recordBytes = parseSize("record-bytes", args["record-bytes"]);
  const isJson = args.values === "json";
  const bytesMin = isJson ? JSON_BYTES_MIN : STAMP_BYTES;
  if (recordBytes < bytesMin || recordBytes > limits.recordBytes) {
    refuse(
      `--record-bytes ${args["record-bytes"]} is not from ${bytesMin} to ` +
        `${limits.recordBytes}${isJson ? ", which --values json needs" : ""}`,
    );
  }
  return shares(producers, processes).map((share) => ({
    kind: "produce",
    ...target,
    client: clientSettings(args),
    recordBytes,
    isJson,
    keys: args.keys,
    producers: share,
    inFlight: args["under-way"],
    rate: (rate * share) / producers,
  }));
}

/** Returns a job for each consumer. @throws QuireError INVALID_FIELD */
export function consumeJobs(
  consumers: number,
  partitions: number,
  from: ConsumeJob["from"],
  target: Target,
): ConsumeJob[] {
  if (consumers < 1 || consumers > partitions)
    refuse(`--consumers ${consumers} is not from 1 to ${partitions}, the number of partitions`);
  const all = Array.from({ length: partitions }, (_, partition) => partition);
  return Array.from({ length: consumers }, (_, at) => ({
    kind: "consume",
    ...target,
    from,
    partitions: all.filter((partition) => partition % consumers === at),
  }));
}

/** Divides `total` into `parts` whole numbers that differ by at most 1. */
export const shares = (total: number, parts: number): number[] =>
  Array.from({ length: parts }, (_, at) => Math.floor(total / parts) + (at < total % parts ? 1 : 0));

/** @throws QuireError INVALID_FIELD */
export function parseTiming(args: TimingArgs): Timing {
  return { warmUpMs: parseTime("warm-up", args["warm-up"]), measuredMs: parseMeasuredTime("duration", args.duration) };
}

/** Returns the length of a measurement in milliseconds. @throws QuireError INVALID_FIELD */
export function parseMeasuredTime(flag: string, given: string): number {
  const ms = parseTime(flag, given);
  if (ms < MEASURED_MS_MIN)
    refuse(`--${flag} ${given} is ${ms} ms, less than ${MEASURED_MS_MIN} ms; 5s is five seconds`);
  return ms;
}

/** @throws QuireError INVALID_FIELD, or the client's INVALID_SETTING */
function clientSettings(args: ProducingArgs): ClientSettings {
  const settings = {
    acks: args.acks,
    compression: args.compression,
    ...(args["batch-bytes"] === undefined ? {} : { batchBytes: parseSize("batch-bytes", args["batch-bytes"]) }),
    ...(args.linger === undefined ? {} : { lingerMs: parseTime("linger", args.linger) }),
    ...(args["delay-target"] === undefined
      ? {}
      : { sendDelayTargetMs: parseTime("delay-target", args["delay-target"]) }),
  };
  resolveOptions({ brokers: ["checked:1"], ...settings });
  return settings;
}

/** @throws QuireError INVALID_FIELD */
export const parseSize = (flag: string, given: string): number =>
  sizeOf(flag, given) ?? refuse(`--${flag} ${given} is not a size such as 100, 1KiB or 2GB`);
/** Returns a duration in milliseconds. @throws QuireError INVALID_FIELD */
export const parseTime = (flag: string, given: string): number =>
  durationOf(flag, given) ?? refuse(`--${flag} ${given} is not a duration such as 500ms or 10s`);

/** @throws QuireError INVALID_FIELD */
export function refuse(message: string): never {
  throw new QuireError("INVALID_FIELD", message);
}
