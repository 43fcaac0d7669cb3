import { QuireError } from "../../../../base/errors.ts";
import { limits, MIB } from "../../../../base/limits.ts";
import type { Clock } from "../../../../base/ports.ts";
import { ConversionCache } from "../../../../base/records/conversion-cache.ts";
import type { Frame } from "../../../../base/records/frame.ts";
import { KafkaAttribute, KafkaBatchAt, KafkaCompression } from "../../../../base/records/kafka-batch.ts";
import { Compression } from "../../../../base/records/record-batch.ts";
import { isLarge } from "../../../../base/topics/size-limits.ts";
import { loadCodec } from "../../../../wire/compression/codecs.ts";
import { uncompressBatch } from "../../../../wire/compression/uncompress-batch.ts";
import { writeBatchHeader } from "../../../../wire/kafka-batches/batch-header.ts";
import { RecordsToKafka } from "./records-to-kafka.ts";

const CACHE_BYTES = 16 * MIB;
/** A larger conversion pauses after each slice of this size, which takes some milliseconds. */
export const SLICE_BYTES = MIB / 2;

/** Converts batches of Quire's format for Kafka's consumers. One instance serves all connections of a broker. */
export class KafkaBatches {
  readonly #clock: Pick<Clock, "soon">;
  readonly #cache = new ConversionCache<Buffer>(CACHE_BYTES, (batch) => batch.buffer.byteLength);

  constructor(clock: Pick<Clock, "soon">) {
    this.#clock = clock;
  }

  /**
   * Returns a committed frame of `BodyFormat.quireRecords` as a complete Kafka batch, with the frame's term as its
   * leader epoch and without a producer. The result is shared and must not be changed. It may be larger than the frame:
   * it is compressed, with gzip, only if it would exceed `limits.batchBytes`, or a large frame by that much.
   *
   * @param partition identifies the partition in the cache, for example by its topic id and number
   * @param hasAppendTimes whether the topic has `LogAppendTime`. Quire's format does not store the type, so each batch
   *   with a single time then gets it
   * @throws QuireError CORRUPT_BATCH, UNSUPPORTED; at once or as a rejection
   */
  toKafkaBatch(frame: Frame, partition: string | number, hasAppendTimes = false): Buffer | Promise<Buffer> {
    const key = ConversionCache.keyOf(hasAppendTimes ? `${partition}/append` : partition, frame);
    const cached = this.#cache.find(key);
    if (cached !== undefined) return cached;
    if (frame.batch.compression !== Compression.none || frame.body.length > SLICE_BYTES)
      return this.#cache.convert(key, () => this.#convertInSlices(frame, hasAppendTimes));
    const conversion = new RecordsToKafka(frame.batch, frame.body);
    advance(conversion, frame, Number.POSITIVE_INFINITY);
    return this.#cache.add(
      key,
      withHeader(
        conversion.output.written,
        frame,
        conversion,
        KafkaCompression.none | timestampAttributeOf(conversion, hasAppendTimes),
      ),
    );
  }

  async #convertInSlices(frame: Frame, hasAppendTimes: boolean): Promise<Buffer> {
    const isCompressed = frame.batch.compression !== Compression.none;
    const conversion = new RecordsToKafka(
      frame.batch,
      isCompressed ? await uncompressBatch(nameOf(frame), frame.batch, frame.body) : frame.body,
    );
    while (advance(conversion, frame, SLICE_BYTES)) await new Promise<void>((resolve) => this.#clock.soon(resolve));
    const type = timestampAttributeOf(conversion, hasAppendTimes);
    const plain = conversion.output.written;
    const bytesMax = limits.batchBytes + (isLarge(frame.body.length) ? frame.body.length : 0);
    if (plain.length <= bytesMax) return withHeader(plain, frame, conversion, KafkaCompression.none | type);
    const records = await (await loadCodec("gzip")).compress(plain.subarray(KafkaBatchAt.records));
    return withHeader(
      Buffer.concat([plain.subarray(0, KafkaBatchAt.records), records]),
      frame,
      conversion,
      KafkaCompression.gzip | type,
    );
  }
}

export const timestampAttributeOf = ({ hasOneTimestamp }: RecordsToKafka, hasAppendTimes: boolean): number =>
  hasAppendTimes && hasOneTimestamp ? KafkaAttribute.logAppendTime : 0;

const nameOf = ({ baseOffset }: Frame): string => `the batch at offset ${baseOffset}`;

function advance(conversion: RecordsToKafka, frame: Frame, bytes: number): boolean {
  try {
    return conversion.advance(bytes);
  } catch (cause) {
    throw cause instanceof QuireError
      ? new QuireError(cause.reason, `${nameOf(frame)} cannot be read: ${cause.message}`, { cause })
      : cause;
  }
}

const withHeader = (
  batch: Buffer,
  { baseOffset, term, batch: { recordCount } }: Frame,
  conversion: RecordsToKafka,
  attributes: number,
): Buffer =>
  writeBatchHeader(batch, {
    baseOffset,
    offsetSpan: recordCount,
    recordCount,
    leaderEpoch: term,
    attributes,
    baseTimestampMs: conversion.firstTimestampMs,
    maxTimestampMs: conversion.maxTimestampMs,
  });
