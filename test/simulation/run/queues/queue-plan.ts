import type { QueueOptions } from "../../../../src/client/index.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import { filterFrom, LOTS } from "../../checkers/queues/lots.ts";
import type { Plan, TopicPlan } from "../plan.ts";

export interface QueuesPlan {
  readonly senders: readonly SenderPlan[];
  readonly groups: readonly QueueGroupPlan[];
  readonly schedules: readonly { readonly topic: string; readonly name: string; readonly everyMs: number }[];
  /** The operations that the operator chooses from, and the mean time between two. */
  readonly operations: readonly Operation[];
  readonly operationMs: number;
}

/** A field that ends in `OnceIn` says that something happens to one job in this many. 0: never. */
export interface SenderPlan {
  readonly topic: TopicPlan;
  /** The mean time between two calls. */
  readonly pauseMs: number;
  readonly jobsPerCall: number;
  readonly keys: number;
  readonly priorityOnceIn: number;
  readonly delayOnceIn: number;
  readonly expiryOnceIn: number;
  readonly jobIdOnceIn: number;
  /**
   * Whether all senders of the topic call at the same times, for the same partition. The leader then merges their
   * batches.
   */
  readonly isInStep?: boolean;
}

export interface QueueGroupPlan {
  readonly topic: string;
  readonly name: string;
  /** They never change, so that the checkers need not know when a broker learns of a change. */
  readonly settings: QueueOptions;
  readonly from: "earliest" | "latest";
  readonly workers: readonly WorkerPlan[];
}

export interface WorkerPlan {
  /** Uses `Take` and `Settle` instead of the client's worker. */
  readonly polls: boolean;
  readonly concurrency: number;
  readonly leaseMs: number;
  readonly timeoutMs: number;
  /** The mean times until it closes, and until it starts again. */
  readonly stayMs: number;
  readonly awayMs: number;
  /** The mean time for a job; with 0 the handler does not wait. */
  readonly workMs: number;
  readonly throwsOnceIn: number;
  readonly postponesOnceIn: number;
  readonly rejectsOnceIn: number;
  readonly hangsOnceIn: number;
  readonly crashesOnceIn: number;
  readonly pausesOnceIn: number;
}

const OPERATIONS = ["cancel", "drain", "pause", "retry", "discard", "delete", "unschedule", "look"] as const;
export type Operation = (typeof OPERATIONS)[number];

/** The name of every schedule, and the value of its records. */
export const SCHEDULE = "tick";

/**
 * Replaces the producers and consumer groups of a plan with queue groups. Retention becomes shorter, so that jobs are
 * carried forward within a run.
 */
export function withQueues(plan: Plan, random: RandomStream): Plan {
  const topics = plan.topics.slice(0, random.oneIn(4) ? 2 : 1).map((topic) => ({
    ...topic,
    retention: random.oneIn(3)
      ? undefined
      : { segmentAgeMs: 1_000 + random.below(3_000), retentionMs: 1_000 + random.below(8_000) },
  }));
  const operations = OPERATIONS.filter((operation) =>
    random.oneIn(operation === "delete" || operation === "drain" ? 4 : 2),
  );
  // `Take` would create a deleted group again, with other settings.
  const mayPoll = !operations.includes("delete");
  const queues: QueuesPlan = {
    senders: topics.flatMap((topic) => Array.from({ length: 1 + random.below(2) }, () => drawSender(random, topic))),
    groups: topics.flatMap(({ name }) =>
      Array.from({ length: random.oneIn(3) ? 2 : 1 }, (_, at) =>
        drawGroup(random, { topic: name, name: `${name}-queue-${at + 1}` }, mayPoll),
      ),
    ),
    schedules: topics.flatMap(({ name }) =>
      random.oneIn(2) ? { topic: name, name: SCHEDULE, everyMs: 300 + random.below(3_000) } : [],
    ),
    operations,
    operationMs: random.between(500, 5_000),
  };
  // A transfer makes a new leader build its queues again, without the idle seconds that follow a crash.
  const faultSeconds = { ...plan.faultSeconds, "leadership transfer": random.between(0.5, 5) };
  const readers = topics.slice(0, random.below(2)).map(({ name }) => ({ topic: name, sessionMs: 10_000 }));
  // Drawn last, so that the seeds that once found a bug keep the rest of their plan.
  const groups = queues.groups.map((group) =>
    random.oneIn(3) ? { ...group, settings: { ...group.settings, filter: filterFrom(random.below(LOTS)) } } : group,
  );
  const inStep = (topic: TopicPlan): SenderPlan[] =>
    Array.from({ length: 5 }, () => ({
      ...drawSender(random, topic),
      pauseMs: 600,
      jobsPerCall: 1 + random.below(2),
      isInStep: true,
    }));
  const senders = random.oneIn(3) ? topics.flatMap(inStep) : queues.senders;
  return { ...plan, topics, faultSeconds, producers: [], readers, groups: [], queues: { ...queues, groups, senders } };
}

