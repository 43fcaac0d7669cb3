/**
 * The index of a log trusts the largest timestamp in the header of each batch, and some headers understate it: a broker
 * does not unpack every compressed batch, and earlier releases stored the first timestamp if a producer omitted the
 * largest one. A search by time therefore also reads the records before its result.
 *
 * An understated batch that reaches the wanted time is usually among the last ones before that result. To read all
 * earlier ones would make the cost of every search grow with the log.
 */

import { QuireError } from "../../../base/errors.ts";
import { logIndex, offset } from "../../../base/ids.ts";
import { KIB, MIB } from "../../../base/limits.ts";
import { endOffsetOf, type Frame } from "../../../base/records/frame.ts";
import { EntryKind, type Replica } from "../../replica/replica-ports.ts";
import { ChunkDirectory } from "../compaction/chunk-directory.ts";
import { endOfFragment, type Fragment, fragmentOfFrame } from "../compaction/fragments.ts";
import { readChunk } from "../compaction/read-chunk.ts";
import type { RecordTimes } from "../formats/record-times.ts";
import { findState } from "../partition/partition-state.ts";
import { abortedOffsets, compactedOffset, earliestOffset } from "../readable-range.ts";
import { historyOf } from "../tiers/state/history-of.ts";

/**
 * How far a search reads back from its latest result, in uncompressed bytes. The second size applies once it has met an
 * understated batch.
 */
const NEAR_BYTES = MIB;
const FAR_BYTES = 16 * MIB;
/** The fixed cost of a batch or another entry, as a size. */
const ENTRY_BYTES = KIB;

export interface TimeSearch {
  readonly timestampMs: number;
  /** Whether aborted batches count. */
  readonly uncommitted: boolean;
  readonly signal: AbortSignal | undefined;
}

/** The batches of the offsets from `from` up to the end that was asked for. */
interface Stretch {
  readonly from: number;
  readonly batches: readonly Fragment[];
  /** The number of log entries that were read for them. */
  readonly entries: number;
  /** The cost of what was read in vain, such as aborted batches. */
  readonly wastedBytes: number;
}

/**
 * Returns the first batch in a range that has a record at or after the wanted time, with its true largest timestamp.
 *
 * @throws QuireError CANCELLED, LOG_CORRUPT, SHUTTING_DOWN
 */
export async function findUnderstatedBatch(
  times: RecordTimes,
  replica: Replica,
  search: TimeSearch,
  range: { readonly from: number; readonly to: number },
): Promise<Fragment | undefined> {
  let found: Fragment | undefined;
  let reachBytes = NEAR_BYTES;
  let bytes = 0;
  const start = (): number => Math.max(range.from, earliestOffset(replica));
  for (let to = range.to, entries = 1; to > start() && bytes < reachBytes;) {
    throwIfCancelled(search);
    const stretch = await readBefore(times, replica, { to, entries, uncommitted: search.uncommitted });
    for (const batch of stretch.batches.toReversed()) {
      if (endOfFragment(batch) <= start() || bytes >= reachBytes) return found;
      const { maxTimestampMs, bytes: batchBytes } = await times.measure(batch);
      bytes += ENTRY_BYTES + batchBytes;
      if (maxTimestampMs > batch.maxTimestampMs) reachBytes = FAR_BYTES;
      if (maxTimestampMs >= search.timestampMs) [found, bytes] = [{ ...batch, maxTimestampMs }, 0];
    }
    bytes += stretch.wastedBytes;
    to = stretch.from;
    entries = Math.min(4 * stretch.entries || 1, NEAR_BYTES / ENTRY_BYTES);
  }
  return found;
}

export function throwIfCancelled({ signal }: TimeSearch): void {
  if (signal?.aborted === true) throw new QuireError("CANCELLED", "the search was cancelled by its caller");
}

/**
 * Returns the last batches before the offset `to`. The stretch is empty if compaction or a trim has moved them during
 * the read, or if they are too large.
 */
async function readBefore(
  { codec }: RecordTimes,
  replica: Replica,
  { to, entries, uncommitted }: { readonly to: number; readonly entries: number; readonly uncommitted: boolean },
): Promise<Stretch> {
  const log = historyOf(replica);
  const again: Stretch = { from: to, batches: [], entries: 0, wastedBytes: ENTRY_BYTES };
  if (to <= compactedOffset(replica)) {
    const directory = findState(replica, ChunkDirectory);
    const chunk = directory?.chunks.findLast(({ from, records }) => from < to && records > 0);
    if (chunk === undefined) return { ...again, from: 0 };
    const { fragments } = await readChunk(log, chunk, codec);
    if (directory?.next(chunk.from) !== chunk) return again;
    return {
      from: chunk.from,
      batches: fragments.filter(({ baseOffset, isHidden }) => baseOffset < to && !isHidden),
      entries: 1,
      wastedBytes: chunk.hiddenBytes,
    };
  }
  const isMoved = (): boolean => to <= Math.max(compactedOffset(replica), earliestOffset(replica));
  let first = Number.POSITIVE_INFINITY;
  try {
    const last = await log.indexOfOffset(offset(to - 1));
    first = Math.max(log.logStart.index + 1, last - entries + 1);
    const frames = await log.read(logIndex(first), last, NEAR_BYTES);
    if (isMoved() || frames.at(-1)?.index !== last) return again;
    const from = Math.max(frames[0]?.baseOffset ?? 0, compactedOffset(replica));
    const isReadable = (frame: Frame): boolean =>
      frame.kind === EntryKind.records &&
      frame.baseOffset >= from &&
      (uncommitted || !(frame.isAborted ?? abortedOffsets(replica).has(endOffsetOf(frame) - 1)));
    const wastedBytes = frames.reduce(
      (sum, frame) => (isReadable(frame) ? sum : sum + ENTRY_BYTES + frame.body.length),
      0,
    );
    return { from, batches: frames.filter(isReadable).map(fragmentOfFrame), entries: frames.length, wastedBytes };
  } catch (thrown) {
    if (isMoved() || first <= log.logStart.index) return again;
    throw thrown;
  }
}
