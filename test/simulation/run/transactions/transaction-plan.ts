import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { Plan, TopicPlan } from "../plan.ts";

/** Transactions and plain producers write to this topic, and all groups read it. */
export const SOURCE = "source";
/** The groups write their effects to this topic. Transactions write to it too. */
export const EFFECTS = "effects";

/** The consumer group with members, the one that raw clients use without joining, and the queue group. */
export const MEMBERS_GROUP = "members";
export const RAW_GROUP = "raw";
export const QUEUE_GROUP = "workers";

export interface TransactionsPlan {
  readonly topics: readonly TopicPlan[];
  readonly writers: readonly WriterPlan[];
  readonly rawClients: readonly RawClientPlan[];
  readonly members: readonly HandlerPlan[];
  readonly workers: readonly HandlerPlan[];
  /** The mean time between two faults that are aimed at a step of the protocol. */
  readonly aimedMs: number;
}

/** A client that calls `quire.transaction`. */
export interface WriterPlan {
  /** The mean time between two bursts, and the maximum number of concurrent transactions in one. */
  readonly pauseMs: number;
  readonly burst: number;
  /** All clients with a name have the same one, so each fences the others when it starts. */
  readonly isNamed: boolean;
}

/** A client that uses the protocol directly. */
export interface RawClientPlan {
  readonly pauseMs: number;
  readonly timeoutMs: number;
  readonly isNamed: boolean;
  /** What its transactions mark as processed. */
  readonly progress: "nothing" | "offsets" | "jobs";
}

/**
 * A transactional consumer or worker. A field that ends in `OnceIn` says that something happens to one record in this
 * many.
 */
export interface HandlerPlan {
  /** The session timeout or the lease. */
  readonly timeoutMs: number;
  readonly commitIntervalMs: number;
  /** The mean time until it closes and starts again. */
  readonly stayMs: number;
  /** The mean time for a record; with 0 the handler does not wait. */
  readonly workMs: number;
  readonly throwsOnceIn: number;
  readonly crashesOnceIn: number;
  readonly pausesOnceIn: number;
}

/** The coordinators have five replicas at most. */
const DAMAGED_DISKS_MAX = 2;

/**
 * Replaces the readers and consumer groups of a plan with clients that use transactions. One plain producer stays, with
 * less load.
 */
export function withTransactions(plan: Plan, random: RandomStream): Plan {
  const topics = [SOURCE, EFFECTS].map((name, at): TopicPlan => {
    const retention = random.oneIn(2)
      ? undefined
      : { segmentAgeMs: 1_000 + random.below(1_000), retentionMs: 1_000 + random.below(4_000) };
    return { ...((plan.topics[at] ?? plan.topics[0]) as TopicPlan), name, retention };
  });
  const hasNames = random.oneIn(2);
  const hasWorkers = random.oneIn(2);
  const progress =
    random.pick(["nothing", "offsets", hasWorkers ? "jobs" : "offsets", hasWorkers ? "jobs" : "offsets"] as const) ??
    "nothing";
  const some = <Item>(min: number, max: number, draw: () => Item): Item[] =>
    Array.from({ length: min + random.below(max - min + 1) }, draw);
  const transactions: TransactionsPlan = {
    topics,
    writers: some(1, 2, () => ({
      pauseMs: random.between(200, 800),
      burst: random.pick([1, 2, 4]) ?? 1,
      isNamed: hasNames && !random.oneIn(4),
    })),
    rawClients: some(1, 2, () => ({
      pauseMs: random.between(100, 500),
      timeoutMs: random.pick([100, 300, 1_000]) ?? 100,
      isNamed: hasNames && random.oneIn(2),
      progress,
    })),
    members: hasWorkers && random.oneIn(2) ? [] : some(1, 3, () => drawHandler(random)),
    workers: hasWorkers ? some(1, 2, () => drawHandler(random)) : [],
    aimedMs: random.between(700, 5_000),
  };
  const producers = plan.producers
    .slice(0, 1)
    .map((producer) => ({ ...producer, topic: SOURCE, pauseMs: 500, recordsPerCall: 1, bytesMax: 100 }));
  const faultSeconds = {
    ...plan.faultSeconds,
    "leadership transfer": random.between(1, 6),
    ...(random.oneIn(3) && { trim: random.between(0.5, 3) }),
  };
  return {
    ...plan,
    topics,
    producers,
    readers: [],
    groups: [],
    faultSeconds,
    damagedDisksMax: Math.min(plan.damagedDisksMax, DAMAGED_DISKS_MAX),
    transactions,
  };
}

function drawHandler(random: RandomStream): HandlerPlan {
  return {
    timeoutMs: random.pick([1_000, 1_000, 3_000]) ?? 1_000,
    commitIntervalMs: random.pick([0, 100, 300]) ?? 0,
    stayMs: random.between(1_000, 10_000),
    workMs: random.pick([0, 0, 20]) ?? 0,
    throwsOnceIn: 5 + random.below(50),
    crashesOnceIn: 30 + random.below(300),
    pausesOnceIn: 30 + random.below(300),
  };
}
