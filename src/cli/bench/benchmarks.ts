/** Turns the options of each `quire bench` command into the plan of its benchmark. */
import { measureCatchUp } from "../../tools/bench/catch-up.ts";
import { measureConsume } from "../../tools/bench/consume.ts";
import { measureFailover } from "../../tools/bench/failover.ts";
import { measurePartitions } from "../../tools/bench/partitions.ts";
import { measureRecovery } from "../../tools/bench/recovery.ts";
import { measureReplace } from "../../tools/bench/replace.ts";
import { measureSteady } from "../../tools/bench/steady-load.ts";
import type { ConsumingArgs, FillingArgs, ProducingArgs, TestbedArgs, TimingArgs, TopicArgs } from "./bench-options.ts";
import { runBench } from "./run-bench.ts";
import {
  checkedTestbedOptions,
  consumeJobs,
  parseMeasuredTime,
  parseSize,
  parseTime,
  parseTiming,
  produceJobs,
  refuse,
  topicOptions,
} from "./workload.ts";

type CommonArgs = TestbedArgs & TopicArgs & ProducingArgs;
type TimedArgs = CommonArgs & TimingArgs;

/**
 * With keys, every partition continuously receives records. In a failover, a partition without records would seem to
 * pause.
 */
const KEYS_PER_PARTITION = { failover: 20, partitions: 10 } as const;

export const benchProduce = (args: TimedArgs): Promise<void> =>
  runBench({
    mode: "produce",
    testbed: checkedTestbedOptions(args),
    args,
    plan: (target) => ({
      topic: topicOptions(args),
      timing: parseTiming(args),
      jobs: produceJobs(args, target),
      rate: args.rate,
    }),
    measure: measureSteady,
  });

/** In the mode `latency`, the producers send at a fixed rate. */
export const benchEndToEnd = (mode: "end-to-end" | "latency", args: TimedArgs & ConsumingArgs): Promise<void> =>
  runBench({
    mode,
    testbed: checkedTestbedOptions(args),
    args,
    plan: (target) => {
      if (mode === "latency" && args.rate < 1)
        refuse("latency needs a --rate of 1 or more; quire bench end-to-end runs as fast as possible");
      const timing = parseTiming(args);
      const jobs = [...consumeJobs(args.consumers, args.partitions, "latest", target), ...produceJobs(args, target)];
      return { topic: topicOptions(args), timing, jobs, rate: args.rate };
    },
    measure: measureSteady,
  });

export const benchConsume = (
  args: TimedArgs & ConsumingArgs & FillingArgs & { readonly cold: boolean; readonly "drop-caches": boolean },
): Promise<void> => {
  const restart = args.cold || args["drop-caches"] ? { dropCaches: args["drop-caches"] } : undefined;
  return runBench({
    mode: "consume",
    testbed: checkedTestbedOptions(args, { ownsBrokers: restart !== undefined }),
    args,
    plan: (target) => ({
      topic: topicOptions(args),
      timing: parseTiming(args),
      bytes: parseSize("bytes", args.bytes),
      filling: produceJobs({ ...args, rate: 0 }, target),
      producing: args.rate > 0 ? produceJobs(args, target) : [],
      consuming: consumeJobs(args.consumers, args.partitions, "earliest", target),
      restart,
    }),
    measure: measureConsume,
  });
};

export const benchFailover = (args: TimedArgs & { readonly rounds: number }): Promise<void> =>
  runBench({
    mode: "failover",
    testbed: checkedTestbedOptions(args, { ownsBrokers: true }),
    args,
    plan: (target) => {
      if (args.rate < 1 || args.rounds < 1) refuse("--rate and --rounds must be 1 or more");
      const keys = args.keys || args.partitions * KEYS_PER_PARTITION.failover;
      return {
        topic: topicOptions(args),
        timing: parseTiming(args),
        producing: produceJobs({ ...args, keys }, target),
        rounds: args.rounds,
      };
    },
    measure: measureFailover,
  });

export const benchRecovery = (args: CommonArgs & FillingArgs): Promise<void> =>
  runBench({
    mode: "recovery",
    testbed: checkedTestbedOptions(args, { ownsBrokers: true }),
    args,
    plan: (target) => ({
      topic: topicOptions(args),
      bytes: parseSize("bytes", args.bytes),
      filling: produceJobs(args, target),
    }),
    measure: measureRecovery,
  });

export const benchCatchUp = (args: TimedArgs & { readonly down: string }): Promise<void> =>
  runBench({
    mode: "catch-up",
    testbed: checkedTestbedOptions(args, { ownsBrokers: true, brokersMin: 2 }),
    args,
    plan: (target) => {
      if (args.replicas === 1) refuse("with --replicas 1 no follower could catch up; use 2 or more");
      return {
        topic: topicOptions(args),
        timing: parseTiming(args),
        downMs: parseMeasuredTime("down", args.down),
        producing: produceJobs(args, target),
      };
    },
    measure: measureCatchUp,
  });

export const benchReplace = (
  args: TimedArgs & FillingArgs & { readonly throttle: string; readonly "low-priority": boolean },
): Promise<void> =>
  runBench({
    mode: "replace",
    testbed: checkedTestbedOptions(args, { ownsBrokers: true, brokersMin: 3 }),
    args,
    plan: (target) => ({
      topic: topicOptions(args),
      timing: parseTiming(args),
      bytes: parseSize("bytes", args.bytes),
      bytesPerSecond: parseSize("throttle", args.throttle),
      filling: produceJobs({ ...args, rate: 0 }, target),
      producing: produceJobs(args, target),
      hasLowPriority: args["low-priority"],
    }),
    measure: measureReplace,
  });

export const benchPartitions = (args: TimedArgs & { readonly settle: string }): Promise<void> =>
  runBench({
    mode: "partitions",
    testbed: checkedTestbedOptions(args),
    args,
    plan: (target) => ({
      topic: { ...topicOptions(args), partitions: args.partitions },
      timing: parseTiming(args),
      settleMs: parseTime("settle", args.settle),
      producing:
        args.rate > 0
          ? produceJobs({ ...args, keys: args.keys || args.partitions * KEYS_PER_PARTITION.partitions }, target)
          : [],
      rate: args.rate,
    }),
    measure: measurePartitions,
  });
