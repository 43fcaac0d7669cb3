/**
 * Converts a batch of Kafka to batches of a copy. The records of such a batch have consecutive offsets, so a batch in
 * which compaction has left holes becomes several. So does a large one, because Kafka's limit can be higher than
 * Quire's. A batch may also overlap the end of the copy. The conversion drops the producer id and the transaction flag,
 * which mean nothing in another cluster.
 */

import { crc32 } from "../../../../base/algorithms/crc32.ts";
import { QuireError } from "../../../../base/errors.ts";
import { type CopiedBatch, copyLimits } from "../../../../base/records/copied-batch.ts";
import {
  KafkaBatchAt as At,
  KafkaCompression,
  kafkaCompressionOf,
  readInt64BE,
} from "../../../../base/records/kafka-batch.ts";
import { Compression } from "../../../../base/records/record-batch.ts";
import { type CodecName, loadCodec } from "../../../../wire/compression/codecs.ts";
import { uncompressKafkaRecords } from "../../../../wire/compression/uncompress-kafka-records.ts";
import { GrowingBytes, signedSize } from "../../../../wire/kafka-batches/growing-bytes.ts";
import { KafkaCursor } from "../../../../wire/kafka-batches/kafka-cursor.ts";
import { plainKafkaToRecords } from "../../../../wire/kafka-batches/kafka-to-records.ts";
import { NO_BYTES } from "../../protocol/empty-values.ts";

/** Half of what a batch may have, because the conversion can make records larger. */
const RUN_BYTES_MAX = copyLimits.readBytes / 2;
const COMPRESSED_BYTES_MIN = 256;
/** The most bytes of a record's length and of its offset delta. */
const VARINTS_BYTES_MAX = 10;

/** Records with consecutive offsets, as an uncompressed Kafka batch whose offset deltas count from 0. */
interface Run {
  readonly baseOffset: number;
  readonly output: GrowingBytes;
  readonly firstTimestampMs: number;
  maxTimestampMs: number;
  recordCount: number;
}

/**
 * Returns the records from the offset `from` on.
 *
 * @throws QuireError CORRUPT_BATCH; UNSUPPORTED if this process lacks the compression
 */
export async function toCopiedBatches(batch: Buffer, from: number): Promise<CopiedBatch[]> {
  const compression = kafkaCompressionOf(batch);
  const records = await uncompressKafkaRecords(compression, batch.subarray(At.records));
  const batches: CopiedBatch[] = [];
  for (const run of runsOf(batch, records, from)) batches.push(await copiedBatch(run, compression));
  return batches;
}

function* runsOf(batch: Buffer, records: Buffer, from: number): Generator<Run> {
  const baseOffset = readInt64BE(batch, At.baseOffset);
  const lastDelta = batch.readInt32BE(At.lastOffsetDelta);
  const cursor = new KafkaCursor(batch, records);
  let run: Run | undefined;
  for (let previousDelta = -1; cursor.next(); previousDelta = cursor.offsetDelta) {
    if (cursor.offsetDelta <= previousDelta || cursor.offsetDelta > lastDelta) {
      throw new QuireError(
        "CORRUPT_BATCH",
        `the batch at offset ${baseOffset} has the offset delta ${cursor.offsetDelta} after ${previousDelta}`,
      );
    }
    const offset = baseOffset + cursor.offsetDelta;
    if (offset < from) continue;
    if (
      run !== undefined &&
      (offset !== run.baseOffset + run.recordCount || run.output.length + cursor.bytes > RUN_BYTES_MAX)
    ) {
      yield run;
      run = undefined;
    }
    run ??= newRun(batch, offset, cursor);
    append(run, cursor);
  }
  if (run !== undefined) yield run;
}

function newRun(batch: Buffer, baseOffset: number, { bytes, timestampMs }: KafkaCursor): Run {
  const output = new GrowingBytes(At.records + bytes + VARINTS_BYTES_MAX);
  output.reserve(At.records);
  output.copy(batch, 0, At.records);
  return { baseOffset, output, firstTimestampMs: timestampMs, maxTimestampMs: timestampMs, recordCount: 0 };
}

/** Copies the current record with a new offset delta, which follows its attributes and its timestamp delta. */
function append(run: Run, { records, end, bytes, timestampMs }: KafkaCursor): void {
  const { output, recordCount } = run;
  const start = end - bytes;
  const deltaStart = afterVarint(records, start + 1);
  const deltaEnd = afterVarint(records, deltaStart);
  output.reserve(bytes + VARINTS_BYTES_MAX);
  output.signed(bytes - (deltaEnd - deltaStart) + signedSize(recordCount));
  output.copy(records, start, deltaStart);
  output.signed(recordCount);
  output.copy(records, deltaEnd, end);
  run.recordCount += 1;
  run.maxTimestampMs = Math.max(run.maxTimestampMs, timestampMs);
}

function afterVarint(bytes: Buffer, start: number): number {
  let at = start;
  while ((bytes[at] ?? 0) >= 0x80) at += 1;
  return at + 1;
}

/** The other batches get LZ4, because Quire's format has no snappy. */
const CODECS: Readonly<Record<number, CodecName>> = {
  [KafkaCompression.gzip]: "gzip",
  [KafkaCompression.zstd]: "zstd",
};

async function copiedBatch(
  { baseOffset, output, recordCount, firstTimestampMs, maxTimestampMs }: Run,
  kafkaCompression: number,
): Promise<CopiedBatch> {
  const body = output.written;
  body.writeInt32BE(recordCount, At.recordCount);
  // The times of a batch are never negative, so a record without a timestamp gets a negative delta.
  const baseTimestampMs = Math.max(0, firstTimestampMs);
  const plain = plainKafkaToRecords(`the batch at offset ${baseOffset}`, { body, baseTimestampMs });
  const codec = CODECS[kafkaCompression] ?? "lz4";
  // One record may be too large for a batch unless it is compressed.
  const isCompressed =
    plain.length >= (kafkaCompression === KafkaCompression.none ? copyLimits.readBytes : COMPRESSED_BYTES_MIN);
  const records = isCompressed ? await (await loadCodec(codec)).compress(plain) : plain;
  return {
    baseOffset,
    recordCount,
    baseTimestampMs,
    maxTimestampMs: Math.max(0, maxTimestampMs),
    compression: Compression[isCompressed ? codec : "none"],
    uncompressedBytes: plain.length,
    priority: 0,
    crc32: crc32(records),
    records,
    jobs: NO_BYTES,
  };
}
