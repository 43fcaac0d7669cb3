/**
 * A run is a part of a batch: records with consecutive offsets, whose bytes are unchanged. Readers get each run as a batch.
 *
 * The table of a chunk describes its runs in order (`queues/state/bytes.ts`). Offsets, times and terms are differences from the run before, so that a run
 * costs about 7 bytes, whereas the header of a frame has 128.
 */
import { corruptEntry } from "../../base/corrupt-entry.js";
import { crc32 } from "../../base/crc32.js";
import { EntryKind } from "../../base/entry-kind.js";
import { BodyFormat, type Frame } from "../../base/frame.js";
import { logIndex, offset, term } from "../../base/ids.js";
import { limits } from "../../base/limits.js";
import { Compression, type CompressionCode } from "../../base/record-batch.js";
import { ByteReader, ByteWriter } from "../queues/state/bytes.js";

export interface Run {
  readonly baseOffset: number;
  readonly recordCount: number;
  readonly term: number;
  readonly acceptedMs: number;
  readonly baseTimestampMs: number;
  readonly maxTimestampMs: number;
  readonly priority: number;
  readonly compression: CompressionCode;
  readonly uncompressedBytes: number;
  /** Whether compaction has removed the records for consumers, and keeps them only for queue groups. */
  readonly isHidden: boolean;
  readonly recordIndex: Buffer | undefined;
  readonly body: Buffer;
}

export const endOfRun = ({ baseOffset, recordCount }: Run): number => baseOffset + recordCount;

export const runOfFrame = ({ baseOffset, batch, term: termOf, acceptedTimeMs, recordIndex, body }: Frame): Run => ({
  baseOffset,
  recordCount: batch.recordCount,
  term: termOf,
  acceptedMs: acceptedTimeMs,
  baseTimestampMs: batch.baseTimestampMs,
  maxTimestampMs: batch.maxTimestampMs,
  priority: batch.priority,
  compression: batch.compression,
  uncompressedBytes: batch.uncompressedBytes,
  isHidden: false,
  recordIndex: recordIndex?.bytes,
  body,
});

/** Returns a run as a committed batch without a producer. `index` is the log index of its chunk. */
export const frameOfRun = (run: Run, index: number): Frame => ({
  version: 2,
  index: logIndex(index),
  term: term(run.term),
  kind: EntryKind.records,
  baseOffset: offset(run.baseOffset),
  offsetSpan: run.recordCount,
  acceptedTimeMs: run.acceptedMs,
  bodyFormat: BodyFormat.quireRecords,
  isTransactional: false,
  batch: {
    recordCount: run.recordCount,
    compression: run.compression,
    baseTimestampMs: run.baseTimestampMs,
    maxTimestampMs: run.maxTimestampMs,
    producerId: 0,
    producerEpoch: 0,
    baseSequence: 0,
    priority: run.priority,
    crc32: crc32(run.body),
    uncompressedBytes: run.uncompressedBytes,
  },
  recordIndex: run.recordIndex && { bytes: run.recordIndex, crc32: crc32(run.recordIndex) },
  body: run.body,
});

/** The lowest two bits of the flags are the compression. `isEarlier` is the sign of the difference of timestamps, which is too large for zigzag encoding. */
const COMPRESSION = 3;
const Flag = { isHidden: 4, isEarlier: 8, hasTerm: 16, hasPriority: 32, hasIndex: 64 } as const;

type Previous = Pick<Run, "baseOffset" | "recordCount" | "term" | "acceptedMs" | "baseTimestampMs">;
const NO_RUN: Previous = { baseOffset: 0, recordCount: 0, term: 0, acceptedMs: 0, baseTimestampMs: 0 };

export class RunTableWriter {
  readonly #writer = new ByteWriter();
  #previous = NO_RUN;

  get length(): number {
    return this.#writer.length;
  }

  get written(): Buffer {
    return this.#writer.written;
  }

  add(run: Run): void {
    const writer = this.#writer;
    const previous = this.#previous;
    const laterMs = run.baseTimestampMs - previous.baseTimestampMs;
    const present = (run.term === previous.term ? 0 : Flag.hasTerm) | (run.priority === 0 ? 0 : Flag.hasPriority) | (run.recordIndex ? Flag.hasIndex : 0);
    writer.number(run.compression | (run.isHidden ? Flag.isHidden : 0) | (laterMs < 0 ? Flag.isEarlier : 0) | present);
    writer.number(run.baseOffset - previous.baseOffset - previous.recordCount);
    writer.number(run.recordCount);
    writer.number(run.body.length);
    writer.signed(run.acceptedMs - previous.acceptedMs);
    writer.number(Math.abs(laterMs));
    writer.number(run.maxTimestampMs - run.baseTimestampMs);
    if (run.term !== previous.term) writer.number(run.term);
    if (run.priority !== 0) writer.number(run.priority);
    if (run.compression !== Compression.none) writer.number(run.uncompressedBytes);
    if (run.recordIndex !== undefined) writer.bytes(run.recordIndex);
    this.#previous = run;
  }
}

const NO_BODY = Buffer.alloc(0);

/** Returns the runs of a chunk. Their bodies are slices of `bodies`, and empty without it. @throws QuireError LOG_CORRUPT */
export function decodeRuns(table: Buffer, bodies?: Buffer): Run[] {
  const reader = new ByteReader(table);
  const runs: Run[] = [];
  let position = 0;
  const takeBody = (bytes: number): Buffer => {
    position += bytes;
    return bodies?.subarray(position - bytes, position) ?? NO_BODY;
  };
  while (reader.hasMore) runs.push(readRun(reader, runs.at(-1) ?? NO_RUN, takeBody));
  if (bodies !== undefined && position !== bodies.length) throw corruptEntry(`the runs of a chunk have ${position} bytes, and its bodies ${bodies.length}`);
  return runs;
}

function readRun(reader: ByteReader, previous: Previous, takeBody: (bytes: number) => Buffer): Run {
  const flags = reader.number();
  const baseOffset = previous.baseOffset + previous.recordCount + reader.number();
  const recordCount = reader.number();
  if (recordCount < 1 || recordCount > limits.batchRecords) throw corruptEntry(`a run has ${recordCount} records`);
  const bytes = reader.number();
  const acceptedMs = previous.acceptedMs + reader.signed();
  const baseTimestampMs = previous.baseTimestampMs + (flags & Flag.isEarlier ? -1 : 1) * reader.number();
  const maxTimestampMs = baseTimestampMs + reader.number();
  const compression = (flags & COMPRESSION) as CompressionCode;
  return {
    baseOffset,
    recordCount,
    term: flags & Flag.hasTerm ? reader.number() : previous.term,
    acceptedMs,
    baseTimestampMs,
    maxTimestampMs,
    priority: flags & Flag.hasPriority ? reader.number() : 0,
    compression,
    uncompressedBytes: compression === Compression.none ? bytes : reader.number(),
    isHidden: (flags & Flag.isHidden) !== 0,
    recordIndex: flags & Flag.hasIndex ? reader.bytes() : undefined,
    body: takeBody(bytes),
  };
}
