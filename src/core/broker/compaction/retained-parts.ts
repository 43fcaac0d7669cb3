import { logIndex, offset, term } from "../../../base/ids.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { SegmentInfo } from "../../storage/log.ts";
import { findState } from "../partition/partition-state.ts";
import { wholeLogOf } from "../tiers/state/whole-log.ts";
import { ChunkDirectory } from "./chunk-directory.ts";
import { PassState } from "./pass-state.ts";

/** The position of a chunk as a segment. Its expiry drops no entries by itself. */
const NO_ENTRY = { index: logIndex(0), term: term(0) };

/**
 * Returns the parts of a partition from which retention chooses, in the order of their offsets, and the size of the
 * partition. The parts are the chunks, and then the complete segments with later records. The sizes of segments do not
 * include chunks, or retention would count the same records several times.
 */
export function retainedParts(replica: Pick<Replica, "log" | "machine">): {
  readonly parts: readonly SegmentInfo[];
  readonly bytes: number;
} {
  const log = wholeLogOf(replica);
  const directory = findState(replica, ChunkDirectory);
  if (directory === undefined || directory.isEmpty) return { parts: log.segments(), bytes: log.bytes };
  const { chunks, compactedTo } = directory;
  const parts: SegmentInfo[] = chunks
    .filter(({ from }) => from < compactedTo)
    .map(({ to, bytes, newestMs }) => ({
      last: NO_ENTRY,
      endOffset: offset(Math.min(to, compactedTo)),
      bytes,
      endedMs: newestMs,
    }));
  const passes = (findState(replica, PassState)?.recent ?? []).map((pass) => ({ ...pass }));
  let before: number = log.logStart.index;
  // Called for each segment in order. The chunks of a pass are assumed to lie in the first of its segments.
  const withoutChunks = (last: number, bytes: number): number => {
    const pass = passes.find(({ index, lastIndex }) => index <= last && lastIndex > before);
    const chunkBytes = Math.min(bytes, pass?.bytes ?? 0);
    if (pass !== undefined) pass.bytes -= chunkBytes;
    before = last;
    return bytes - chunkBytes;
  };
  let headBytes = log.bytes;
  for (const segment of log.segments()) {
    headBytes -= segment.bytes;
    const bytes = withoutChunks(segment.last.index, segment.bytes);
    if (segment.endOffset > compactedTo) parts.push({ ...segment, bytes });
  }
  return { parts, bytes: parts.reduce((sum, { bytes }) => sum + bytes, withoutChunks(log.lastIndex, headBytes)) };
}
