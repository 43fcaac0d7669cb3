import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { Plan, TopicPlan } from "../../../simulation/run/plan.ts";
import { DEAD, type StoredQueue } from "./amqp-history.ts";

/** All messages are published to `EXCHANGE`, which routes some of them on to `FANOUT`. */
export const EXCHANGE = "events";
export const FANOUT = "copies";
export const DEAD_EXCHANGE = "deaths";
export const LOCK = "lock";
/** The queue that several clients consume. */
export const SHARED = "shared";
export const SINGLE = "single";
/** The queue whose messages transactions acknowledge. */
export const WORK = "work";

/** The routing keys of publishers, of transactions, and the one that leads to `FANOUT`. */
export const KEYS = ["a", "b", "c"] as const;
export const TRANSACTION_KEYS = ["t1", "t2"] as const;
export const FANOUT_KEY = "c";

export interface QueuePlan extends StoredQueue {
  /** The routing keys that lead to the queue. */
  readonly keys: readonly string[];
  readonly arguments: object;
}

export interface AmqpPlan {
  readonly queues: readonly QueuePlan[];
  readonly publishers: readonly PublisherPlan[];
  /** The mean time for which a client uses a connection. */
  readonly sessionMs: number;
  /** With the longer one, connections outlast the pauses of brokers. */
  readonly heartbeatSeconds: number;
  /**
   * One in this many first deliveries kills the leader that has sent it to its own client. The lease may not be
   * committed then.
   */
  readonly killOnceIn: number | undefined;
}

export interface PublisherPlan {
  /** The mean time between two bursts. */
  readonly pauseMs: number;
  readonly burst: number;
  readonly bytesMax: number;
}

/** Stored queues have three replicas. */
const DAMAGED_DISKS_MAX = 1;

/**
 * Replaces the clients of a plan with AMQP clients. One plain producer stays, with less load, so that an ordinary topic
 * shares the disks.
 */
export function withAmqp(plan: Plan, random: RandomStream): Plan & { readonly amqp: AmqpPlan } {
  const plain = plan.topics[0] as TopicPlan;
  const amqp: AmqpPlan = {
    queues: drawQueues(random),
    publishers: Array.from({ length: 2 }, () => {
      const burst = random.pick([1, 4, 8]) ?? 1;
      return { pauseMs: random.between(150, 400) * burst, burst, bytesMax: random.pick([50, 50, 5_000]) ?? 50 };
    }),
    sessionMs: random.pick([1_500, 4_000, 10_000]) ?? 1_500,
    heartbeatSeconds: random.pick([2, 10]) ?? 2,
    killOnceIn: random.oneIn(2) ? 15 : undefined,
  };
  const producers = plan.producers
    .slice(0, 1)
    .map((producer) => ({ ...producer, topic: plain.name, pauseMs: 1_000, recordsPerCall: 1, bytesMax: 100 }));
  const faultSeconds = { ...plan.faultSeconds, "leadership transfer": random.between(0.5, 3) };
  const damagedDisksMax =
    plan.mode === "within" ? Math.min(plan.damagedDisksMax, DAMAGED_DISKS_MAX) : plan.damagedDisksMax;
  return { ...plan, topics: [plain], producers, readers: [], groups: [], faultSeconds, damagedDisksMax, amqp };
}

function drawQueues(random: RandomStream): QueuePlan[] {
  const queue = (
    name: string,
    keys: readonly string[],
    limits: object = {},
    deathReasons: readonly string[] = [],
  ): QueuePlan => ({
    name,
    keys,
    deathReasons,
    isOrdered: name !== SHARED,
    arguments: { "x-dead-letter-exchange": DEAD_EXCHANGE, ...limits },
  });
  const refusing = (length: number): object => ({ "x-max-length": length, "x-overflow": "reject-publish" });
  return [
    queue(SHARED, ["a", "c", "t1"], { "x-queue-type": "quorum", "x-delivery-limit": 1 + random.below(3) }, [
      "delivery_limit",
    ]),
    queue(SINGLE, ["a", "b", "t2"], { "x-single-active-consumer": true }),
    queue("expiring", ["c"], { "x-message-ttl": random.pick([20, 300, 2_000]) }, ["expired"]),
    queue("short", ["b"], refusing(1 + random.below(3))),
    queue(WORK, ["c"]),
    { name: DEAD, keys: [], deathReasons: [], isOrdered: false, arguments: random.oneIn(3) ? {} : refusing(1) },
  ];
}
