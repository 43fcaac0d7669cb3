import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { logIndex, offset, term } from "../../../../base/ids.ts";
import type { Replica } from "../../../replica/replica-ports.ts";
import type { SegmentInfo } from "../../../storage/log.ts";
import { storedParts } from "./needs.ts";

export type WholeLog = Pick<Replica["log"], "logStart" | "startOffset" | "lastIndex" | "bytes" | "segments">;

const positionAt = (index: number): SegmentInfo["last"] => ({ index: logIndex(index), term: term(0) });

/**
 * Returns the present extent of a log in both tiers, for retention and compaction. The stored parts count as segments,
 * without terms. An entry in both tiers counts at most once, because a size that is too high would delete records
 * early.
 */
export function wholeLogOf(replica: Pick<Replica, "log" | "machine">): WholeLog {
  const { log } = replica;
  const parts = storedParts(replica);
  const oldest = parts[0];
  const newest = parts.at(-1);
  if (oldest === undefined || newest === undefined) return log;
  const segments = parts.map(({ last, endOffset, bytes, endedMs }) => ({
    last: positionAt(last),
    endOffset: offset(endOffset),
    bytes,
    endedMs,
  }));
  let before = log.logStart.index;
  let headBytes = log.bytes;
  const unstored = (bytes: number): number =>
    Math.max(0, bytes - sumOf(parts, (part) => (part.last > before ? part.bytes : 0)));
  for (const segment of log.segments()) {
    if (segment.last.index > newest.last) segments.push({ ...segment, bytes: unstored(segment.bytes) });
    [before, headBytes] = [segment.last.index, headBytes - segment.bytes];
  }
  const bytes = sumOf(segments, (segment) => segment.bytes) + unstored(headBytes);
  return {
    logStart: positionAt(oldest.first - 1),
    startOffset: offset(oldest.startOffset),
    lastIndex: log.lastIndex,
    bytes,
    segments: () => segments,
  };
}
