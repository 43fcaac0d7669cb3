/**
 * A manifest describes a partition to another cluster. It is a CRC-32 in 8 hexadecimal digits, a line break, and JSON.
 */

import { crc32 } from "../../../../base/algorithms/crc32.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { TopicInfo } from "../../../cluster/view.ts";
import type { StoredPart } from "../state/stored-part.ts";
import type { TierState } from "../state/tier-state.ts";
import type { WithdrawnJobs } from "./withdrawn-jobs.ts";

export interface Manifest {
  readonly version: 1;
  readonly topic: Omit<TopicInfo, "assignments">;
  readonly partition: number;
  readonly publishedMs: number;
  /**
   * The end of the partition when its chunks were captured. It lies beyond the parts if tiering is off, or if the later
   * entries are not needed.
   */
  readonly end: { readonly index: number; readonly offset: number };
  readonly logStartOffset: number;
  readonly parts: readonly StoredPart[];
  readonly lineage: TierState["lineage"];
  /** The snapshot sections of `ChunkDirectory` and `AbortedOffsets`, in base64. */
  readonly chunks: string | undefined;
  readonly aborted: string | undefined;
  readonly withdrawn?: WithdrawnJobs | undefined;
}

export function encodeManifest(manifest: Manifest): Buffer {
  const text = Buffer.from(JSON.stringify(manifest));
  return Buffer.concat([Buffer.from(`${crc32(text).toString(16).padStart(8, "0")}\n`), text]);
}

/** Returns undefined for damaged bytes. @throws QuireError UNSUPPORTED */
export function decodeManifest(content: Buffer): Manifest | undefined {
  const text = content.subarray(9);
  if (text.length === 0 || Number(`0x${content.subarray(0, 8)}`) !== crc32(text)) return undefined;
  const manifest: Manifest = JSON.parse(text.toString());
  if (manifest.version === 1) return manifest;
  throw new QuireError(
    "UNSUPPORTED",
    `a manifest in the store has version ${manifest.version}, and this broker knows 1; run the release that wrote it`,
  );
}
