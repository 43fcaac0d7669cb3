/**
 * The layout of a frame: a header, the record index (only in version 2) and the body. Numbers are little-endian, and
 * every int64 must be a safe integer.
 *
 * | at | bytes | field |
 * | --- | --- | --- |
 * | 0 | 4 | magic `QFRM` |
 * | 4 | 1 | version, 1 or 2 |
 * | 5 | 1 | kind of entry |
 * | 6 | 1 | compression of the body |
 * | 7 | 1 | 0, reserved |
 * | 8 | 4 | CRC-32 of the body |
 * | 12 | 4 | size of the body |
 * | 16 | 4 | record count, 0 unless kind is `records` |
 * | 20 | 4 | size of the body before compression |
 * | 24 | 4 | priority (int32) |
 * | 28 | 4 | producer epoch (int32) |
 * | 32 | 4 | base sequence (int32) |
 * | 36 | 4 | number of frames before this one in the write group or, in the journal, in the journal group; 0 between brokers |
 * | 40 | 8 | number of that group; 0 between brokers |
 * | 48 | 8 | log index |
 * | 56 | 8 | term |
 * | 64 | 8 | base offset |
 * | 72 | 8 | base timestamp, ms since 1970 |
 * | 80 | 8 | max timestamp, ms since 1970 |
 * | 88 | 8 | producer id |
 *
 * The header of version 1, which release 0.1.0 wrote, ends with:
 *
 * | at | bytes | field |
 * | --- | --- | --- |
 * | 96 | 4 | CRC-32 of bytes 0 to 95 |
 *
 * The header of version 2 ends with:
 *
 * | at | bytes | field |
 * | --- | --- | --- |
 * | 96 | 8 | accepted time, ms since 1970 |
 * | 104 | 4 | offset span, low 32 bits |
 * | 108 | 4 | size of the record index |
 * | 112 | 4 | CRC-32 of the record index |
 * | 116 | 1 | body format: 0 for an entry without records, 1 for Quire records, 2 for a Kafka batch |
 * | 117 | 1 | flags: 1 for records of a transaction |
 * | 118 | 2 | 0, reserved |
 * | 120 | 4 | offset span, high 32 bits; 0 unless kind is `gap` |
 * | 124 | 4 | CRC-32 of bytes 0 to 123 |
 *
 * Later versions must keep the magic, the position of the version, and the CRC-32 of bytes 0 to 123 at position 124.
 * Otherwise, brokers that do not know a later version would treat its frames as damaged.
 *
 * Header, record index and body have separate checksums, for two reasons. A reader can check the headers without
 * reading the bodies. Each replica can write the number of its own write group into the header without computing the
 * checksum of the body again.
 */

import { crc32 } from "../algorithms/crc32.ts";
import { readInt64 } from "../algorithms/int64.ts";
import { assert, assertSafeInteger } from "../assert.ts";
import { QuireError } from "../errors.ts";
import { logIndex, offset, term } from "../ids.ts";
import { limits } from "../limits.ts";
import { EntryKind, type EntryKindCode } from "./entry-kind.ts";
import { BodyFormat, type BodyFormatCode, bodyFormatOf, type Frame, type FrameVersion } from "./frame.ts";
import type { CompressionCode, RecordBatchHeader } from "./record-batch.ts";

const VERSION_1_HEADER_BYTES = 100;
/** The size of the longest header, which is that of version 2. */
export const FRAME_HEADER_BYTES_MAX = 128;
const MAGIC = 0x4d524651;
/** The first four bytes of every frame, by which recovery finds frames after damaged bytes. */
export const FRAME_MAGIC: Buffer = Buffer.from("QFRM", "latin1");
/**
 * The maximum size of a frame's body and record index together. A reader treats a larger length as damage, before it
 * allocates memory.
 */
export const FRAME_BODY_BYTES_MAX: number = limits.largeBatchBytes + limits.requestBytes;
const KIND_MAX = Math.max(...Object.values(EntryKind));
const BODY_FORMAT_MAX = Math.max(...Object.values(BodyFormat));
const TRANSACTIONAL = 1;
const TWO_32 = 2 ** 32;

/**
 * The write group of a frame, and the frame's position in it. In the journal, the journal group takes the place of the
 * write group.
 */
export interface WriteGroupMark {
  /** The number of the write group. Later write groups of the log have higher numbers. */
  readonly group: number;
  /** The number of frames before this one in the write group. */
  readonly groupPosition: number;
}

