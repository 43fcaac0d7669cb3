import { GRPC_ROWS } from "./original/grpc-rows.ts";
import { MESSAGE_ROWS } from "./original/message-rows.ts";
import type { Row } from "./original/row.ts";
import type { Facts } from "./scenarios/scenario.ts";

export interface Difference {
  readonly scenarios: readonly string[];
  /** Replaces these facts of `expected`. */
  readonly onQuire: Facts;
  /** The row of the protocol's list that gives the reason. */
  readonly row: Row;
}

/** The results of the scenarios that the listed differences change. */
export const DIFFERENCES: readonly Difference[] = [
  {
    scenarios: ["fifo"],
    onQuire: { atOnce: 1 },
    row: GRPC_ROWS.order,
  },
  {
    scenarios: ["delayed"],
    onQuire: { lateRecall: 40000, badHandle: 40000 },
    row: GRPC_ROWS.codes,
  },
  {
    scenarios: ["transactions"],
    onQuire: { secondCommit: "OK" },
    row: MESSAGE_ROWS.repeatedCommit,
  },
  {
    scenarios: ["transactions", "orphans"],
    onQuire: { hasTransactionId: false },
    row: MESSAGE_ROWS.transactionIds,
  },
  {
    scenarios: ["invisibleTime"],
    onQuire: { oneSecond: "OK" },
    row: GRPC_ROWS.invisibleTime,
  },
  {
    scenarios: ["badSql"],
    onQuire: { "n >": 40010 },
    row: GRPC_ROWS.codes,
  },
  {
    scenarios: ["badSql"],
    onQuire: { "city > 'A'": "abc", "city LIKE 'O%'": "a" },
    row: MESSAGE_ROWS.filterLanguage,
  },
  {
    scenarios: ["pushRetries", "fifoPush", "expiry"],
    onQuire: {
      deadAttempt: 1,
      addedProperties: ["attempts", "error", "group", "offset", "partition", "reason", "timestamp-ms", "topic"].map(
        (name) => `quire-dead-letter-${name}`,
      ),
    },
    row: MESSAGE_ROWS.deadLetters,
  },
];
