import { type FilterExpression, FilterType } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import { isTimeCertain, type Plan, type TopicPlan } from "../../../simulation/run/plan.ts";
import type { GroupRules } from "./rocketmq-history.ts";

export interface RocketmqGroup extends GroupRules {
  readonly filter: FilterExpression;
  readonly isPush: boolean;
  /** Whether an operator creates it. Otherwise its first receive does, during the faults. */
  readonly isPrepared: boolean;
}

export interface RocketmqPlan {
  readonly groups: readonly RocketmqGroup[];
  /** The mean time between two sends of a producer. */
  readonly sendMs: number;
  /** The mean time between two moves of a leader. */
  readonly transferMs: number;
  /** Whether a push consumer keeps one of the last messages for so long that the broker must renew it. */
  readonly hasSlowHandler: boolean;
  readonly isTimeCertain: boolean;
}

export const TOPIC = "orders";
/** The dead-letter topic of the prepared groups. */
export const LETTERS = "letters";
/** Checks race with the producers' own decisions, and outlast the faults. */
export const ROCKETMQ_FLAGS = {
  "rocketmq-transaction-check-after-ms": "1000",
  "rocketmq-transaction-check-interval-ms": "2000",
  "rocketmq-transaction-checks-max": "1000",
};
export const TAGS = ["A", "B", "C"];

/** The topics that brokers create have three replicas. */
const DAMAGED_DISKS_MAX = 1;
const DEFAULT_ATTEMPTS = 17;

type Choice = Pick<RocketmqGroup, "filter" | "wants">;
const ALL: Choice = { filter: { type: FilterType.TAG, expression: "*" }, wants: () => true };
const BY_TAG: Choice = { filter: { type: FilterType.TAG, expression: "A || B" }, wants: ({ tag }) => tag !== "C" };
const BY_SQL: Choice = {
  filter: { type: FilterType.SQL, expression: "TAGS = 'C' OR NOT (amount > 3)" },
  wants: ({ tag, amount }) => tag === "C" || (amount !== undefined && amount <= 3),
};

/** Replaces the clients of a plan. All kinds of messages share one topic. */
export function withRocketmq(plan: Plan, random: RandomStream): Plan & { readonly rocketmq: RocketmqPlan } {
  // Only a trimmed log has a snapshot. A group that begins late would miss its records.
  const retention = random.oneIn(2)
    ? { segmentAgeMs: 1_000 + random.below(1_000), retentionMs: 1_000 + random.below(2_000) }
    : undefined;
  const topic = { ...(plan.topics[0] as TopicPlan), name: TOPIC, retention, hasOwnLedger: true };
  const prepared = () => ({ isPrepared: true, attemptsMax: 3 + random.below(3) });
  const isFifoPushed = random.oneIn(2);
  const groups: RocketmqGroup[] = [
    { name: "Billing", isFifo: false, isPush: !isFifoPushed, ...ALL, ...prepared() },
    { name: "Shipping", isFifo: true, isPush: isFifoPushed, ...(random.oneIn(2) ? ALL : BY_TAG), ...prepared() },
    {
      name: "Audit",
      isFifo: false,
      isPush: false,
      ...BY_SQL,
      ...(retention ? prepared() : { isPrepared: false, attemptsMax: DEFAULT_ATTEMPTS }),
    },
  ];
  // A trim deletes messages, new partitions move message groups, and jumps of several clocks can delay a message beyond
  // the run.
  const excluded = ["trim", "more partitions", "clock jump"];
  const faults = Object.fromEntries(Object.entries(plan.faultSeconds).filter(([kind]) => !excluded.includes(kind)));
  const faultSeconds = { kill: random.between(8, 30), "client crash": random.between(3, 20), ...faults };
  const rocketmq = {
    groups,
    sendMs: random.between(150, 400),
    transferMs: random.between(300, 3_000),
    hasSlowHandler: random.oneIn(4),
    isTimeCertain: isTimeCertain({ ...plan, faultSeconds }),
  };
  const damagedDisksMax =
    plan.mode === "within" ? Math.min(plan.damagedDisksMax, DAMAGED_DISKS_MAX) : plan.damagedDisksMax;
  const topics = [topic, { ...topic, name: LETTERS, partitions: 1, retention: undefined }];
  return { ...plan, topics, producers: [], readers: [], groups: [], faultSeconds, damagedDisksMax, rocketmq };
}
