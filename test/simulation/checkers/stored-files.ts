/** Reads the files of a log from the simulated disk, without the broker's help. */
import {
  contentAt,
  type FrameHeader,
  isContentIntact,
  readFrameHeader,
} from "../../../src/base/records/frame-codec.ts";
import { decodeCheckedJson } from "../../../src/core/storage/checked-json.ts";
import { logKeyOf, type ReplicaRecord } from "../../../src/core/storage/replica-store.ts";
import { decodeSegmentHeader, SEGMENT_HEADER_BYTES } from "../../../src/core/storage/segments/segment.ts";
import type { SimDisk } from "../disk/sim-disk.ts";

export interface StoredEntry {
  readonly path: string;
  readonly position: number;
  readonly header: FrameHeader;
}

/** Returns the paths of a log's checkpoint, segments and offset indexes. A small log has none. */
export const filesOf = (disk: SimDisk, replica: ReplicaRecord): string[] =>
  disk.paths().filter((path) => new RegExp(`/logs/${logKeyOf(replica)}/(checkpoint|\\d+\\.(log|index))$`).test(path));

/** Returns the entries in the segments. In each segment, they end before the first damaged one. */
export const storedEntriesOf = (disk: SimDisk, replica: ReplicaRecord): StoredEntry[] =>
  filesOf(disk, replica).flatMap((path) => (path.endsWith(".log") ? entriesIn(path, disk.content(path)) : []));

export function damagedFilesOf(disk: SimDisk, replica: ReplicaRecord): string[] {
  const files = filesOf(disk, replica);
  const newest = files
    .filter((path) => path.endsWith(".log"))
    .sort()
    .at(-1);
  // The file of an offset index is not synced, and an empty one counts as missing.
  const isBeingCreated = (path: string): boolean =>
    (path === newest || path.endsWith(".index")) && disk.content(path).length === 0;
  return files.filter((path) => !isBeingCreated(path) && !isIntact(path, disk.content(path)));
}

function isIntact(path: string, bytes: Buffer): boolean {
  if (!path.endsWith(".log")) return decodeCheckedJson(bytes) !== undefined;
  const last = entriesIn(path, bytes).at(-1);
  const end = last === undefined ? SEGMENT_HEADER_BYTES : last.position + last.header.bytes;
  return decodeSegmentHeader(bytes) !== undefined && end === bytes.length;
}

function entriesIn(path: string, bytes: Buffer): StoredEntry[] {
  const entries: StoredEntry[] = [];
  for (let position = SEGMENT_HEADER_BYTES; ;) {
    const header = readFrameHeader(bytes, position);
    if (typeof header === "string" || !isContentIntact(header, contentAt(bytes, position, header))) return entries;
    entries.push({ path, position, header });
    position += header.bytes;
  }
}
