import { formatBytes, formatDuration } from "../../base/text/exact-units.ts";
import { hasRetention } from "../../base/topics/cleanup.ts";
import { turnsTieringOn } from "../../base/topics/tiering.ts";
import type { TopicDescription, TopicSettings } from "../../client/index.ts";

/** A longer retention was probably chosen for the history. */
const SHORT_MS = 30 * 86_400_000;

/** Returns the lines for a user who has turned tiering on, about settings that defeat its purpose. */
export function tieringNotes(
  { name, settings }: Pick<TopicDescription, "name" | "settings">,
  change: TopicSettings,
): string[] {
  if (!turnsTieringOn(change) || settings.tiered !== true) return [];
  const { localRetentionMs = 0, localRetentionBytes = 0 } = settings;
  const { retentionMs = 0, retentionBytes = 0 } = hasRetention(settings) ? settings : {};
  const notes: string[] = [];
  const note = (fact: string, aim: string, flag: string): unknown =>
    notes.push(`${fact} To ${aim}:`, `  quire topic update ${name} ${flag}`);
  if (
    retentionMs > 0 &&
    (retentionMs <= localRetentionMs || (change.retentionMs === undefined && retentionMs <= SHORT_MS))
  ) {
    note(
      `Records are still deleted after ${formatDuration(retentionMs)}, also from the store.`,
      "keep them",
      "--retention-time 0",
    );
  }
  if (retentionBytes > 0 && (retentionBytes <= localRetentionBytes || change.retentionBytes === undefined)) {
    note(
      `A partition still keeps only ${formatBytes(retentionBytes)} in both tiers together.`,
      "keep more",
      "--retention-size 0",
    );
  }
  if (localRetentionMs + localRetentionBytes === 0)
    note("Uploaded records also stay on the disks, until these are nearly full.", "free them", "--local-retention 6h");
  return notes;
}

/** Says what the store changes about the failures that `topic explain` lists. */
export function explainStore({ tiered }: TopicSettings): string | undefined {
  if (tiered === undefined) return undefined;
  const history =
    "Uploaded records survive the loss of all disks: " +
    "quire restore --attach brings them back. Those that have left the disks are only as safe as the store, and cannot be read while it is down.";
  return tiered
    ? "The tables apply to the records that are not uploaded yet. " +
        `${history} Writes then continue until the disks are full.`
    : `Tiering is off, so new records are only on the disks. ${history}`;
}
