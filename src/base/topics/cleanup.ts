/** The settings that decide which records a topic removes, and their defaults. Brokers and clients share them. */

export const CLEANUPS = ["delete", "compact", "compact-delete"] as const;
export type Cleanup = (typeof CLEANUPS)[number];

const TOMBSTONE_RETENTION_MS_DEFAULT = 86_400_000;

interface CleanupSettings {
  readonly cleanup?: Cleanup | undefined;
  readonly compactionLagMs?: number | undefined;
  readonly tombstoneRetentionMs?: number | undefined;
}

export interface CompactionSettings {
  readonly compactionLagMs: number;
  readonly tombstoneRetentionMs: number;
}

/** Returns the settings of compaction with their defaults; undefined for a topic that is not compacted. */
export function compactionOf(settings: CleanupSettings): CompactionSettings | undefined {
  const { cleanup = "delete", compactionLagMs = 0 } = settings;
  return cleanup === "delete" ? undefined : { compactionLagMs, tombstoneRetentionMs: tombstoneRetentionOf(settings) };
}

/** Also applies to a topic that is not compacted now, because it may have been. */
export const tombstoneRetentionOf = ({
  tombstoneRetentionMs = TOMBSTONE_RETENTION_MS_DEFAULT,
}: CleanupSettings): number => tombstoneRetentionMs;

/** Whether a topic deletes records by age and size. */
export const hasRetention = ({ cleanup }: CleanupSettings): boolean => cleanup !== "compact";

/**
 * Returns the lower of a topic's segment age and its retention time; 0 if it has neither. Only complete segments
 * expire, so a record then lives for at most twice the retention time.
 */
export function limitedSegmentAgeOf(
  settings: CleanupSettings & Record<"retentionMs" | "segmentAgeMs", number>,
): number {
  const { retentionMs, segmentAgeMs } = settings;
  if (!hasRetention(settings) || retentionMs === 0) return segmentAgeMs;
  return segmentAgeMs === 0 ? retentionMs : Math.min(segmentAgeMs, retentionMs);
}

/** 0 means no limit. */
export interface RetentionSettings {
  readonly retentionMs?: number | undefined;
  readonly retentionBytes?: number | undefined;
}

/** Whether a change lets retention delete records earlier. */
export const shortensRetention = (before: RetentionSettings, change: RetentionSettings): boolean =>
  (["retentionMs", "retentionBytes"] as const).some(
    (name) => (change[name] || Number.POSITIVE_INFINITY) < (before[name] || Number.POSITIVE_INFINITY),
  );
