/** A manifest describes a partition to another cluster. It is a CRC-32 in 8 hexadecimal digits, a line break, and JSON. */
import { crc32 } from "../../../base/algorithms/crc32.js";
import type { TopicInfo } from "../../../cluster/view.js";
import type { StoredPart } from "../state/stored-part.js";

export interface Manifest {
  readonly version: 1;
  readonly topic: Omit<TopicInfo, "assignments">;
  readonly partition: number;
  readonly publishedMs: number;
  /** The end of the partition when its chunks were captured. It lies beyond the parts if tiering is off, or if the later entries are not needed. */
  readonly end: { readonly index: number; readonly offset: number };
  readonly logStartOffset: number;
  readonly parts: readonly StoredPart[];
  /** The snapshot sections of `ChunkDirectory` and `AbortedOffsets`, in base64. */
  readonly chunks: string | undefined;
  readonly aborted: string | undefined;
}

export function encodeManifest(manifest: Manifest): Buffer {
  const text = Buffer.from(JSON.stringify(manifest));
  return Buffer.concat([Buffer.from(`${crc32(text).toString(16).padStart(8, "0")}\n`), text]);
}
