import type { QueueOptions } from "../../../../src/client/index.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import { isTimeCertain, type Plan, type TopicPlan } from "../plan.ts";

export interface JobsPlan {
  readonly groups: readonly JobsGroupPlan[];
  readonly schedule: {
    readonly everyMs: number;
    readonly overlap: "skip" | "wait";
    readonly missed: "recent" | "last" | "all";
  };
  /** The mean times between two calls of a sender, and of the operator. */
  readonly sendMs: number;
  readonly operationMs: number;
}

export interface JobsGroupPlan {
  readonly topic: string;
  readonly name: string;
  readonly settings: QueueOptions;
  readonly workers: readonly JobsWorkerPlan[];
}

export interface JobsWorkerPlan {
  readonly options: { readonly concurrency: number; readonly leaseMs: number; readonly transactional: boolean };
  readonly takesBatches: boolean;
  /** The mean time for a job. */
  readonly workMs: number;
  readonly failsOnceIn: number;
  /** One job in this many kills or pauses the process. */
  readonly haltsOnceIn: number;
}

/** The topic for dead letters, and for the records of transactional workers. */
export const OUTPUT = "output";

/** The coordinators of transactions have five replicas at most. */
const DAMAGED_DISKS_MAX = 2;
const KEPT_MS = 3_600_000;

export const oneOf = <const T>(random: RandomStream, ...items: readonly T[]): T => random.pick(items) as T;

/** Replaces the clients of a plan with those that use flows, results, job ids, tenants and a schedule. */
export function withJobs(plan: Plan, random: RandomStream): Plan {
  const topics = plan.topics.map((topic) => ({
    ...topic,
    hasOwnLedger: true,
    partitions: Math.min(2, topic.partitions),
    retention: random.oneIn(4)
      ? undefined
      : { segmentAgeMs: 1_000 + random.below(1_000), retentionMs: 1_000 + random.below(3_000) },
  }));
  const jobs: JobsPlan = {
    groups: [...topics, ...topics.slice(0, random.below(2))].map((topic, at) => drawGroup(random, topic, `g${at + 1}`)),
    schedule: {
      everyMs: 200 + random.below(800),
      overlap: oneOf(random, "skip", "wait"),
      missed: oneOf(random, "recent", "last", "all"),
    },
    sendMs: random.between(80, 300),
    operationMs: random.between(200, 800),
  };
  // A trim deletes jobs, new partitions move ids, and several wrong clocks can delay a job for days.
  const excluded = ["trim", "more partitions", ...(isTimeCertain(plan) ? [] : ["clock jump"])];
  const faults = Object.fromEntries(Object.entries(plan.faultSeconds).filter(([kind]) => !excluded.includes(kind)));
  // Restarts make replicas restore their snapshots.
  const faultSeconds = { ...faults, "leadership transfer": random.between(0.5, 4), kill: random.between(5, 20) };
  const damagedDisksMax = Math.min(plan.damagedDisksMax, DAMAGED_DISKS_MAX);
  const output = { ...(topics[0] as TopicPlan), name: OUTPUT, partitions: 1, retention: undefined };
  return {
    ...plan,
    topics: [...topics, output],
    producers: [],
    readers: [],
    groups: [],
    faultSeconds,
    damagedDisksMax,
    jobs,
  };
}

function drawGroup(random: RandomStream, { name: topic }: TopicPlan, name: string): JobsGroupPlan {
  const settings: QueueOptions = {
    ...(random.oneIn(3) && { order: "key", afterDeadLetter: oneOf(random, "pass", "hold") }),
    retries: {
      attempts: 1 + random.below(3),
      delayMsMin: oneOf(random, 1, 300),
      delayMsMax: 2_000,
      lostLeases: oneOf(random, 2, 10),
    },
    deadLetterTopic: OUTPUT,
    onExpiry: oneOf(random, "discard", "deadLetter"),
    keepFinished: { ms: KEPT_MS },
    limits: { concurrency: oneOf(random, 0, 0, 0, 4) },
    tenantLimits: { concurrency: oneOf(random, 0, 0, 1, 2), rate: oneOf(random, 0, 0, 6) },
  };
  const workers = Array.from({ length: 2 }, () => ({
    options: { concurrency: oneOf(random, 2, 20), leaseMs: oneOf(random, 500, 2_000), transactional: random.oneIn(4) },
    takesBatches: random.oneIn(4),
    workMs: oneOf(random, 2, 50, 300),
    failsOnceIn: oneOf(random, 3, 10),
    haltsOnceIn: oneOf(random, 15, 100),
  }));
  return { topic, name, settings, workers };
}
