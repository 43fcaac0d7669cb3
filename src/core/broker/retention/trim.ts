import { QuireError } from "../../../base/errors.ts";
import { type Offset, offset as toOffset } from "../../../base/ids.ts";
import type { TopicPartition } from "../../cluster/view.ts";
import { EntryKind } from "../../replica/replica-ports.ts";
import { encodeTrimEntry } from "../formats/trim-entry.ts";
import type { Deadlines } from "../partition/deadlines.ts";
import type { LeaderParts } from "../partition/leader-parts.ts";
import { findState } from "../partition/partition-state.ts";
import type { ServedPartitions } from "../partition/served-partitions.ts";
import type { LocalQueues } from "../queues/local-queues.ts";
import { earliestOffset } from "../readable-range.ts";
import { OpenTransactions } from "../transactions/participant/open-transactions.ts";

export interface TrimOptions {
  readonly partitions: ServedPartitions;
  readonly deadlines: Deadlines;
  readonly timeoutMs: number;
  /**
   * Set if unfinished jobs are discarded. Otherwise, the log start offset stops at the first one that was not carried
   * forward.
   */
  readonly queues?: Pick<LocalQueues, "beforeTrim">;
  readonly parts?: Pick<LeaderParts, "beforeRemoval">;
}

/**
 * The time for which a trim waits for open transactions. The marker of a commit is written about 100 ms after its
 * answer.
 */
const MARKER_WAIT_MS = 500;

/**
 * Waits for a short time until no transaction with records before `before` is open. A client learns of its commit
 * before the marker is written, so its next trim would otherwise stop at its own transaction.
 */
export async function untilMarked(
  { partitions, deadlines }: Omit<TrimOptions, "timeoutMs">,
  at: TopicPartition,
  before: Offset,
): Promise<void> {
  const { replica } = partitions.serving(at);
  const isMarked = (): boolean => (findState(replica, OpenTransactions)?.firstNeededOffset() ?? before) >= before;
  if (before > replica.highWatermark || isMarked()) return;
  await new Promise<void>((resolve) => {
    const waiter = {
      expire(): void {
        slot.delete(waiter);
        unwatch();
        resolve();
      },
    };
    const slot = deadlines.add(waiter, MARKER_WAIT_MS);
    const unwatch = replica.watch(() => isMarked() && waiter.expire());
  });
}

/**
 * Moves the log start offset forward to `before`, unless it is already at or after `before`. Returns the resulting log
 * start offset.
 */
export async function trim(options: TrimOptions, at: TopicPartition, before: Offset): Promise<Offset> {
  const { partitions, deadlines, timeoutMs, queues, parts } = options;
  const { replica } = partitions.serving(at);
  const details = { topic: at.topic, partition: at.partition };
  const latest = replica.highWatermark;
  if (before < 0 || before > latest) {
    const earliest = earliestOffset(replica);
    throw new QuireError(
      "OFFSET_OUT_OF_RANGE",
      `cannot trim ${at.topic}/${at.partition} before offset ${before}; it has offsets ${earliest} to ${latest}`,
      {
        details: { ...details, offset: before, earliest, latest },
      },
    );
  }
  // The trim stops at an open transaction, so the jobs from there on must stay too.
  const firstOpen = findState(replica, OpenTransactions)?.firstNeededOffset() ?? before;
  const end = toOffset(Math.min(before, firstOpen));
  const copied = parts?.beforeRemoval(replica, end);
  if (copied !== undefined) await copied;
  const purged = queues?.beforeTrim(replica, end);
  if (purged !== undefined)
    await deadlines.within<unknown>(
      timeoutMs,
      () => late(at, timeoutMs),
      (resolve, reject) => void purged.then(resolve, reject),
    );
  if (end > earliestOffset(replica)) await proposeTrim(options, at, end);
  return earliestOffset(replica);
}

/** Appends a `trim` entry, even if it deletes nothing. */
export function proposeTrim(
  { partitions, deadlines, timeoutMs }: TrimOptions,
  at: TopicPartition,
  before: Offset,
): Promise<void> {
  const { replica } = partitions.serving(at);
  return deadlines.within<void>(
    timeoutMs,
    () => late(at, timeoutMs),
    (resolve, reject) => {
      replica.propose({ kind: EntryKind.trim, body: encodeTrimEntry(before) }, (outcome) => {
        if (outcome instanceof Error) reject(partitions.explain(at, outcome));
        else resolve();
      });
    },
  );
}

const late = ({ topic, partition }: TopicPartition, timeoutMs: number): QuireError =>
  new QuireError(
    "WRITE_OUTCOME_UNKNOWN",
    `the trim of ${topic}/${partition} was not confirmed within ${Math.round(timeoutMs)} ms; repeating it does no harm`,
    {
      details: { topic, partition },
    },
  );
