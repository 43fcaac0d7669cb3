import type { Facts } from "./scenarios/scenario.js";

export interface Difference {
  readonly scenarios: readonly string[];
  /** Replaces these facts of `expected`. */
  readonly onQuire: Facts;
  readonly reason: string;
}

/** All results in which Quire differs from RocketMQ on purpose. */
export const DIFFERENCES: readonly Difference[] = [
  {
    scenarios: ["fifo"],
    onQuire: { atOnce: 1 },
    reason: "An ordered queue group runs one job for each key at a time.",
  },
  {
    scenarios: ["delayed"],
    onQuire: { lateRecall: 40000, badHandle: 40000 },
    reason: "These are mistakes of the client, not internal errors.",
  },
  {
    scenarios: ["transactions"],
    onQuire: { secondCommit: "OK" },
    reason: "A producer must be able to repeat a commit whose answer was lost.",
  },
  {
    scenarios: ["transactions", "orphans"],
    onQuire: { hasTransactionId: false },
    reason: "A transactional message has only the properties of its sender.",
  },
  {
    scenarios: ["invisibleTime"],
    onQuire: { oneSecond: "OK" },
    reason: "Leases do not need RocketMQ's minimum of ten seconds.",
  },
  {
    scenarios: ["badSql"],
    onQuire: { "n >": 40010 },
    reason: "The protocol has a code for a bad filter, and RocketMQ reports an internal error.",
  },
  {
    scenarios: ["badSql"],
    onQuire: { "city > 'A'": "abc", "city LIKE 'O%'": "a" },
    reason: "All protocols share one language of filters, which also orders texts and has LIKE.",
  },
  {
    scenarios: ["pushRetries", "fifoPush", "expiry"],
    onQuire: {
      deadAttempt: 1,
      addedProperties: ["attempts", "error", "group", "offset", "partition", "reason", "timestamp-ms", "topic"].map(
        (name) => `quire-dead-letter-${name}`,
      ),
    },
    reason:
      "A dead letter is a new record. Its headers tell its history, and each group that reads it counts its own attempts.",
  },
];
