import type { TopicDescription } from "../../../client/index.ts";
import { formatBytes, formatDuration } from "./format.ts";

/** How long records are kept, in words. */
export function retention({ retentionMs = 0, retentionBytes = 0, tiered }: TopicDescription["settings"]): string {
  const age = retentionMs > 0 ? `for ${formatDuration(retentionMs)}` : "";
  const size = retentionBytes > 0 ? `until a partition is larger than ${formatBytes(retentionBytes)}` : "";
  if (age === "" && size === "") return tiered === true ? "without limit." : "without limit, until the disk is full.";
  return `${[age, size].filter((text) => text !== "").join(", or ")}.`;
}

export function tiering({
  tiered,
  localRetentionMs = 0,
  localRetentionBytes = 0,
}: TopicDescription["settings"]): string {
  if (tiered !== true) return "New records are not uploaded. Those in the object store stay readable.";
  return (
    "Records are uploaded to the object store, and the older ones are lost if the store loses them. " +
    `The disks keep them ${retention({ retentionMs: localRetentionMs, retentionBytes: localRetentionBytes })}`
  );
}
