import type { SegmentInfo } from "../../storage/log.ts";

export interface Retention {
  /**
   * The time in milliseconds after which a segment expires, counted from the beginning of the next segment. 0: segments
   * never expire by age.
   */
  readonly retentionMs: number;
  /**
   * The size in bytes to which retention reduces a log. The oldest segment expires if the later segments together have
   * at least this size. 0: segments never expire by size.
   */
  readonly retentionBytes: number;
}

/**
 * Returns the last expired segment, or undefined if none has expired. This segment and all earlier ones may be deleted.
 * Segments expire in log order, so no segment expires while an earlier one has to be kept.
 */
export function expiredThrough<Segment extends Pick<SegmentInfo, "bytes" | "endedMs">>(
  segments: readonly Segment[],
  { retentionMs, retentionBytes }: Retention,
  now: { readonly earliestMs: number; readonly logBytes: number },
): Segment | undefined {
  let bytesLeft = now.logBytes;
  let expired: Segment | undefined;
  for (const segment of segments) {
    bytesLeft -= segment.bytes;
    const isOld = retentionMs > 0 && segment.endedMs < now.earliestMs - retentionMs;
    const isSurplus = retentionBytes > 0 && bytesLeft >= retentionBytes;
    if (!isOld && !isSurplus) break;
    expired = segment;
  }
  return expired;
}
