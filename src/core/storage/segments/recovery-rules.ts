/**
 * Pure functions that decide whether the bytes that recovery reads are valid entries, truncated entries or damage.
 * `log-scan.ts` reads the files, and `repair-log.ts` changes them.
 *
 * The rules in short (`storage/README.md` explains them in full): the checkpoint names the last entry that is known to
 * be synced. It is unknown whether later write groups are synced. A write group begins only when the previous one is
 * synced, and a segment begins only when the previous segment is completely synced. A crash can therefore leave bad
 * bytes only in the last write group of the last segment. Bad bytes before an intact frame of a later group are damage,
 * not an interrupted write.
 */

import { indexPlus, type LogIndex, type Offset, type Term } from "../../../base/ids.ts";
import type { FrameHeader } from "../../../base/records/frame-codec.ts";
import type { Doubt } from "../../consensus/types.ts";

/** The last entry that a scan has accepted. */
export interface ScanPoint {
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly endOffset: Offset;
  /**
   * The write group of the last accepted entry. Initially the group of the checkpoint, or 0 when a segment that the
   * checkpoint covers is read again.
   */
  readonly group: number;
}

/**
 * Returns `stale` if the frame's entry was truncated or discarded earlier, `next` if the frame is the next entry of the
 * log, and `bad` otherwise.
 *
 * @param closedGroup the last write group whose frames are stale: the group of the checkpoint, or -1 when a segment
 *   that the checkpoint covers is read again
 */
export function judgeHeader(header: FrameHeader, at: ScanPoint, closedGroup: number): "next" | "stale" | "bad" {
  if (header.group <= closedGroup) return "stale";
  const follows =
    header.index === at.lastIndex + 1 &&
    header.term >= at.lastTerm &&
    header.baseOffset === at.endOffset &&
    header.group >= at.group;
  return follows ? "next" : "bad";
}

/**
 * Whether a header that was found after bad bytes may belong to this log. Records may contain bytes that look like a
 * frame, but a wrong `true` only makes recovery more cautious.
 */
export function isPlausible(header: FrameHeader, at: ScanPoint, closedGroup: number): boolean {
  return (
    header.group > closedGroup &&
    header.group >= at.group &&
    header.index > at.lastIndex &&
    header.term >= at.lastTerm &&
    header.baseOffset >= at.endOffset
  );
}

/**
 * Whether a frame that was found after bad bytes proves that the first missing entry was synced. It does if the entry
 * belongs to an earlier write group.
 */
export const provesDamage = (header: FrameHeader, at: ScanPoint): boolean =>
  header.index - header.groupPosition > at.lastIndex + 1;

/** Returns the doubt for a log whose entries after `at` may be missing or damaged. */
export function doubtAfter(at: ScanPoint, { isProven, isFollowed }: { isProven: boolean; isFollowed: boolean }): Doubt {
  return { kind: isProven || isFollowed ? "damaged" : "torn", from: indexPlus(at.lastIndex, 1) };
}

/** Combines two doubts. The result has the worse kind and begins at the earlier entry. */
export function mergeDoubts(a: Doubt | undefined, b: Doubt | undefined): Doubt | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return {
    kind: a.kind === "damaged" || b.kind === "damaged" ? "damaged" : "torn",
    from: a.from < b.from ? a.from : b.from,
  };
}
