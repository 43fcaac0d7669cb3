import { formatDuration } from "../../../../base/text/exact-units.ts";
import { formatBytes } from "../../../../base/text/format.ts";
import { hasRetention } from "../../../../base/topics/cleanup.ts";
import type { AttachedPartition } from "../../../../base/topics/stored-topics.ts";
import { ChunkDirectory } from "../../compaction/chunk-directory.ts";
import { expiredThrough } from "../../retention/retention.ts";
import type { Manifest } from "../objects/manifest.ts";
import { partitionFolder } from "../objects/object-names.ts";
import { DamagedPart, Pages } from "../objects/pages.ts";
import type { OwnerServices } from "../owner/claims.ts";
import type { StoredPart } from "../state/stored-part.ts";

/**
 * Says which records retention deletes as soon as a partition is attached as part of `topic`. Empty if it deletes none.
 */
export async function expiryWarning(
  services: OwnerServices,
  topic: Manifest["topic"],
  manifest: Manifest,
  extent: AttachedPartition,
): Promise<string> {
  const { settings, topicId } = topic;
  if (!hasRetention(settings)) return "";
  const pages = new Pages(services.store);
  const now = { earliestMs: services.clock.wallMs(), logBytes: extent.bytes };
  const expiredTo = async (parts: readonly StoredPart[]): Promise<number> => {
    const last = expiredThrough(parts, settings, now);
    const at = last === undefined ? 0 : parts.indexOf(last) + 1;
    const next = parts[at];
    if (next === undefined || next.level === 0) return last?.endOffset ?? 0;
    const opened = await pages
      .open(partitionFolder(topicId, extent.partition), next)
      .catch((thrown: unknown) => (thrown instanceof DamagedPart ? [] : Promise.reject(thrown)));
    return await expiredTo([...parts.slice(0, at), ...opened]);
  };
  // Compacted records are older than the objects that contain them.
  const directory = new ChunkDirectory();
  if (manifest.chunks !== undefined) directory.decode(Buffer.from(manifest.chunks, "base64"));
  const chunks = directory.chunks.map(({ to, bytes, newestMs }) => ({ to, bytes, endedMs: newestMs }));
  const end = Math.max(
    await expiredTo(manifest.parts),
    expiredThrough(chunks, { ...settings, retentionBytes: 0 }, now)?.to ?? 0,
  );
  if (end <= extent.startOffset) return "";
  const { retentionMs, retentionBytes } = settings;
  const limits = [retentionMs > 0 && formatDuration(retentionMs), retentionBytes > 0 && formatBytes(retentionBytes)]
    .filter(Boolean)
    .join(" and ");
  const flags = [retentionMs > 0 && "--retention-time 0", retentionBytes > 0 && "--retention-size 0"]
    .filter(Boolean)
    .join(" ");
  return (
    `the retention of ${limits} deletes the offsets from ${extent.startOffset} to ${end - 1} at once; ` +
    `to keep them, use ${flags}`
  );
}
