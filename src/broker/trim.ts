import { QuireError } from "../base/errors.js";
import { type Offset, offset as toOffset } from "../base/ids.js";
import { encodeTrimEntry } from "../base/trim-entry.js";
import type { TopicPartition } from "../cluster/view.js";
import { EntryKind } from "../replica/replica-ports.js";
import type { Deadlines } from "./deadlines.js";
import { findState } from "./partition-state.js";
import type { LocalQueues } from "./queues/local-queues.js";
import { earliestOffset } from "./readable-range.js";
import type { ServedPartitions } from "./served-partitions.js";
import { OpenTransactions } from "./transactions/participant/open-transactions.js";

export interface TrimOptions {
  readonly partitions: ServedPartitions;
  readonly deadlines: Deadlines;
  readonly timeoutMs: number;
  /** Set if unfinished jobs are discarded. Otherwise, the log start offset stops at the first one that was not carried forward. */
  readonly queues?: Pick<LocalQueues, "beforeTrim">;
}

/** Moves the log start offset forward to `before`, unless it is already at or after `before`. Returns the resulting log start offset. */
export async function trim({ partitions, deadlines, timeoutMs, queues }: TrimOptions, at: TopicPartition, before: Offset): Promise<Offset> {
  const { replica } = partitions.serving(at);
  const details = { topic: at.topic, partition: at.partition };
  const latest = replica.highWatermark;
  if (before < 0 || before > latest) {
    const earliest = earliestOffset(replica);
    throw new QuireError("OFFSET_OUT_OF_RANGE", `cannot trim ${at.topic}/${at.partition} before offset ${before}; it has offsets ${earliest} to ${latest}`, {
      details: { ...details, offset: before, earliest, latest },
    });
  }
  const late = (): QuireError =>
    new QuireError("WRITE_OUTCOME_UNKNOWN", `the trim of ${at.topic}/${at.partition} was not confirmed within ${timeoutMs} ms; repeating it does no harm`, {
      details,
    });
  // The trim stops at an open transaction, so the jobs from there on must stay too.
  const firstOpen = findState(replica, OpenTransactions)?.firstNeededOffset() ?? before;
  const end = toOffset(Math.min(before, firstOpen));
  const purged = queues?.beforeTrim(replica, end);
  if (purged !== undefined) await deadlines.within<unknown>(timeoutMs, late, (resolve, reject) => void purged.then(resolve, reject));
  if (end <= earliestOffset(replica)) return earliestOffset(replica);
  await deadlines.within<void>(timeoutMs, late, (resolve, reject) => {
    replica.propose({ kind: EntryKind.trim, body: encodeTrimEntry(end) }, (outcome) => {
      if (outcome instanceof Error) reject(partitions.explain(at, outcome));
      else resolve();
    });
  });
  return earliestOffset(replica);
}
