/**
 * The format of the journal's files. Numbers are little-endian. A file consists of a header and journal groups. A
 * journal group consists of a header, a table of parts, and the frames of these parts. A part contains consecutive
 * entries of one log. Frames have the same format as in segments, but their headers contain the number of the journal
 * group instead of that of a write group.
 *
 * | File header, at | bytes | field |
 * | --- | --- | --- |
 * | 0 | 4 | magic `QJNL` |
 * | 4 | 4 | version, 1 |
 * | 8 | 8 | number of the file |
 * | 16 | 8 | number of the file before it; 0 in the first file of a process |
 * | 24 | 4 | 0, reserved |
 * | 28 | 4 | CRC-32 of bytes 0 to 27 |
 *
 * | Group header, at | bytes | field |
 * | --- | --- | --- |
 * | 0 | 4 | magic `QJGR` |
 * | 4 | 4 | version, 1 |
 * | 8 | 8 | number of the group |
 * | 16 | 4 | number of parts |
 * | 20 | 4 | size of all frames |
 * | 24 | 4 | 0, reserved |
 * | 28 | 4 | CRC-32 of bytes 0 to 27 and of the table |
 *
 * | Part, at | bytes | field |
 * | --- | --- | --- |
 * | 0 | 8 | id of the replica set |
 * | 8 | 8 | id of the replica |
 * | 16 | 8 | log index of the first frame |
 * | 24 | 4 | number of frames |
 * | 28 | 4 | size of these frames |
 *
 * The table precedes the frames, and the checksum in the group's header covers only the header and the table. If a
 * group was not written completely, the table can therefore still show which logs have entries in the group.
 */

import { crc32 } from "../../../base/algorithms/crc32.ts";
import { readInt64, writeInt64 } from "../../../base/algorithms/int64.ts";
import { assert } from "../../../base/assert.ts";
import {
  type LogIndex,
  logIndex,
  type ReplicaId,
  type ReplicaSetId,
  replicaId,
  replicaSetId,
} from "../../../base/ids.ts";
import { zeroedBuffer } from "../../../base/own-buffer.ts";
import type { Frame } from "../../../base/records/frame.ts";
import { contentAt, frameOf, isContentIntact, readFrameHeader, writeFrame } from "../../../base/records/frame-codec.ts";
import type { ReplicaRecord } from "../replica-store.ts";

export const JOURNAL_HEADER_BYTES = 32;
export const GROUP_HEADER_BYTES = 32;
export const PART_BYTES = 32;
const VERSION = 1;
const FILE_MAGIC = 0x4c4e4a51;
const GROUP_MAGIC = 0x52474a51;
/** The first four bytes of every journal group. Recovery searches for them after an unreadable journal group. */
export const GROUP_MAGIC_BYTES: Buffer = Buffer.from("QJGR", "latin1");
const CRC_AT = 28;

/** Consecutive entries of one log in a journal group. */
export interface JournalPart extends ReplicaRecord {
  readonly frames: readonly Frame[];
}

/** A row in the table of a journal group. It describes a part, which contains consecutive entries of one log. */
export interface PartExtent extends ReplicaRecord {
  readonly first: LogIndex;
  readonly count: number;
  readonly bytes: number;
}

export interface GroupExtent {
  readonly group: number;
  readonly parts: readonly PartExtent[];
  /** The position of the first frame. The last frame ends at `end`. */
  readonly bodyAt: number;
  readonly end: number;
}

export interface JournalFileHeader {
  readonly number: number;
  /** The number of the file before this one; 0 in the first file of a process. */
  readonly follows: number;
}

export function encodeFileHeader({ number, follows }: JournalFileHeader): Buffer {
  const bytes = zeroedBuffer(JOURNAL_HEADER_BYTES);
  bytes.writeUInt32LE(FILE_MAGIC, 0);
  bytes.writeUInt32LE(VERSION, 4);
  writeInt64(bytes, 8, number);
  writeInt64(bytes, 16, follows);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, CRC_AT)), CRC_AT);
  return bytes;
}

/** Returns the header; `newer` if a later release wrote it; undefined if the bytes are not an intact header. */
export function decodeFileHeader(bytes: Buffer): JournalFileHeader | "newer" | undefined {
  if (bytes.length < JOURNAL_HEADER_BYTES || bytes.readUInt32LE(0) !== FILE_MAGIC) return undefined;
  if (bytes.readUInt32LE(CRC_AT) !== crc32(bytes.subarray(0, CRC_AT))) return undefined;
  if (bytes.readUInt32LE(4) !== VERSION) return "newer";
  return { number: readInt64(bytes, 8), follows: readInt64(bytes, 16) };
}

/**
 * Returns the size of a part in a journal group, including its row in the table.
 *
 * @param frameBytes the size of the part's frames
 */
export const partBytes = (frameBytes: number): number => PART_BYTES + frameBytes;