/** A decoded header: the frame without its record index and body. */
export interface FrameHeader extends Omit<Frame, "recordIndex" | "body" | "omittedBytes">, WriteGroupMark {
  /** The size of the whole frame, with its record index and body. */
  readonly bytes: number;
  readonly recordIndexBytes: number;
  readonly recordIndexCrc32: number;
  readonly bodyBytes: number;
}

/**
 * The reason why bytes are not a valid header. `short`: there are too few bytes. `version`: the header is intact, but a
 * newer release wrote it.
 */
export type HeaderProblem = "short" | "magic" | "checksum" | "version" | "field";

export const headerBytesOf = (version: FrameVersion): number =>
  version === 1 ? VERSION_1_HEADER_BYTES : FRAME_HEADER_BYTES_MAX;

/** Returns the size of a frame on disk and between brokers, without a body that was not read (`Frame.omittedBytes`). */
export const frameBytes = (frame: Frame): number =>
  headerBytesOf(frame.version) + (frame.recordIndex?.bytes.length ?? 0) + frame.body.length;

const NO_BODY = Buffer.alloc(0);
const NO_GROUP: WriteGroupMark = { group: 0, groupPosition: 0 };

/** Writes a frame at `at`. Returns the position after the frame. */
export function writeFrame(into: Buffer, at: number, frame: Frame, mark: WriteGroupMark = NO_GROUP): number {
  const end = writeFrameOutline(into, at, frame, mark);
  into.set(frame.body, end);
  return end + frame.body.length;
}

/** Writes the header and the record index of `frame` at `at`. Returns the position of the body. */
export function writeFrameOutline(into: Buffer, at: number, frame: Frame, mark: WriteGroupMark = NO_GROUP): number {
  const end = writeFrameHeader(into, at, frame, mark);
  if (frame.recordIndex === undefined) return end;
  into.set(frame.recordIndex.bytes, end);
  return end + frame.recordIndex.bytes.length;
}

/**
 * Writes the header of `frame` at `at`. Returns the position after the header. The checksums of record index and body
 * are taken from `frame`, not computed.
 */
export function writeFrameHeader(into: Buffer, at: number, frame: Frame, mark: WriteGroupMark = NO_GROUP): number {
  const { batch, body } = frame;
  assert(
    body.length <= FRAME_BODY_BYTES_MAX,
    () => `a frame's body of ${body.length} bytes is above ${FRAME_BODY_BYTES_MAX}`,
  );
  setUint32(0, MAGIC);
  draft.setUint8(4, frame.version);
  draft.setUint8(5, frame.kind);
  draft.setUint8(6, batch.compression);
  setUint32(8, batch.crc32);
  setUint32(12, body.length);
  setUint32(16, batch.recordCount);
  setUint32(20, batch.uncompressedBytes);
  setInt32(24, batch.priority);
  setInt32(28, batch.producerEpoch);
  setInt32(32, batch.baseSequence);
  setUint32(36, mark.groupPosition);
  setInt64(40, mark.group);
  setInt64(48, frame.index);
  setInt64(56, frame.term);
  setInt64(64, frame.baseOffset);
  setInt64(72, batch.baseTimestampMs);
  setInt64(80, batch.maxTimestampMs);
  setInt64(88, batch.producerId);
  if (frame.version === 2) setVersion2Fields(frame);
  else assertFitsVersion1(frame);
  const { whole, checked } = frame.version === 2 ? DRAFT_2 : DRAFT_1;
  setUint32(checked.length, crc32(checked));
  into.set(whole, at);
  return at + whole.length;
}

function setVersion2Fields(frame: Frame): void {
  const indexBytes = frame.recordIndex?.bytes.length ?? 0;
  assert(
    indexBytes + frame.body.length <= FRAME_BODY_BYTES_MAX,
    () => `a frame's record index of ${indexBytes} bytes is too large`,
  );
  setInt64(96, frame.acceptedTimeMs);
  setUint32(104, frame.offsetSpan % TWO_32);
  setUint32(108, indexBytes);
  setUint32(112, frame.recordIndex?.crc32 ?? 0);
  draft.setUint8(116, frame.bodyFormat);
  draft.setUint8(117, frame.isTransactional ? TRANSACTIONAL : 0);
  setUint32(120, Math.floor(frame.offsetSpan / TWO_32));
}

/**
 * The memory in which a header is built. Its reserved bytes stay 0. V8 compiles a write to a `DataView` into a few
 * instructions, and the checksum needs no new slice.
 */
