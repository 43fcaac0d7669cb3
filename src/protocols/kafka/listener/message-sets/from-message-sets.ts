import { Slots, withSlot } from "../../../../base/algorithms/slots.ts";
import { QuireError } from "../../../../base/errors.ts";
import { limits } from "../../../../base/limits.ts";
import { zeroedBuffer } from "../../../../base/own-buffer.ts";
import type { Clock } from "../../../../base/ports.ts";
import { KAFKA_MAGIC, KafkaBatchAt, KafkaCompression, NO_TIMESTAMP } from "../../../../base/records/kafka-batch.ts";
import { loadCodec } from "../../../../wire/compression/codecs.ts";
import { uncompressKafkaRecords } from "../../../../wire/compression/uncompress-kafka-records.ts";
import { writeBatchHeader } from "../../../../wire/kafka-batches/batch-header.ts";
import { GrowingBytes, signedSize } from "../../../../wire/kafka-batches/growing-bytes.ts";
import { NO_BYTES } from "../../protocol/empty-values.ts";
import { checkTimestamp } from "../records/offer-kafka-batch.ts";
import { MessageAt } from "./message-layout.ts";
import { Pacer } from "./pacer.ts";
import { type Message, readMessages } from "./read-messages.ts";

/** Each conversion may take twice `limits.uncompressedBytes`. */
const CONVERSIONS_MAX = 2;
const PRODUCE_BATCHES_FROM = 3;

/** Whether the records of a Produce request need a conversion. The old versions may carry a batch too. */
export const isMessageSet = (records: Buffer, produceVersion: number): boolean =>
  produceVersion < PRODUCE_BATCHES_FROM && (records[MessageAt.magic] ?? KAFKA_MAGIC) < KAFKA_MAGIC;

/**
 * Converts the message sets of producers to batches. One instance serves all connections of a broker.
 *
 * One message set becomes one batch, so it is written as a whole. A compressed set is stored with gzip, which every
 * reader has.
 */
export class FromMessageSets {
  readonly #slots = new Slots(CONVERSIONS_MAX);
  readonly #pacer: Pacer;

  constructor(clock: Pick<Clock, "soon">) {
    this.#pacer = new Pacer(clock);
  }

  /** @throws QuireError BATCH_TOO_LARGE, and like `offerKafkaBatch` */
  toBatch(set: Buffer): Promise<Buffer> {
    return withSlot(this.#slots, () => this.#convert(set));
  }

  async #convert(set: Buffer): Promise<Buffer> {
    if (set.length > limits.largeBatchBytes) throw tooLarge(`${limits.largeBatchBytes} bytes`);
    const batch = new BatchBuilder(set.length);
    let compression: number = KafkaCompression.none;
    for (const outer of readMessages(set)) {
      const isCompressed = outer.compression !== KafkaCompression.none;
      if (isCompressed) compression = KafkaCompression.gzip;
      for (const message of isCompressed ? readMessages(await uncompress(outer)) : [outer]) {
        batch.add(message);
        if (this.#pacer.isDueAfter(message.bytes)) await this.#pacer.pause();
      }
    }
    if (compression === KafkaCompression.none) return batch.withHeader(batch.records, compression);
    return batch.withHeader(await (await loadCodec("gzip")).compress(batch.records), compression);
  }
}

function uncompress({ magic, compression, value }: Message): Promise<Buffer> {
  if (compression > KafkaCompression.lz4) {
    const details = { field: "compression", compression };
    throw new QuireError("UNSUPPORTED", `a message has the compression ${compression}; use none, gzip, snappy or lz4`, {
      details,
    });
  }
  const bytes = value ?? NO_BYTES;
  return uncompressKafkaRecords(
    compression,
    magic === 0 && compression === KafkaCompression.lz4 ? repairLz4Header(bytes) : bytes,
  );
}

class BatchBuilder {
  readonly #output: GrowingBytes;
  #count = 0;
  #baseTimestampMs = NO_TIMESTAMP;
  #maxTimestampMs = NO_TIMESTAMP;

