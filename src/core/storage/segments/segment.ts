/**
 * A segment is one file of a log. Its name is the log index of its first frame. A header of 64 bytes precedes the
 * frames. Numbers are little-endian:
 *
 * | at | bytes | field |
 * | --- | --- | --- |
 * | 0 | 4 | magic `QSEG` |
 * | 4 | 4 | version, 1 |
 * | 8 | 8 | log index of the first frame |
 * | 16 | 8 | term of the entry before the first frame |
 * | 24 | 8 | offset of the first record |
 * | 32 | 8 | cluster time when the segment began, ms since 1970; the largest safe integer if that time was unknown |
 * | 40 | 8 | number of the first write group in the segment |
 * | 48 | 12 | 0, reserved |
 * | 60 | 4 | CRC-32 of bytes 0 to 59 |
 */

import { crc32 } from "../../../base/algorithms/crc32.ts";
import { QuireError } from "../../../base/errors.ts";
import { type LogIndex, logIndex, type Offset, offset, type Term, term } from "../../../base/ids.ts";
import { zeroedBuffer } from "../../../base/own-buffer.ts";
import { OffsetIndex } from "./offset-index.ts";

export const SEGMENT_HEADER_BYTES = 64;
const VERSION = 1;
const MAGIC = 0x47455351;
const CRC_AT = SEGMENT_HEADER_BYTES - 4;

/** The properties of a segment that are known when it begins. */
export interface SegmentStart {
  readonly first: LogIndex;
  /** The term of the entry before `first`. */
  readonly previousTerm: Term;
  readonly baseOffset: Offset;
  readonly createdMs: number;
}

/** The start, end and size of a segment, as saved in a checkpoint. */
export interface SegmentExtent extends SegmentStart {
  readonly bytes: number;
  readonly last: LogIndex;
  readonly lastTerm: Term;
  readonly endOffset: Offset;
  /** An upper bound of the timestamps in the segment. It starts at 0, and a truncation does not lower it. */
  readonly maxTimestampMs: number;
}

/** A segment of an open log. Appends and truncations change the last segment. */
export interface Segment extends Omit<SegmentStart, "createdMs"> {
  createdMs: number;
  bytes: number;
  last: LogIndex;
  lastTerm: Term;
  endOffset: Offset;
  maxTimestampMs: number;
  /**
   * The offset index, usually kept here only while the log writes to this segment. If it is undefined, a read that
   * needs the index loads or rebuilds it.
   */
  index: OffsetIndex | undefined;
}

// The fields are listed one by one to save memory: if an object is created by spreading another, V8 gives it a hidden
// class of its own, which takes several hundred bytes.
export const segmentOfExtent = (extent: SegmentExtent, index: OffsetIndex | undefined): Segment => ({
  first: extent.first,
  previousTerm: extent.previousTerm,
  baseOffset: extent.baseOffset,
  createdMs: extent.createdMs,
  bytes: extent.bytes,
  last: extent.last,
  lastTerm: extent.lastTerm,
  endOffset: extent.endOffset,
  maxTimestampMs: extent.maxTimestampMs,
  index,
});

export const emptyIndex = (start: SegmentStart): OffsetIndex =>
  new OffsetIndex({ index: start.first, offset: start.baseOffset, position: SEGMENT_HEADER_BYTES });

export const beginSegment = (start: SegmentStart): Segment => ({
  first: start.first,
  previousTerm: start.previousTerm,
  baseOffset: start.baseOffset,
  createdMs: start.createdMs,
  bytes: SEGMENT_HEADER_BYTES,
  last: logIndex(start.first - 1),
  lastTerm: start.previousTerm,
  endOffset: start.baseOffset,
  maxTimestampMs: 0,
  index: emptyIndex(start),
});

const DIGITS = 20;
const NAME = /^\d{20}\.log$/;
const INDEX_NAME = /^\d{20}\.index$/;

export const segmentName = (first: LogIndex): string => `${String(first).padStart(DIGITS, "0")}.log`;
export const indexName = (first: LogIndex): string => `${String(first).padStart(DIGITS, "0")}.index`;

export const isSegmentName = (name: string): boolean => NAME.test(name);

/** Returns the first log index of each segment among these file names, ascending. */
export const firstIndexesOf = (names: readonly string[]): LogIndex[] =>
  names
    .filter(isSegmentName)
    .map((name) => logIndex(Number(name.slice(0, DIGITS))))
    .sort((a, b) => a - b);

/** Returns the names of the offset indexes whose segment is not among these file names. */
export function strayIndexesOf(names: readonly string[]): string[] {
  const used = new Set(firstIndexesOf(names).map(indexName));
  return names.filter((name) => INDEX_NAME.test(name) && !used.has(name));
}

export function encodeSegmentHeader(start: SegmentStart, group: number): Buffer {
  const bytes = zeroedBuffer(SEGMENT_HEADER_BYTES);
  bytes.writeUInt32LE(MAGIC, 0);
  bytes.writeUInt32LE(VERSION, 4);
  const numbers = [start.first, start.previousTerm, start.baseOffset, start.createdMs, group];
  for (const [i, value] of numbers.entries()) bytes.writeBigInt64LE(BigInt(Math.trunc(value)), 8 + 8 * i);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, CRC_AT)), CRC_AT);
  return bytes;
}

/** Returns the header; `newer` if a later release wrote it; undefined if the bytes are not an intact header. */
export function decodeSegmentHeader(bytes: Buffer): { start: SegmentStart; group: number } | "newer" | undefined {
  if (bytes.length < SEGMENT_HEADER_BYTES || bytes.readUInt32LE(0) !== MAGIC) return undefined;
  if (bytes.readUInt32LE(CRC_AT) !== crc32(bytes.subarray(0, CRC_AT))) return undefined;
  if (bytes.readUInt32LE(4) !== VERSION) return "newer";
  const number = (i: number): number => Number(bytes.readBigInt64LE(8 + 8 * i));
  const start = {
    first: logIndex(number(0)),
    previousTerm: term(number(1)),
    baseOffset: offset(number(2)),
    createdMs: number(3),
  };
  return { start, group: number(4) };
}

export const corruptSegment = (segment: Segment, position: number, problem: string): QuireError =>
  new QuireError(
    "LOG_CORRUPT",
    `segment ${segment.first} of a log cannot be read at byte ${position} (${problem}); ` +
      "other replicas may still have the lost entries",
    {
      details: { segment: segment.first, position, problem },
    },
  );
