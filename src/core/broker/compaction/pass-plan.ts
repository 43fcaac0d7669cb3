/**
 * Decides when a partition needs a pass. A pass writes all remaining records again, so the work that waits must be in
 * proportion to their size. A pass is therefore due when the log has doubled. With less new data, a larger partition
 * waits longer, but at most for the segment age.
 */

import { sumOf } from "../../../base/algorithms/sum-of.ts";
import { KIB, MIB } from "../../../base/limits.ts";
import type { Moment } from "../../../base/ports.ts";
import type { CompactionSettings } from "../../../base/topics/cleanup.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { PartitionState } from "../partition/partition-state.ts";
import { QueueState } from "../queues/state/queue-state.ts";
import { wholeLogOf } from "../tiers/state/whole-log.ts";
import { OpenTransactions } from "../transactions/participant/open-transactions.ts";
import { ChunkDirectory } from "./chunk-directory.ts";
import type { Descendant } from "./moved-keys.ts";
import { PassState } from "./pass-state.ts";

/** A log that has doubled gets a pass at once if it has grown by at least this size. */
const GROWTH_BYTES_MIN = MIB;
/** Other passes wait for this number of checks, because each pass costs a segment, a snapshot and some syncs. */
const CHECKS_MIN = 6;
/** With little work, a pass waits for a further check for each this many bytes that it would write again. */
const BYTES_PER_CHECK = 64 * KIB;

export interface PlannedPartition {
  readonly replica: Pick<Replica, "log" | "machine" | "highWatermark">;
  readonly partition: PartitionState;
  readonly settings: CompactionSettings & { readonly segmentAgeMs: number };
  readonly now: Moment;
  readonly checkMs: number;
  /** The offset before which the ancestors let tombstones be removed. */
  readonly passedTo: number;
  readonly descendants: readonly Descendant[];
}

export interface PassPlan {
  /** The range of the records that no pass has examined and that no open transaction precedes. */
  readonly from: number;
  readonly to: number;
  /**
   * The records before this offset are older than the lag, by the dates of their segments. Later ones may be old enough
   * too.
   */
  readonly oldTo: number;
  readonly tombstonesTo: number;
  /** Whether the pass is useless unless the record at `from` is old enough. */
  readonly needsOldRecord: boolean;
}

/** Returns undefined if no pass is due. */
export function planPass(planned: PlannedPartition): PassPlan | undefined {
  const { replica, partition, settings, now, checkMs } = planned;
  const state = partition.stateOf(PassState);
  const directory = partition.stateOf(ChunkDirectory);
  const from = Math.max(state.cleanTo, partition.logStartOffset());
  const to = Math.min(
    replica.highWatermark,
    partition.find(OpenTransactions)?.firstNeededOffset() ?? Number.POSITIVE_INFINITY,
  );
  const oldSegment = wholeLogOf(replica)
    .segments()
    .findLast(({ endedMs }) => endedMs + settings.compactionLagMs <= now.earliestMs);
  const oldTo = settings.compactionLagMs === 0 ? to : Math.min(to, oldSegment?.endOffset ?? 0);
  const tombstonesTo = state.tombstonesTo(now.earliestMs - settings.tombstoneRetentionMs, planned.passedTo);
  const plan = { from, to, oldTo, tombstonesTo, needsOldRecord: false };
  if (state.isBehind) return plan;

  const { bytes } = directory;
  // Without new records, the log has grown by other entries, such as the commits of consumer groups. Chunks keep those
  // from being dropped.
  const hasGrown = grownBytes(planned) - bytes >= Math.max(bytes, GROWTH_BYTES_MIN);
  if (hasGrown && bytes > 0 && from === replica.highWatermark) return plan;

  const idleMs = Math.abs(now.latestMs - state.endedMs);
  const isRested = idleMs >= CHECKS_MIN * checkMs;
  const isOverdue = isRested && idleMs >= waitMs(planned, bytes);
  const finishedBytes = finishedJobBytes(partition);
  const successors = sumOf(planned.descendants, (each) => (each.fence <= from ? each.to - each.from : 0));
  if (isOverdue && (tombstonesTo > 0 || finishedBytes > 0 || successors > 0)) return plan;
  if (isRested && 2 * finishedBytes > bytes) return plan;
  const records = sumOf(directory.chunks, (chunk) => chunk.records);
  if (isRested && successors > records) return plan;
  const hasManyRecords = isRested && oldTo - from >= records;
  return from < to && (hasGrown || isOverdue || hasManyRecords)
    ? { ...plan, needsOldRecord: oldTo <= from }
    : undefined;
}

const waitMs = ({ settings, checkMs }: PlannedPartition, bytes: number): number =>
  Math.min(settings.segmentAgeMs || Number.POSITIVE_INFINITY, (CHECKS_MIN + bytes / BYTES_PER_CHECK) * checkMs);

/** Returns the size of the log from the segment on in which the last pass has begun, or from that of an older chunk. */
function grownBytes({ replica, partition }: PlannedPartition): number {
  const since = Math.min(
    partition.stateOf(PassState).recent.at(-1)?.index ?? 0,
    partition.stateOf(ChunkDirectory).oldestNeededIndex(),
  );
  return bytesSince(wholeLogOf(replica), since);
}

/** Returns the size of a log from the segment on that holds this index. */
export const bytesSince = (log: Pick<Replica["log"], "segments" | "bytes">, index: number): number =>
  log.segments().reduce((rest, { last, bytes }) => (last.index < index ? rest - bytes : rest), log.bytes);

/** Returns the size of the hidden records in chunks from which queue groups need nothing any more. */
function finishedJobBytes(partition: PartitionState): number {
  const queues = partition.find(QueueState);
  if (queues === undefined) return 0;
  const { chunks } = partition.stateOf(ChunkDirectory);
  return chunks.reduce(
    (sum, { from, to, hiddenBytes }) => (hiddenBytes > 0 && queues.nextNeeded(from) >= to ? sum + hiddenBytes : sum),
    0,
  );
}
