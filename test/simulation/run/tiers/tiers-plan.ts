import { KIB, MIB } from "../../../../src/base/limits.ts";
import type { tierLimits } from "../../../../src/core/broker/tiers/tiers-port.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { Plan } from "../plan.ts";

/** What happens to one request. A `late` one fails, and takes effect afterwards. */
export const REQUEST_FAULTS = ["slow", "refused", "unanswered", "late"] as const;
export type RequestFault = (typeof REQUEST_FAULTS)[number];

export const COLLECT_AFTER_MS = 500;

export interface TiersPlan {
  /** The settings of the brokers. */
  readonly flags: Readonly<Record<string, string>>;
  /** These replace the real limits, with which a run would have neither pages nor objects of several blocks. */
  readonly limits: Partial<Record<keyof typeof tierLimits, number>>;
  readonly latencyMs: number;
  readonly requestFaults: readonly RequestFault[];
  readonly faultOnceIn: number;
  /** The mean times between two outages, two damaged objects, and two changes by the operator. Undefined: never. */
  readonly outageMs: number | undefined;
  readonly damageMs: number | undefined;
  readonly changeMs: number;
  /** A broker is killed during one of this many writes and deletions. */
  readonly killOnceIn: number | undefined;
}

/** Adds a store to any plan. Most topics are tiered from the start, and keep a few seconds on the disks. */
export function withTiers(plan: Plan, random: RandomStream): Plan {
  const ms = (min: number, max: number): number => Math.round(random.between(min, max));
  const topics = plan.topics.map((topic) => {
    const tiering = random.oneIn(8) ? {} : { localRetentionMs: ms(1_000, 2_500) };
    return { ...topic, settings: { segmentAgeMs: ms(1_000, 2_500), ...topic.settings, ...tiering } };
  });
  const tiers: TiersPlan = {
    flags: {
      "tiering-store": "/store",
      "tiering-upload-after-ms": `${ms(100, 2_000)}`,
      "tiering-collect-after-ms": `${COLLECT_AFTER_MS}`,
      "tiering-cache-bytes": "1MiB",
    },
    limits: {
      objectBytes: random.pick([2 * KIB, 16 * KIB, MIB]) ?? MIB,
      blockBytes: random.pick([KIB, 64 * KIB]) ?? KIB,
      abortedOffsets: random.pick([1, 1_000]) ?? 1,
      pageParts: 2 + random.below(3),
      oldestParts: 1 + random.below(3),
    },
    latencyMs: ms(2, 30),
    requestFaults: REQUEST_FAULTS.filter(() => !random.oneIn(3)),
    faultOnceIn: random.pick([5, 15, 50]) ?? 5,
    outageMs: random.oneIn(2) ? ms(5_000, 20_000) : undefined,
    damageMs: random.oneIn(3) ? ms(1_000, 5_000) : undefined,
    changeMs: ms(1_000, 5_000),
    killOnceIn: random.pick([undefined, 30, 100]),
  };
  return { ...plan, topics, tiers };
}
