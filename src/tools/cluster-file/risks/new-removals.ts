import { formatBytes, formatDuration } from "../../../base/text/exact-units.ts";
import { compactionOf, hasRetention } from "../../../base/topics/cleanup.ts";
import type { TopicDescription, TopicSettings } from "../../../client/index.ts";

/** Returns a sentence for each way in which a change of settings removes records that the topic has kept so far. */
export function newRemovals(
  { name, settings: before }: Pick<TopicDescription, "name" | "settings">,
  change: TopicSettings,
): string[] {
  const after = { ...before, ...change };
  return [...byRetention(name, before, after), ...byCompaction(name, before, after)];
}

function byRetention(name: string, before: TopicSettings, after: TopicSettings): string[] {
  if (!hasRetention(after)) return [];
  const isLower = (limit: "retentionMs" | "retentionBytes"): boolean => limitOf(after, limit) < limitOf(before, limit);
  const which = hasRetention(before) ? "even if consumers have not processed them" : "even the latest record of a key";
  const removals: string[] = [];
  if (isLower("retentionMs")) {
    removals.push(
      `This permanently deletes the records of topic ${name} that are older ` +
        `than ${formatDuration(limitOf(after, "retentionMs"))}, ${which}.`,
    );
  }
  if (isLower("retentionBytes")) {
    const size = formatBytes(limitOf(after, "retentionBytes"));
    removals.push(
      `This permanently deletes the oldest records of topic ${name} ` +
        `in each partition that is larger than ${size}, ${which}.`,
    );
  }
  if (removals.length > 0 && before.tiered !== undefined) {
    removals.push(
      "The limit counts both tiers, and deletes the history in the object store too. " +
        "To free only the disks, use --local-retention or --local-retention-size.",
    );
  }
  return removals;
}

/** Infinity if the limit is 0 or does not apply. */
const limitOf = (settings: TopicSettings, limit: "retentionMs" | "retentionBytes"): number =>
  (hasRetention(settings) && settings[limit]) || Number.POSITIVE_INFINITY;

function byCompaction(name: string, before: TopicSettings, after: TopicSettings): string[] {
  const former = compactionOf(before);
  const next = compactionOf(after);
  if (next === undefined) return [];
  const replaced = `This permanently removes all records of topic ${name} that have a later record with the same key`;
  if (former === undefined) return [`${replaced}.`];
  const removals: string[] = [];
  if (next.compactionLagMs < former.compactionLagMs) {
    removals.push(
      `${replaced}, ` +
        `after ${formatDuration(next.compactionLagMs)} instead of ${formatDuration(former.compactionLagMs)}.`,
    );
  }
  if (next.tombstoneRetentionMs < former.tombstoneRetentionMs) {
    const time = formatDuration(next.tombstoneRetentionMs);
    removals.push(
      `This permanently removes the tombstones of topic ${name} after ${time}. ` +
        "A reader that is further behind misses that keys were deleted.",
    );
  }
  return removals;
}