  constructor(expectedBytes: number) {
    this.#output = new GrowingBytes(expectedBytes);
  }

  get records(): Buffer {
    return this.#output.written;
  }

  add({ compression, timestampMs, key, value }: Message): void {
    if (compression !== KafkaCompression.none)
      throw new QuireError("CORRUPT_BATCH", "a compressed message contains another one; compress only once");
    if (this.#count >= limits.batchRecords) throw tooLarge(`${limits.batchRecords} messages`);
    this.#maxTimestampMs = Math.max(this.#maxTimestampMs, checkTimestamp(timestampMs));
    if (this.#count === 0) this.#baseTimestampMs = timestampMs;
    const output = this.#output;
    const deltaMs = timestampMs - this.#baseTimestampMs;
    const size = 1 + signedSize(deltaMs) + signedSize(this.#count) + fieldSize(key) + fieldSize(value) + 1;
    output.reserve(signedSize(size) + size);
    output.signed(size);
    output.byte(0); // attributes
    output.signed(deltaMs);
    output.signed(this.#count++);
    for (const field of [key, value]) {
      output.signed(field?.length ?? -1);
      if (field !== null) output.copy(field, 0, field.length);
    }
    output.byte(0); // headers
  }

  withHeader(records: Buffer, compression: number): Buffer {
    return writeBatchHeader(Buffer.concat([zeroedBuffer(KafkaBatchAt.records), records]), {
      baseOffset: 0,
      offsetSpan: this.#count,
      recordCount: this.#count,
      leaderEpoch: -1,
      attributes: compression,
      baseTimestampMs: this.#baseTimestampMs,
      maxTimestampMs: this.#maxTimestampMs,
    });
  }
}

const fieldSize = (field: Buffer | null): number => (field === null ? 1 : signedSize(field.length) + field.length);

const tooLarge = (limit: string): QuireError =>
  new QuireError("BATCH_TOO_LARGE", `the message set has more than ${limit}; send smaller batches`);

const DESCRIPTOR_AT = 4;
const HAS_CONTENT_SIZE = 0x08;
const [PRIME_1, PRIME_2, PRIME_3, PRIME_4, PRIME_5] = [
  0x9e3779b1, 0x85ebca77, 0xc2b2ae3d, 0x27d4eb2f, 0x165667b1,
] as const;

/**
 * Returns a copy of an LZ4 frame with the correct checksum of its header. With magic 0, most clients repeat a mistake
 * of early Kafka and include the frame's magic number in that checksum (KIP-57). The CRC-32 of the message protects the
 * header anyway.
 */
function repairLz4Header(frame: Buffer): Buffer {
  const checksumAt = DESCRIPTOR_AT + 2 + ((frame[DESCRIPTOR_AT] ?? 0) & HAS_CONTENT_SIZE ? 8 : 0);
  const repaired = Buffer.from(frame);
  if (checksumAt < frame.length)
    repaired[checksumAt] = (shortXxHash32(frame.subarray(DESCRIPTOR_AT, checksumAt)) >>> 8) & 0xff;
  return repaired;
}

/** XXH32 with the seed 0, for fewer than 16 bytes. */
function shortXxHash32(bytes: Buffer): number {
  let hash = PRIME_5 + bytes.length;
  let at = 0;
  for (; at + 4 <= bytes.length; at += 4)
    hash = Math.imul(rotateLeft(hash + Math.imul(bytes.readInt32LE(at), PRIME_3), 17), PRIME_4);
  for (const byte of bytes.subarray(at)) hash = Math.imul(rotateLeft(hash + Math.imul(byte, PRIME_5), 11), PRIME_1);
  hash = Math.imul(hash ^ (hash >>> 15), PRIME_2);
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
  return hash ^ (hash >>> 16);
}

const rotateLeft = (value: number, bits: number): number => (value << bits) | (value >>> (32 - bits));
