import { limits } from "../../../base/limits.ts";
import {
  KafkaAttribute,
  KafkaBatchAt,
  KafkaCompression,
  kafkaAttributesOf,
} from "../../../base/records/kafka-batch.ts";
import { Compression, type RecordBatchHeader } from "../../../base/records/record-batch.ts";
import type { PreparedRequest } from "../data-plane-port.ts";
import type { CodecName, RecordCodec } from "../formats/record-codec.ts";
import { isMergeableKafka } from "./merge-kafka.ts";
import { type EncodedBatch, isMergeable } from "./merge-records.ts";

/** The names of the compressions by their numbers in each format. */
const QUIRE_CODECS = Object.keys(Compression) as CodecName[];
const KAFKA_CODECS = Object.keys(KafkaCompression) as CodecName[];

/**
 * A batch whose header allows it to share an entry. Its records are examined only when it meets another one, so a lone
 * batch keeps its bytes. A batch that fails the check is stored alone.
 */
export class Part implements EncodedBatch {
  readonly batch: RecordBatchHeader;
  readonly isKafka: boolean;
  /** The compression with which the batch has arrived. */
  readonly codec: CodecName;
  /** Set if the batch has the leader's time. */
  readonly onStampUsed: PreparedRequest["onStampUsed"];
  /** Has uncompressed records after `open` has returned true. */
  body: Buffer;
  #isMergeable: boolean | undefined;

  private constructor(request: PreparedRequest, batch: RecordBatchHeader, codec: CodecName) {
    this.batch = batch;
    this.isKafka = request.batch.kafka !== undefined;
    this.codec = codec;
    this.onStampUsed = request.onStampUsed;
    this.body = request.batch.body;
  }

  /**
   * Returns undefined for a batch that needs an entry of its own. That includes the batches of transactions, because a
   * frame names only one.
   */
  static of(request: PreparedRequest, batch: RecordBatchHeader): Part | undefined {
    const { jobs, isTransactional, onStampUsed } = request;
    const { body, kafka } = request.batch;
    if (isTransactional === true || Math.max(body.length, batch.uncompressedBytes) > limits.mergedPartBytes)
      return undefined;
    if ((jobs?.length ?? 0) > limits.mergedPartJobs) return undefined;
    // Any other attribute would be lost, and gives a number without a name.
    const stamp = onStampUsed === undefined ? 0 : KafkaAttribute.logAppendTime;
    const codec = kafka === undefined ? QUIRE_CODECS[batch.compression] : KAFKA_CODECS[kafkaAttributesOf(body) ^ stamp];
    return codec && new Part(request, batch, codec);
  }

  /** Whether one header can describe the records of both parts. */
  isLike({ batch, onStampUsed }: Part): boolean {
    if (batch.priority !== this.batch.priority || (onStampUsed === undefined) !== (this.onStampUsed === undefined))
      return false;
    return Math.abs(batch.baseTimestampMs - this.batch.baseTimestampMs) <= limits.mergedSpreadMs;
  }

  /** Uncompresses and checks the records, once. Returns whether they can be merged. */
  open(records: RecordCodec): boolean {
    this.#isMergeable ??= this.#uncompress(records) && (this.isKafka ? isMergeableKafka(this) : isMergeable(this));
    return this.#isMergeable;
  }

  #uncompress(records: RecordCodec): boolean {
    const { codec, body, isKafka } = this;
    if (codec === "none") return true;
    const plain = records.uncompressSmall(
      codec,
      isKafka ? body.subarray(KafkaBatchAt.records) : body,
      limits.mergedPartBytes,
    );
    if (plain === undefined) return false;
    this.body = isKafka ? Buffer.concat([body.subarray(0, KafkaBatchAt.records), plain]) : plain;
    return isKafka || plain.length === this.batch.uncompressedBytes;
  }
}