const draft = new DataView(new ArrayBuffer(FRAME_HEADER_BYTES_MAX));
const draftOf = (bytes: number) => ({
  whole: new Uint8Array(draft.buffer, 0, bytes),
  checked: new Uint8Array(draft.buffer, 0, bytes - 4),
});
const DRAFT_1 = draftOf(VERSION_1_HEADER_BYTES);
const DRAFT_2 = draftOf(FRAME_HEADER_BYTES_MAX);

function setUint32(at: number, value: number): void {
  assert(value >>> 0 === value, "a field of a frame's header fits into an uint32");
  draft.setUint32(at, value, true);
}

function setInt32(at: number, value: number): void {
  assert((value | 0) === value, "a field of a frame's header fits into an int32");
  draft.setInt32(at, value, true);
}

function setInt64(at: number, value: number): void {
  assertSafeInteger(value, "a field of 64 bits");
  draft.setUint32(at, value >>> 0, true);
  draft.setInt32(at + 4, Math.floor(value / TWO_32), true);
}

function assertFitsVersion1(frame: Frame): void {
  assert(
    frame.recordIndex === undefined && !frame.isTransactional,
    "a frame of version 1 has no record index and no flags",
  );
  assert(frame.bodyFormat !== BodyFormat.kafkaBatch, "a frame of version 1 cannot hold a Kafka batch");
  assert(frame.offsetSpan === frame.batch.recordCount, "a frame of version 1 takes an offset for each record");
}

/** Reads and checks the header at `at`. Does not check the record index or the body. */
export function readFrameHeader(from: Buffer, at: number): FrameHeader | HeaderProblem {
  const bytesLeft = from.length - at;
  if (bytesLeft < VERSION_1_HEADER_BYTES) return "short";
  if (from.readUInt32LE(at) !== MAGIC) return "magic";
  const version = from[at + 4] === 1 ? 1 : 2;
  const headerBytes = headerBytesOf(version);
  if (bytesLeft < headerBytes) return "short";
  const crcAt = at + headerBytes - 4;
  if (from.readUInt32LE(crcAt) !== crc32(from.subarray(at, crcAt))) return "checksum";
  if (from[at + 4] !== version) return "version";
  const header = readFields(from, at, version);
  if (
    header.kind > KIND_MAX ||
    header.bodyFormat > BODY_FORMAT_MAX ||
    (version === 2 && (from[at + 117] ?? 0) > TRANSACTIONAL)
  )
    return "version";
  return isSane(header) ? header : "field";
}

function readFields(from: Buffer, at: number, version: FrameVersion): FrameHeader {
  const isVersion2 = version === 2;
  const kind = (from[at + 5] ?? 0) as EntryKindCode;
  const batch = readBatchHeader(from, at);
  const bodyBytes = from.readUInt32LE(at + 12);
  const recordIndexBytes = isVersion2 ? from.readUInt32LE(at + 108) : 0;
  return {
    version,
    index: logIndex(readInt64(from, at + 48)),
    term: term(readInt64(from, at + 56)),
    kind,
    baseOffset: offset(readInt64(from, at + 64)),
    offsetSpan: isVersion2 ? readOffsetSpan(from, at) : batch.recordCount,
    acceptedTimeMs: isVersion2 ? readInt64(from, at + 96) : 0,
    bodyFormat: isVersion2 ? ((from[at + 116] ?? 0) as BodyFormatCode) : bodyFormatOf(kind),
    isTransactional: isVersion2 && from[at + 117] === TRANSACTIONAL,
    batch,
    recordIndexBytes,
    recordIndexCrc32: isVersion2 ? from.readUInt32LE(at + 112) : 0,
    bodyBytes,
    bytes: headerBytesOf(version) + recordIndexBytes + bodyBytes,
    group: readInt64(from, at + 40),
    groupPosition: from.readUInt32LE(at + 36),
  };
}

function readOffsetSpan(from: Buffer, at: number): number {
  const low = from.readUInt32LE(at + 104);
  return from[at + 5] === EntryKind.gap ? low + from.readUInt32LE(at + 120) * TWO_32 : low;
}

function readBatchHeader(from: Buffer, at: number): RecordBatchHeader {
  return {
    recordCount: from.readUInt32LE(at + 16),
    compression: (from[at + 6] ?? 0) as CompressionCode,
    baseTimestampMs: readInt64(from, at + 72),
    maxTimestampMs: readInt64(from, at + 80),
    producerId: readInt64(from, at + 88),
    producerEpoch: from.readInt32LE(at + 28),
    baseSequence: from.readInt32LE(at + 32),
    priority: from.readInt32LE(at + 24),
    crc32: from.readUInt32LE(at + 8),
    uncompressedBytes: from.readUInt32LE(at + 20),
  };
}