/**
 * Encodes a journal group at the beginning of `into`, which must be large enough. Returns the size of the group in
 * bytes.
 */
export function encodeGroup(into: Buffer, group: number, parts: readonly JournalPart[]): number {
  const tableEnd = GROUP_HEADER_BYTES + parts.length * PART_BYTES;
  let at = tableEnd;
  let position = 0;
  for (const [i, { replicaSetId: set, replicaId: replica, frames }] of parts.entries()) {
    const [first] = frames;
    assert(first !== undefined, "a part has a frame");
    const begins = at;
    for (const frame of frames) {
      at = writeFrame(into, at, frame, { group, groupPosition: position });
      position += 1;
    }
    writePart(into, GROUP_HEADER_BYTES + i * PART_BYTES, {
      replicaSetId: set,
      replicaId: replica,
      first: first.index,
      count: frames.length,
      bytes: at - begins,
    });
  }
  into.writeUInt32LE(GROUP_MAGIC, 0);
  into.writeUInt32LE(VERSION, 4);
  writeInt64(into, 8, group);
  into.writeUInt32LE(parts.length, 16);
  into.writeUInt32LE(at - tableEnd, 20);
  into.writeUInt32LE(0, 24);
  into.writeUInt32LE(crc32(into.subarray(GROUP_HEADER_BYTES, tableEnd), crc32(into.subarray(0, CRC_AT))), CRC_AT);
  return at;
}

function writePart(into: Buffer, at: number, part: PartExtent): void {
  writeInt64(into, at, part.replicaSetId);
  writeInt64(into, at + 8, part.replicaId);
  writeInt64(into, at + 16, part.first);
  into.writeUInt32LE(part.count, at + 24);
  into.writeUInt32LE(part.bytes, at + 28);
}

/**
 * Decodes the header and the table of the journal group at position `at`. Returns undefined if they are damaged or
 * incomplete. Does not read the frames, which may extend beyond `bytes`.
 */
export function readGroup(bytes: Buffer, at: number): GroupExtent | undefined {
  if (bytes.length - at < GROUP_HEADER_BYTES || bytes.readUInt32LE(at) !== GROUP_MAGIC) return undefined;
  const count = bytes.readUInt32LE(at + 16);
  const tableAt = at + GROUP_HEADER_BYTES;
  const bodyAt = tableAt + count * PART_BYTES;
  if (bodyAt > bytes.length || !isPlausibleTable(bytes, at, bodyAt)) return undefined;
  const checksum = crc32(bytes.subarray(tableAt, bodyAt), crc32(bytes.subarray(at, at + CRC_AT)));
  if (bytes.readUInt32LE(at + CRC_AT) !== checksum) return undefined;
  const parts = Array.from({ length: count }, (_, i) => readPart(bytes, tableAt + i * PART_BYTES));
  return { group: readInt64(bytes, at + 8), parts, bodyAt, end: bodyAt + bytes.readUInt32LE(at + 20) };
}

/**
 * Whether the header has 0 where each row has its number of frames, and no row has. A table then has no header as a
 * row. Recovery looks for groups at every position, also within records, and could otherwise be made to checksum the
 * same bytes thousands of times.
 */
function isPlausibleTable(bytes: Buffer, at: number, tableEnd: number): boolean {
  if (bytes.readUInt32LE(at + 24) !== 0) return false;
  for (let row = at + GROUP_HEADER_BYTES; row < tableEnd; row += PART_BYTES)
    if (bytes.readUInt32LE(row + 24) === 0) return false;
  return true;
}

function readPart(bytes: Buffer, at: number): PartExtent {
  const set: ReplicaSetId = replicaSetId(readInt64(bytes, at));
  const replica: ReplicaId = replicaId(readInt64(bytes, at + 8));
  return {
    replicaSetId: set,
    replicaId: replica,
    first: logIndex(readInt64(bytes, at + 16)),
    count: bytes.readUInt32LE(at + 24),
    bytes: bytes.readUInt32LE(at + 28),
  };
}

/**
 * Checks and returns the frames of a journal group, by part. Returns undefined if a frame is damaged or incomplete.
 * Record indexes and bodies are slices of `bytes`.
 */
export function readFrames(bytes: Buffer, { parts, bodyAt }: GroupExtent): JournalPart[] | undefined {
  const read: JournalPart[] = [];
  let at = bodyAt;
  for (const { replicaSetId: set, replicaId: replica, first, count } of parts) {
    const frames: Frame[] = [];
    for (let i = 0; i < count; i++) {
      const header = readFrameHeader(bytes, at);
      if (typeof header === "string" || header.index !== first + i) return undefined;
      const content = contentAt(bytes, at, header);
      if (!isContentIntact(header, content)) return undefined;
      frames.push(frameOf(header, content));
      at += header.bytes;
    }
    read.push({ replicaSetId: set, replicaId: replica, frames });
  }
  return read;
}
