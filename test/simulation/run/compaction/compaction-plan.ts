import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { Plan, TopicPlan } from "../plan.ts";

export const KEYED = "keyed";
export const KEYED_GROUP = "keyed-group";

export interface CompactionPlan {
  readonly topic: TopicPlan;
  readonly compactionLagMs: number;
  readonly tombstoneRetentionMs: number;
  /** With the least memory, a broker needs several passes for a hundred keys. */
  readonly memoryBytes: number;
  readonly keys: number;
  readonly tombstoneOnceIn: number;
  readonly writers: readonly KeyedWriterPlan[];
  readonly tables: number;
  readonly hasGroup: boolean;
}

export interface KeyedWriterPlan {
  /** The mean time between two calls. */
  readonly pauseMs: number;
  /** The maximum number of records that share a batch or a transaction. */
  readonly burst: number;
  /** With `abandoned`, some transactions are cancelled while they commit, which leaves aborted records. */
  readonly transactions: "none" | "completed" | "abandoned";
}

/** The coordinators of transactions have five replicas at most. */
const DAMAGED_DISKS_MAX = 2;

/**
 * Replaces the clients of a plan with those of a compacted topic. One plain producer stays, with less load, so that an
 * ordinary topic shares the disks.
 */
export function withCompaction(plan: Plan, random: RandomStream): Plan {
  const plain = plan.topics[0] as TopicPlan;
  const hasRetention = random.oneIn(5);
  const compactionLagMs = random.pick([0, 0, 3_000]) ?? 0;
  const tombstoneRetentionMs = random.pick([1_000, 3_000, 3_000, 8_000]) ?? 1_000;
  const segmentAgeMs = 1_000 + random.below(2_000);
  const topic: TopicPlan = {
    ...(plan.topics.at(-1) as TopicPlan),
    name: KEYED,
    retention: hasRetention ? { segmentAgeMs, retentionMs: 8_000 + random.below(15_000) } : undefined,
    settings: {
      cleanup: hasRetention ? "compact-delete" : "compact",
      compactionLagMs,
      tombstoneRetentionMs,
      segmentAgeMs,
    },
  };
  const kinds = random.oneIn(2) ? (["none"] as const) : (["none", "completed", "abandoned", "abandoned"] as const);
  const writers = Array.from({ length: 1 + random.below(3) }, () => ({
    pauseMs: random.between(100, 600),
    burst: random.pick([1, 4, 12]) ?? 1,
    transactions: random.pick(kinds) ?? "none",
  }));
  const compaction: CompactionPlan = {
    topic,
    compactionLagMs,
    tombstoneRetentionMs,
    memoryBytes: random.pick([1_024, 65_536]) ?? 1_024,
    keys: random.pick([3, 20, 100, 400]) ?? 3,
    tombstoneOnceIn: random.pick([2, 4, 10]) ?? 2,
    writers,
    tables: 1 + random.below(2),
    hasGroup: random.oneIn(2),
  };
  const producers = plan.producers
    .slice(0, 1)
    .map((producer) => ({ ...producer, topic: plain.name, pauseMs: 1_000, recordsPerCall: 1, bytesMax: 100 }));
  const faultSeconds = { ...plan.faultSeconds, "leadership transfer": random.between(1, 6) };
  const damagedDisksMax = Math.min(plan.damagedDisksMax, DAMAGED_DISKS_MAX);
  return {
    ...plan,
    topics: [plain, topic],
    producers,
    readers: [],
    groups: [],
    faultSeconds,
    damagedDisksMax,
    compaction,
  };
}
