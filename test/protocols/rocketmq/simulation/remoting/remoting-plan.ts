import { pullLimits } from "../../../../../src/protocols/rocketmq/listener/remoting/consume/pull-limits.ts";
import { groupLimits } from "../../../../../src/protocols/rocketmq/service/groups/group-limits.ts";
import type { RandomStream } from "../../../../../src/testing/kernel/random-stream.ts";
import type { Plan } from "../../../../simulation/run/plan.ts";
import type { Sent } from "../rocketmq-history.ts";
import { ROCKETMQ_FLAGS, type RocketmqPlan, withRocketmq } from "../rocketmq-plan.ts";

export interface RemotingGroup {
  readonly name: string;
  readonly topic: string;
  /** Push consumers share the queues, or each get all of them. The lite pull consumer never commits. */
  readonly kind: "concurrent" | "orderly" | "broadcast" | "lite";
  readonly from: "FIRST" | "LAST";
  readonly filter: { readonly expressionType: "TAG" | "SQL92"; readonly subString: string };
  /** Says the same as the filter, without the broker's code. */
  readonly wants: (sent: Sent) => boolean;
}

export type RemotingPlan = Pick<RocketmqPlan, "sendMs" | "transferMs" | "isTimeCertain">;

/** A tenth of the Java client's periods, so that locks and members expire during a run. The last three are unscaled. */
export const JAVA = {
  routeMs: 3_000,
  heartbeatMs: 3_000,
  rebalanceMs: 2_000,
  renewMs: 2_000,
  trustMs: 3_000,
  persistMs: 500,
  suspendMs: 1_500,
  pauseAfterErrorMs: 300,
  lockAgainMs: 500,
  lockTimeoutMs: 1_000,
  timeoutMs: 3_000,
} as const;

/**
 * Gives the brokers' times the same scale. Only runs with these clients have Remoting groups, so the process can keep
 * it. A lock in doubt is longer, because it must outlast the trust and the unscaled timeout on a clock that runs at up
 * to 1.4 times the true rate.
 */
export function scaleBrokerTimes(): void {
  Object.assign(groupLimits, { sessionMs: 12_000, lockMs: 6_000, doubtedLockMs: 5_700 });
  Object.assign(pullLimits, { firstOffsetMs: 1_500 });
}

export const REMOTING_FLAGS = {
  ...ROCKETMQ_FLAGS,
  // A group that expired would begin again, which would hide a lost message.
  "groups-expire-ms": "3600000",
};

export const TOPIC = "parcels";
export const PRODUCER_GROUP = "Shop";
/** Delay level 1. */
export const LEVEL_MS = 1_000;
export const RETRIES_MAX = 2;

export const GROUPS: readonly (RemotingGroup & { readonly consumers: number })[] = [
  {
    name: "Invoicing",
    topic: TOPIC,
    kind: "concurrent",
    from: "FIRST",
    consumers: 2,
    filter: { expressionType: "SQL92", subString: "TAGS = 'C' OR NOT (amount > 7)" },
    wants: ({ tag, amount }) => tag === "C" || (amount !== undefined && amount <= 7),
  },
  {
    name: "Packing",
    topic: TOPIC,
    kind: "orderly",
    from: "FIRST",
    consumers: 3,
    filter: { expressionType: "TAG", subString: "A || B" },
    wants: ({ tag }) => tag !== "C",
  },
];

/** Has the faults of a run with gRPC clients. Retention is off, because it does not wait for stored offsets. */
export function withRemoting(general: Plan, random: RandomStream): Plan & { readonly remoting: RemotingPlan } {
  const { rocketmq, topics, ...plan } = withRocketmq(general, random);
  const own = topics.slice(0, 1).map((topic) => ({ ...topic, name: TOPIC, retention: undefined }));
  return { ...plan, topics: own, remoting: rocketmq };
}
