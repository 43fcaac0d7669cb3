import { crc32 } from "../../base/algorithms/crc32.ts";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { KafkaCompression, kafkaCompressionOf, kafkaCompressionSet } from "../../base/records/kafka-batch.ts";
import { Compression } from "../../base/records/record-batch.ts";
import { uncompressBatch } from "../../wire/compression/uncompress-batch.ts";
import { kafkaToRecords, plainKafkaToRecords } from "../../wire/kafka-batches/kafka-to-records.ts";
import type { RecordBatch } from "../../wire/messages/messages.ts";

/**
 * The uncompressed body of a batch, or the error if the body cannot be read. The error is thrown when the batch is
 * iterated, so that a program that reads whole batches can continue with the next one.
 */
export type BatchBody = Buffer | QuireError;

/**
 * The Kafka batches that this client converts itself: those that Node can uncompress without a package. Brokers convert
 * the others.
 */
export const KAFKA_COMPRESSIONS = kafkaCompressionSet([
  KafkaCompression.none,
  KafkaCompression.gzip,
  KafkaCompression.zstd,
]);

const isCompressed = ({ isKafkaBatch, compression, body }: RecordBatch): boolean =>
  isKafkaBatch ? kafkaCompressionOf(body) !== KafkaCompression.none : compression !== Compression.none;

interface PartitionBatch {
  readonly partition: number;
  readonly batch: RecordBatch;
  readonly damage?: QuireError | undefined;
}

/**
 * Checks and uncompresses the bodies of received batches, and converts those of Kafka. Uncompresses the next batch
 * while the program handles the current one. Each decompressor therefore keeps at most two uncompressed bodies in
 * memory, each of at most `limits.uncompressedBytes`.
 */
export class BodyDecompressor {
  readonly #topic: string;
  #next: { readonly batch: RecordBatch; readonly body: Promise<BatchBody> } | undefined;

  constructor(topic: string) {
    this.#topic = topic;
  }

  /**
   * Returns the uncompressed body of a batch, or the error if the body cannot be read. Never rejects.
   *
   * @param next the following batch, if already received. Its body is uncompressed in advance
   */
  body(of: PartitionBatch, next: PartitionBatch | undefined): BatchBody | Promise<BatchBody> {
    const prepared = this.#next?.batch === of.batch ? this.#next.body : undefined;
    this.#next =
      next === undefined || !isCompressed(next.batch) ? undefined : { batch: next.batch, body: this.#uncompress(next) };
    return isCompressed(of.batch) ? (prepared ?? this.#uncompress(of)) : this.#plainBody(of);
  }

  #plainBody(of: PartitionBatch): BatchBody {
    const body = this.#checkedBody(of);
    if (!of.batch.isKafkaBatch || body instanceof QuireError) return body;
    try {
      return plainKafkaToRecords(this.#describe(of.partition, of.batch), of.batch);
    } catch (thrown) {
      return toQuireError(thrown);
    }
  }

  #checkedBody({ partition, batch, damage }: PartitionBatch): BatchBody {
    if (damage !== undefined) return damage;
    if (batch.crc32 === undefined || crc32(batch.body) === batch.crc32) return batch.body;
    return new QuireError(
      "CORRUPT_BATCH",
      `${this.#describe(partition, batch)} does not match the checksum that its producer sent`,
    );
  }

  async #uncompress(of: PartitionBatch): Promise<BatchBody> {
    const compressed = this.#checkedBody(of);
    if (compressed instanceof QuireError) return compressed;
    const name = this.#describe(of.partition, of.batch);
    return await (of.batch.isKafkaBatch
      ? kafkaToRecords(name, of.batch)
      : uncompressBatch(name, of.batch, compressed)
    ).catch(toQuireError);
  }

  #describe(partition: number, { baseOffset }: RecordBatch): string {
    return `the batch at offset ${baseOffset} of ${this.#topic}/${partition}`;
  }
}