/** Draws a frequency, or 0 in half of all cases. */
const sometimes = (random: RandomStream, min: number, max: number): number =>
  random.oneIn(2) ? 0 : min + random.below(max - min);

function drawSender(random: RandomStream, topic: TopicPlan): SenderPlan {
  const jobsPerCall = random.pick([1, 1, 4, 20]) ?? 1;
  return {
    topic,
    pauseMs: jobsPerCall * random.between(50, 250),
    jobsPerCall,
    keys: random.pick([2, 5, 50]) ?? 5,
    priorityOnceIn: sometimes(random, 1, 6),
    delayOnceIn: sometimes(random, 2, 8),
    expiryOnceIn: sometimes(random, 2, 10),
    jobIdOnceIn: sometimes(random, 1, 5),
  };
}

function drawGroup(
  random: RandomStream,
  { topic, name }: Pick<QueueGroupPlan, "topic" | "name">,
  mayPoll: boolean,
): QueueGroupPlan {
  const settings: QueueOptions = {
    ...(random.oneIn(2) && { order: "key", afterDeadLetter: random.oneIn(2) ? "hold" : "pass" }),
    retries: {
      attempts: 1 + random.below(4),
      delayMsMin: random.pick([1, 100, 1_000]) ?? 1,
      delayMsMax: 5_000,
      lostLeases: random.pick([2, 2, 4, 10]) ?? 10,
    },
    deadLetterTopic: `dead-letters-of-${topic}`,
    onExpiry: random.oneIn(2) ? "discard" : "deadLetter",
    limits: {
      concurrency: random.oneIn(4) ? 1 + random.below(6) : 0,
      rate: random.oneIn(6) ? 20 + random.below(40) : 0,
    },
    strict: random.oneIn(5),
  };
  const workers = Array.from({ length: 1 + random.below(3) }, (_, at) =>
    drawWorker(random, mayPoll && at > 0 && random.oneIn(4)),
  );
  return { topic, name, settings, from: random.oneIn(6) ? "latest" : "earliest", workers };
}

function drawWorker(random: RandomStream, polls: boolean): WorkerPlan {
  return {
    polls,
    concurrency: random.pick([1, 3, 20]) ?? 1,
    leaseMs: random.pick([500, 1_000, 3_000, 10_000]) ?? 500,
    timeoutMs: !polls && random.oneIn(4) ? 500 + random.below(3_000) : 0,
    stayMs: random.between(2_000, 30_000),
    awayMs: random.between(10, 6_000),
    workMs: random.pick([0, 5, 50, 500]) ?? 0,
    throwsOnceIn: sometimes(random, 2, 10),
    postponesOnceIn: sometimes(random, 4, 20),
    rejectsOnceIn: sometimes(random, 10, 40),
    hangsOnceIn: sometimes(random, 20, 100),
    crashesOnceIn: sometimes(random, 20, 200),
    pausesOnceIn: sometimes(random, 20, 200),
  };
}
