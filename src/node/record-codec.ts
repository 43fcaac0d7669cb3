import { murmur2 } from "../base/algorithms/murmur2.ts";
import { QuireError } from "../base/errors.ts";
import { limits, MIB } from "../base/limits.ts";
import { Compression } from "../base/records/record-batch.ts";
import { bytesBesideValue, keyHash, type RecordCodec, type RecordLayout } from "../core/broker/formats/record-codec.ts";
import { DeltaClearing } from "../wire/codecs/delta-clearing.ts";
import { RecordsCursor, RecordsEncoder } from "../wire/codecs/records-codec.ts";
import { codecName, loadCodec } from "../wire/compression/codecs.ts";
import { smallCodec } from "../wire/compression/small-codecs.ts";
import { uncompressBatch } from "../wire/compression/uncompress-batch.ts";
import { writeBatchHeader } from "../wire/kafka-batches/batch-header.ts";
import { kafkaToRecords, plainKafkaToRecords } from "../wire/kafka-batches/kafka-to-records.ts";
import { withAppendTime } from "../wire/kafka-batches/with-append-time.ts";

const SLICE_BYTES = MIB;

/** Lets queue groups, copies and compaction read records with the codecs of the protocol. */
export const recordCodec: RecordCodec = {
  uncompress: ({ baseOffset, batch, body }) => uncompressBatch(`the batch at offset ${baseOffset}`, batch, body),

  fromKafka: (batch, pause) => kafkaToRecords(`the batch at offset ${batch.baseOffset}`, batch, pause),

  gzip: async (body) => (await loadCodec("gzip")).compress(body),

  fromPlainKafka: (body, baseTimestampMs) => plainKafkaToRecords("the batch", { baseTimestampMs, body }),

  writeKafkaHeader(batch, { recordCount, baseTimestampMs, maxTimestampMs }, attributes) {
    writeBatchHeader(batch, {
      baseOffset: 0,
      offsetSpan: recordCount,
      recordCount,
      leaderEpoch: -1,
      attributes,
      baseTimestampMs,
      maxTimestampMs,
    });
  },

  uncompressSmall(codec, bytes, bytesMax) {
    try {
      return smallCodec(codec)?.uncompress(bytes, bytesMax);
    } catch {
      // The batch is then stored as it has arrived, and its readers report any damage.
      return undefined;
    }
  },

  compressSmall(codec, bytes) {
    const packed = smallCodec(codec)?.compress(bytes);
    // A copy, so that the log's cache does not keep the codec's larger buffer.
    return packed !== undefined && packed.length < bytes.length ? Buffer.from(packed) : undefined;
  },

  cursor: (body) => new RecordsCursor(body),

  clearDeltas(body) {
    const clearing = new DeltaClearing(body);
    clearing.advance(Number.POSITIVE_INFINITY);
    return clearing.output;
  },

  async clearCompressedDeltas(batch, pause) {
    const records = await uncompressBatch("the batch", batch, batch.body);
    const clearing = new DeltaClearing(records);
    while (clearing.advance(SLICE_BYTES)) await pause();
    if (clearing.output === records) return batch;
    const name = codecName(batch.compression) ?? "gzip";
    return {
      compression: Compression[name],
      uncompressedBytes: records.length,
      body: await (await loadCodec(name)).compress(clearing.output),
    };
  },

  stampKafka: withAppendTime,

  layout(body, count, recordBytesMax = limits.batchBytes) {
    const scan = new LayoutScan(body, count, recordBytesMax);
    scan.advance(Number.POSITIVE_INFINITY);
    return scan.layout;
  },

  async layoutInSlices(body, count, pause, recordBytesMax = limits.batchBytes) {
    const scan = new LayoutScan(body, count, recordBytesMax);
    while (scan.advance(SLICE_BYTES)) await pause();
    return scan.layout;
  },

  decode(body) {
    const cursor = new RecordsCursor(body);
    cursor.next();
    return {
      key: cursor.key,
      value: cursor.value,
      headers: cursor.headers(),
      timestampDeltaMs: cursor.timestampDeltaMs,
    };
  },

  encode({ key, value, headers, timestampDeltaMs }) {
    const encoder = new RecordsEncoder(256);
    encoder.append(key, value, timestampDeltaMs, headers);
    return encoder.take();
  },
};

class LayoutScan {
  readonly layout: RecordLayout;
  readonly #body: Buffer;
  readonly #cursor: RecordsCursor;
  readonly #recordBytesMax: number;
  #count = 0;

  constructor(body: Buffer, count: number, recordBytesMax: number) {
    // A record takes at least two bytes.
    if (2 * count > body.length)
      throw new QuireError(
        "CORRUPT_BATCH",
        `the batch states ${count} records, which do not fit into its ${body.length} bytes`,
      );
    this.layout = { ends: new Int32Array(count), keys: new Int32Array(count) };
    this.#body = body;
    this.#recordBytesMax = recordBytesMax;
    this.#cursor = new RecordsCursor(body);
  }

  /** Reads about this many further bytes. Returns false at the end of the body. @throws QuireError CORRUPT_BATCH */
  advance(bytes: number): boolean {
    const { ends, keys } = this.layout;
    const cursor = this.#cursor;
    const sliceEnd = cursor.end + bytes;
    // Nobody has checked the records of a compressed batch yet. A worker must be able to receive and decode each of
    // them.
    while (cursor.nextWithin(this.#recordBytesMax)) {
      const at = this.#count++;
      if (at >= ends.length)
        throw new QuireError("CORRUPT_BATCH", `the batch has more than the ${ends.length} records that it states`);
      if (bytesBesideValue(cursor) > limits.keyAndHeadersBytes) {
        throw new QuireError(
          "CORRUPT_BATCH",
          `the key and the headers of a record exceed the limit of ${limits.keyAndHeadersBytes} bytes`,
        );
      }
      cursor.checkHeaders();
      ends[at] = cursor.end;
      if (cursor.keyStart >= 0) keys[at] = keyHash(murmur2(this.#body, cursor.keyStart, cursor.keyEnd));
      if (cursor.end >= sliceEnd) return true;
    }
    if (this.#count < ends.length)
      throw new QuireError("CORRUPT_BATCH", `the batch has ${this.#count} records instead of ${ends.length}`);
    return false;
  }
}