/** Whether the numbers in a header are possible in a log. */
function isSane({
  kind,
  bodyBytes,
  recordIndexBytes,
  group,
  index,
  term: termOf,
  baseOffset,
  offsetSpan,
  acceptedTimeMs,
  batch,
}: FrameHeader): boolean {
  return (
    kind >= 1 &&
    recordIndexBytes + bodyBytes <= FRAME_BODY_BYTES_MAX &&
    group >= 0 &&
    index >= 1 &&
    termOf >= 0 &&
    baseOffset >= 0 &&
    Number.isSafeInteger(group) &&
    Number.isSafeInteger(index) &&
    Number.isSafeInteger(termOf) &&
    Number.isSafeInteger(baseOffset + offsetSpan) &&
    Number.isSafeInteger(acceptedTimeMs) &&
    Number.isSafeInteger(batch.baseTimestampMs) &&
    Number.isSafeInteger(batch.maxTimestampMs) &&
    Number.isSafeInteger(batch.producerId)
  );
}

/**
 * Returns the frame with this header and content. The content is the record index and the body, whose checksums are not
 * checked here. An empty body is a shared constant, not a slice of the content. Otherwise, the last frame of an idle
 * log could keep the whole buffer of the content in memory for a long time.
 */
export function frameOf(header: FrameHeader, content: Buffer): Frame {
  const { recordIndexBytes, recordIndexCrc32 } = header;
  const body = recordIndexBytes === 0 ? content : content.subarray(recordIndexBytes);
  return {
    version: header.version,
    index: header.index,
    term: header.term,
    kind: header.kind,
    baseOffset: header.baseOffset,
    offsetSpan: header.offsetSpan,
    acceptedTimeMs: header.acceptedTimeMs,
    bodyFormat: header.bodyFormat,
    isTransactional: header.isTransactional,
    batch: header.batch,
    recordIndex:
      recordIndexBytes === 0 ? undefined : { bytes: content.subarray(0, recordIndexBytes), crc32: recordIndexCrc32 },
    body: body.length === 0 ? NO_BODY : body,
  };
}

/** Marks a new frame as one whose body was not read. */
export const asOutline = (frame: Frame, { bodyBytes }: FrameHeader): Frame =>
  Object.assign(frame, { omittedBytes: bodyBytes });

/** Whether the content, which is the record index and the body, matches the lengths and checksums in the header. */
export function isContentIntact(header: FrameHeader, content: Buffer): boolean {
  const { recordIndexBytes, bodyBytes, batch } = header;
  if (content.length !== recordIndexBytes + bodyBytes) return false;
  if (recordIndexBytes === 0) return crc32(content) === batch.crc32;
  return (
    isRecordIndexIntact(header, content.subarray(0, recordIndexBytes)) &&
    crc32(content.subarray(recordIndexBytes)) === batch.crc32
  );
}

/** Whether a record index matches the length and the checksum in the header. */
export const isRecordIndexIntact = (header: FrameHeader, bytes: Buffer): boolean =>
  bytes.length === header.recordIndexBytes && (bytes.length === 0 || crc32(bytes) === header.recordIndexCrc32);

/**
 * Decodes the frames that another broker has sent. `bytes` must consist of complete frames. All checksums are checked.
 * Record indexes and bodies are slices of `bytes`.
 *
 * @throws QuireError CORRUPT_BATCH with the position and the problem
 */
export function decodeFrames(bytes: Buffer): Frame[] {
  const frames: Frame[] = [];
  let at = 0;
  while (at < bytes.length) {
    const header = readFrameHeader(bytes, at);
    if (typeof header === "string") throw corrupt(at, header);
    const content = contentAt(bytes, at, header);
    if (!isContentIntact(header, content))
      throw corrupt(at, at + header.bytes > bytes.length ? "short" : "body checksum");
    frames.push(frameOf(header, content));
    at += header.bytes;
  }
  return frames;
}

/**
 * Returns the content of the frame at `at`: its record index and body. The content is incomplete if `from` ends before
 * the frame does.
 */
export const contentAt = (from: Buffer, at: number, header: FrameHeader): Buffer =>
  from.subarray(at + headerBytesOf(header.version), at + header.bytes);

const corrupt = (at: number, problem: string): QuireError =>
  new QuireError("CORRUPT_BATCH", `the bytes at ${at} are not a frame (${problem}); send them again`, {
    details: { at, problem },
  });
