import { QuireError } from "../../../../base/errors.ts";
import type { RecordMatcher } from "../../../../base/filters/compile-filter.ts";
import { logIndex, offset, type ReplicaSetId, term } from "../../../../base/ids.ts";
import { EntryKind } from "../../../../base/records/entry-kind.ts";
import { BodyFormat, type Frame } from "../../../../base/records/frame.ts";
import type { RecordBatchHeader } from "../../../../base/records/record-batch.ts";
import type { ClientLane } from "../../../../base/scheduler/scheduler.ts";
import type { DataPlane } from "../../../../core/broker/data-plane-port.ts";
import { type FetchedBatch, fetchedBatch } from "../../fetched-batch.ts";
import type { FollowedBatches } from "./feed-reader.ts";

export interface BatchSelection {
  readonly read: FollowedBatches;
  readonly replicaSetId: ReplicaSetId;
  readonly matcher: RecordMatcher;
  readonly bytesMax: number;
  /** See `servedBytesMaxOf`. */
  readonly recordBytesMax: number;
  readonly lane?: ClientLane | undefined;
}

/**
 * Returns the matching records of a feed's batches. The reader's broker filters them instead of the leader, so that
 * readers with different filters share a feed. A filter therefore saves the client's network, but not that between
 * brokers. The result may end before `read` does.
 *
 * @throws QuireError CORRUPT_BATCH, after the records before that batch were returned
 */
export async function selectBatches(
  selector: DataPlane["selector"],
  { read, ...selection }: BatchSelection,
): Promise<FollowedBatches> {
  const { partition, fromOffset, readableOffset } = read;
  const frames = read.batches.map(frameOf);
  const { fragments, rest, error } = await selector.select({
    ...selection,
    frames,
    from: fromOffset,
    atLeastOne: true,
  });
  if (error !== undefined && rest?.offset === fromOffset) {
    throw new QuireError(error.reason, `in partition ${partition}, ${error.message}`, {
      details: { ...error.details, partition },
      cause: error,
    });
  }
  return {
    partition,
    fromOffset,
    batches: fragments.map(fetchedBatch),
    nextOffset: rest?.offset ?? read.nextOffset,
    readableOffset,
  };
}

/** Supplies the fields that do not travel between brokers with a batch. A selection does not depend on them. */
const frameOf = (batch: FetchedBatch): Frame => ({
  version: 2,
  index: logIndex(0),
  term: term(batch.term),
  kind: EntryKind.records,
  baseOffset: offset(batch.baseOffset),
  offsetSpan: batch.recordCount,
  acceptedTimeMs: 0,
  bodyFormat: BodyFormat.quireRecords,
  isTransactional: false,
  batch: batch as RecordBatchHeader,
  recordIndex: undefined,
  body: batch.body,
});
