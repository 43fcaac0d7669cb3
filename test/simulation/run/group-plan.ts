import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";

export interface GroupPlan {
  readonly name: string;
  readonly subscription: { readonly topics: readonly string[] } | { readonly pattern: string };
  readonly commit: "after" | "before" | "manual";
  readonly from: "earliest" | "latest";
  readonly strategy: "range" | "uniform" | "sticky";
  readonly members: readonly MemberPlan[];
  /**
   * The mean time between two operations: a reset of the offsets or a deletion of the group. It succeeds only while the
   * members are away.
   */
  readonly operationMs: number;
  /** The mean time between two requests of former members. */
  readonly lateRequestMs: number;
}

export interface MemberPlan {
  /** The instance id of a static member. */
  readonly instance: string | undefined;
  readonly sessionTimeoutMs: number;
  readonly progressTimeoutMs: number;
  readonly drainTimeoutMs: number;
  readonly commitIntervalMs: number;
  readonly concurrency: number | undefined;
  /** The mean times until it leaves, and until it joins again. */
  readonly stayMs: number;
  readonly awayMs: number;
  /** Its process dies now and then. */
  readonly mayCrash: boolean;
  /** The mean time for a record; with 0 the handler does not wait. */
  readonly workMs: number;
  /** For one record in this many, the handler does not return before it is aborted, or throws. 0: never. */
  readonly hangsOnceIn: number;
  readonly throwsOnceIn: number;
  readonly onFailure: "skip" | "stop";
}

/** Draws the consumer groups of a run: none in half of all runs. */
export function drawGroups(random: RandomStream, topics: readonly string[], pace: number): readonly GroupPlan[] {
  if (random.oneIn(2)) return [];
  return Array.from({ length: 1 + random.below(2) }, (_, at) => drawGroup(random, `group-${at + 1}`, topics, pace));
}

function drawGroup(random: RandomStream, name: string, topics: readonly string[], pace: number): GroupPlan {
  const one = random.pick(topics) ?? "";
  const subscription = random.pick([
    { topics: [one] },
    { topics: [one] },
    { topics },
    { pattern: "topic-*" },
    { pattern: "*" },
  ]) ?? { topics };
  return {
    name,
    subscription,
    commit: random.pick(["after", "after", "after", "before", "manual"] as const) ?? "after",
    from: random.oneIn(6) ? "latest" : "earliest",
    strategy: random.pick(["range", "uniform", "sticky"] as const) ?? "uniform",
    members: Array.from({ length: 1 + random.below(4) }, (_, at) => drawMember(random, at, pace)),
    operationMs: random.between(8_000, 60_000) * pace,
    lateRequestMs: random.between(500, 5_000) * pace,
  };
}

function drawMember(random: RandomStream, at: number, pace: number): MemberPlan {
  const ms = (from: number, to: number): number => Math.round(random.between(from, to) * pace);
  return {
    instance: random.oneIn(3) ? `instance-${at}` : undefined,
    sessionTimeoutMs: ms(1_000, 8_000),
    progressTimeoutMs: ms(2_000, 8_000),
    drainTimeoutMs: ms(0, 2_000),
    commitIntervalMs: random.pick([0, 20, 100, 1_000]) ?? 100,
    concurrency: random.pick([undefined, undefined, 1, 2]),
    stayMs: ms(3_000, 40_000),
    awayMs: ms(10, 8_000),
    mayCrash: random.oneIn(3),
    workMs: random.oneIn(2) ? 0 : ms(1, 200),
    hangsOnceIn: random.oneIn(3) ? 100 + random.below(300) : 0,
    throwsOnceIn: random.oneIn(3) ? 10 + random.below(100) : 0,
    onFailure: random.oneIn(2) ? "skip" : "stop",
  };
}
