import { assert } from "../../../base/assert.ts";
import { limits } from "../../../base/limits.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import { BodyFormat } from "../../../base/records/frame.ts";
import { KafkaAttribute, KafkaBatchAt, KafkaCompression } from "../../../base/records/kafka-batch.ts";
import { Compression, plainHeader } from "../../../base/records/record-batch.ts";
import type { Proposal } from "../../replica/replica-ports.ts";
import { type IndexedJob, joinJobIndexes } from "../formats/job-index.ts";
import { encodeMergedIndex } from "../formats/merged-index.ts";
import type { CodecName, RecordCodec } from "../formats/record-codec.ts";
import { joinKafkaRecords } from "./merge-kafka.ts";
import { type EncodedBatch, joinRecords, mergedBytesMax, summaryOf } from "./merge-records.ts";
import type { Part } from "./part.ts";

export interface WaitingBatch {
  /** The entry of the batch if it stays alone. */
  readonly proposal: Proposal & EncodedBatch;
  /** Undefined if the batch must stay alone. */
  readonly part: Part | undefined;
  readonly jobs: readonly IndexedJob[] | undefined;
}

/** An empty header takes two bytes in Kafka's format, and six in Quire's. */
const CONVERSION_GROWTH_MAX = 3;

/** The batches of one future entry. Decides which batches can join them, and builds the entry. */
export class WaitingParts<Batch extends WaitingBatch> {
  readonly batches: Batch[] = [];
  readonly #records: RecordCodec;
  /** Excludes the records of the first batch, whose size is unknown until it is opened. */
  #bytes = 0;
  #hasBothFormats = false;
  #hasSeveralCodecs = false;
  #hasJobs = false;

  constructor(records: RecordCodec) {
    this.#records = records;
  }

  /** @param bytesMax the limit for the size of a batch in this topic */
  accepts(part: Part | undefined, bytesMax: number): boolean {
    if (this.batches.length === 0) return true;
    const first = this.batches[0]?.part;
    if (
      part === undefined ||
      first === undefined ||
      !first.isLike(part) ||
      !first.open(this.#records) ||
      !part.open(this.#records)
    )
      return false;
    const bytes = mergedBytesMax(first) + this.#bytes + mergedBytesMax(part);
    const growth = this.#hasBothFormats || part.isKafka !== first.isKafka ? CONVERSION_GROWTH_MAX : 1;
    return bytes <= limits.mergedBatchBytes && bytes * growth <= bytesMax;
  }

  /** Adds a batch for which `accepts` has returned true. */
  push(batch: Batch): void {
    const first = this.batches.at(0)?.part;
    const { part, proposal, jobs } = batch;
    this.batches.push(batch);
    this.#bytes += proposal.recordIndex?.bytes.length ?? 0;
    this.#hasJobs ||= jobs !== undefined;
    if (first === undefined || part === undefined) return;
    this.#bytes += mergedBytesMax(part);
    this.#hasBothFormats ||= part.isKafka !== first.isKafka;
    this.#hasSeveralCodecs ||= part.codec !== first.codec;
  }

  entry(): Proposal {
    const { batches } = this;
    if (batches.length === 1) return (batches[0] as Batch).proposal;
    const records = this.#records;
    const parts = batches.map(({ part }) => {
      assert(part?.open(records) === true, "only checked records are merged");
      return part;
    });
    const first = parts[0] as Part;
    const isKafka = first.isKafka && !this.#hasBothFormats;
    const isStamped = first.onStampUsed !== undefined;
    // A reader of one part may lack the codec of another, and brokers uncompress only Kafka's format for such readers.
    const codec = this.#hasBothFormats || this.#hasSeveralCodecs ? "none" : first.codec;
    let bodies: readonly EncodedBatch[] = this.#hasBothFormats
      ? parts.map((part) => inQuireFormat(part, records))
      : parts;
    if (isStamped) bodies = withOneTime(bodies, parts);
    const { batch, body } = isKafka
      ? kafkaBatchOf(bodies, codec, isStamped, records)
      : quireBatchOf(bodies, codec, records);
    const jobIndex = this.#hasJobs
      ? joinJobIndexes(batches.map(({ proposal, jobs = [] }) => ({ recordCount: proposal.batch.recordCount, jobs })))
      : undefined;
    const headers = parts.map((part) => part.batch);
    const bodyFormat = isKafka ? BodyFormat.kafkaBatch : undefined;
    return {
      kind: EntryKind.records,
      batch,
      recordIndex: encodeMergedIndex(headers, jobIndex),
      isTransactional: undefined,
      bodyFormat,
      body,
    };
  }
}

const inQuireFormat = ({ batch, body, isKafka }: Part, records: RecordCodec): EncodedBatch => ({
  batch,
  body: isKafka ? records.fromPlainKafka(body, batch.baseTimestampMs) : body,
});

/** Gives all parts the latest of their append times, because Kafka's format has only one for a batch. */
function withOneTime(bodies: readonly EncodedBatch[], parts: readonly Part[]): EncodedBatch[] {
  const timeMs = summaryOf(parts).maxTimestampMs;
  for (const part of parts) part.onStampUsed?.(timeMs);
  return bodies.map(({ batch, body }) => ({
    batch: { ...batch, baseTimestampMs: timeMs, maxTimestampMs: timeMs },
    body,
  }));
}

function quireBatchOf(parts: readonly EncodedBatch[], codec: CodecName, records: RecordCodec): EncodedBatch {
  assert(codec !== "snappy", "only Kafka's format has snappy");
  const summary = summaryOf(parts);
  const plain = joinRecords(parts, summary);
  const body = (codec === "none" ? undefined : records.compressSmall(codec, plain)) ?? plain;
  const compression = body === plain ? Compression.none : Compression[codec];
  return {
    batch: Object.assign(plainHeader(body, summary), {
      priority: parts[0]?.batch.priority ?? 0,
      compression,
      uncompressedBytes: plain.length,
    }),
    body,
  };
}

function kafkaBatchOf(
  parts: readonly EncodedBatch[],
  codec: CodecName,
  isStamped: boolean,
  records: RecordCodec,
): EncodedBatch {
  const summary = summaryOf(parts);
  const plain = joinKafkaRecords(parts, summary);
  const packed = codec === "none" ? undefined : records.compressSmall(codec, plain.subarray(KafkaBatchAt.records));
  const body = packed === undefined ? plain : Buffer.concat([plain.subarray(0, KafkaBatchAt.records), packed]);
  records.writeKafkaHeader(
    body,
    summary,
    KafkaCompression[packed === undefined ? "none" : codec] | (isStamped ? KafkaAttribute.logAppendTime : 0),
  );
  return { batch: plainHeader(body, summary), body };
}
