import { formatDuration } from "../text/exact-units.ts";
import type { CompactionSettings } from "./cleanup.ts";

/** Describes in sentences which records compaction keeps, for the command line and the console. */
export function explainCompaction({ compactionLagMs, tombstoneRetentionMs }: CompactionSettings): string {
  const lag = compactionLagMs === 0 ? "" : ` when they are ${formatDuration(compactionLagMs)} old`;
  const tombstones =
    `A reader that takes more than ${formatDuration(tombstoneRetentionMs)} ` +
    "to catch up can miss the deletion of a key.";
  return `keeps the latest record of each key, and removes earlier ones${lag}. ${tombstones}`;
}
