import { crc32 } from "../../../base/algorithms/crc32.ts";
import { QuireError, toRefusal } from "../../../base/errors.ts";
import { offset } from "../../../base/ids.ts";
import { KIB, limits, MIB } from "../../../base/limits.ts";
import type { Clock } from "../../../base/ports.ts";
import { ConversionCache } from "../../../base/records/conversion-cache.ts";
import { BodyFormat, endOffsetOf, type Frame, isCompressed } from "../../../base/records/frame.ts";
import { kafkaCompressionOf } from "../../../base/records/kafka-batch.ts";
import { Compression, type RecordBatchHeader } from "../../../base/records/record-batch.ts";
import type { ReadTarget } from "../data-plane-port.ts";
import type { RecordCodec } from "../formats/record-codec.ts";

const CACHE_BYTES = 16 * MIB;
/**
 * A converted batch is divided into parts of at most this size, or of one record, because it may be 30 times as large
 * as a message to a client.
 */
const PART_BYTES = 512 * KIB;

/** Whether a frame is a Kafka batch that a reader does not understand. */
export const needsConversion = ({ bodyFormat, body }: Frame, { kafkaCompressions }: ReadTarget): boolean =>
  bodyFormat === BodyFormat.kafkaBatch &&
  kafkaCompressions !== undefined &&
  (kafkaCompressions & (1 << kafkaCompressionOf(body))) === 0;

interface Part {
  readonly first: number;
  readonly recordCount: number;
  readonly maxTimestampMs: number;
  readonly records: Buffer;
}

/**
 * Converts Kafka batches for the readers that do not understand them. One instance serves all partitions of a broker.
 */
export class KafkaConversions {
  readonly #records: RecordCodec;
  readonly #pause: () => Promise<void>;
  /** Errors are kept too, because a reader that repeats its read would otherwise repeat the work. */
  readonly #cache = new ConversionCache<readonly Frame[] | QuireError>(CACHE_BYTES, (parts) =>
    parts instanceof QuireError ? KIB : parts.reduce((sum, part) => sum + KIB + part.batch.uncompressedBytes, 0),
  );

  constructor(records: RecordCodec, clock: Pick<Clock, "soon">) {
    this.#records = records;
    this.#pause = () => new Promise((resolve) => clock.soon(resolve));
  }

  /**
   * Returns frames with the records of a committed Kafka batch, in Quire's format. Each fits into a message. Copies get
   * the parts of a compressed batch with gzip. Others get only a record with gzip that is larger than any batch.
   *
   * @param bytesMax see `servedBytesMaxOf`
   * @throws QuireError CORRUPT_BATCH, RECORD_TOO_LARGE, UNSUPPORTED
   */
  async partsOf(
    frame: Frame,
    replicaSetId: number,
    { isCopy = false, kafkaCompressions }: ReadTarget,
    bytesMax: number = limits.batchBytes,
  ): Promise<readonly Frame[]> {
    const isPacked = isCopy && isCompressed(frame);
    const key = ConversionCache.keyOf(`${replicaSetId}/${isPacked}/${bytesMax}`, frame);
    const parts =
      this.#cache.find(key) ??
      (await this.#cache.convert(key, () => this.#convert(frame, isPacked, bytesMax).catch(toRefusal)));
    if (!(parts instanceof QuireError)) return parts;
    // A client that knows the format reports the problem for this batch alone, and can continue.
    if (kafkaCompressions !== 0) return [frame];
    // One bad producer must not stop backups and mirrors. The copy keeps the bytes and the offsets, as a batch that
    // cannot be read either.
    if (isCopy && parts.reason !== "UNSUPPORTED")
      return [
        { ...frame, bodyFormat: BodyFormat.quireRecords, batch: { ...frame.batch, compression: Compression.gzip } },
      ];
    const details = { offset: frame.baseOffset, nextOffset: endOffsetOf(frame) };
    throw new QuireError(
      parts.reason,
      `${parts.message}; to skip the batch, continue at offset ${details.nextOffset}`,
      { details, cause: parts },
    );
  }

  async #convert(frame: Frame, isPacked: boolean, bytesMax: number): Promise<Frame[]> {
    const { baseOffset, batch, body } = frame;
    const records = await this.#records.fromKafka(
      { baseOffset, baseTimestampMs: batch.baseTimestampMs, body },
      this.#pause,
    );
    const frames: Frame[] = [];
    for (const part of this.#divide(records, batch)) {
      if (frames.length > 0) await this.#pause();
      const partBody =
        isPacked || part.records.length > bytesMax ? await this.#records.gzip(part.records) : part.records;
      if (partBody.length > bytesMax) {
        throw new QuireError(
          "RECORD_TOO_LARGE",
          `the record at offset ${baseOffset + part.first} is ${partBody.length} bytes with gzip; ` +
            `the limit is ${bytesMax}`,
          { details: { bytes: partBody.length, limit: bytesMax } },
        );
      }
      frames.push(frameOfPart(frame, part, partBody));
    }
    return frames;
  }

  *#divide(records: Buffer, { baseTimestampMs }: RecordBatchHeader): Generator<Part> {
    const cursor = this.#records.cursor(records);
    let first = 0;
    let count = 0;
    let start = 0;
    let end = 0;
    let deltaMs = 0;
    const part = (): Part => ({
      first,
      recordCount: count - first,
      maxTimestampMs: baseTimestampMs + deltaMs,
      records: records.subarray(start, end),
    });
    while (cursor.next()) {
      if (count > first && cursor.end - start > PART_BYTES) {
        yield part();
        [first, start, deltaMs] = [count, end, 0];
      }
      count += 1;
      end = cursor.end;
      deltaMs = Math.max(deltaMs, cursor.timestampDeltaMs);
    }
    yield part();
  }
}

const frameOfPart = (frame: Frame, { first, recordCount, maxTimestampMs, records }: Part, body: Buffer): Frame => ({
  version: frame.version,
  index: frame.index,
  term: frame.term,
  kind: frame.kind,
  baseOffset: offset(frame.baseOffset + first),
  offsetSpan: recordCount,
  acceptedTimeMs: frame.acceptedTimeMs,
  bodyFormat: BodyFormat.quireRecords,
  isTransactional: frame.isTransactional,
  batch: {
    recordCount,
    compression: body === records ? Compression.none : Compression.gzip,
    baseTimestampMs: frame.batch.baseTimestampMs,
    maxTimestampMs,
    producerId: frame.batch.producerId,
    producerEpoch: frame.batch.producerEpoch,
    baseSequence: frame.batch.producerId === 0 ? 0 : (frame.batch.baseSequence + first) % (limits.sequenceMax + 1),
    priority: frame.batch.priority,
    crc32: crc32(body),
    uncompressedBytes: records.length,
  },
  recordIndex: undefined,
  body,
});
