import { formatDuration, plural } from "../../../base/text/format.ts";
import { longestByTopic } from "../../../core/broker/transactions/participant/hold-ups.ts";
import type { Findings } from "./findings.ts";
import type { Problem } from "./problem.ts";
import { topicTitle } from "./topic-names.ts";

/** Lag and backlogs end at the first open transaction, so no other number shows this wait. */
export function* transactionProblems({ now, names }: Findings): Iterable<Problem> {
  for (const { topic, partition, transaction, openMs, waitingRecords } of longestByTopic(
    now.brokers.flatMap(({ report }) => report?.holdUps ?? []),
  )) {
    yield {
      kind: "TRANSACTION_BLOCKS_READERS",
      summary:
        `Readers of ${topicTitle(topic, { names })} wait behind the open transaction ${transaction}, ` +
        `which is ${formatDuration(openMs)} old and holds up ${plural(waitingRecords, "record")} ` +
        `in partition ${partition}`,
      remedy: "Find its program with `quire transaction list`, and abort the transaction if that program hangs",
      sinceMs: now.measuredMs - openMs,
      topic,
    };
  }
}
