import { limits } from "../../base/limits.js";
import { EntryKind } from "../../base/records/entry-kind.js";
import { BodyFormat } from "../../base/records/frame.js";
import { KafkaBatchAt } from "../../base/records/kafka-batch.js";
import { Compression, plainHeader, type RecordBatchHeader } from "../../base/records/record-batch.js";
import type { Proposal } from "../../replica/replica-ports.js";
import type { ProduceRequest } from "../data-plane-port.js";
import { encodeMergedIndex } from "../formats/merged-index.js";
import type { RecordCodec } from "../formats/record-codec.js";
import { isMergeableKafka, joinKafkaRecords, writeKafkaHeader } from "./merge-kafka.js";
import { type EncodedBatch, isMergeable, mergeRecords, summaryOf } from "./merge-records.js";

export function isPart({ batch: { kafka, compression }, jobs, isTransactional }: ProduceRequest, encoded: EncodedBatch): boolean {
  const { body } = encoded;
  if (compression !== Compression.none || jobs !== undefined || isTransactional === true || body.length > limits.mergedPartBytes) return false;
  return kafka === undefined ? isMergeable(encoded) : body.readInt16BE(KafkaBatchAt.attributes) === 0 && isMergeableKafka(encoded);
}

export const areAlike = ({ batch, bodyFormat }: Proposal & EncodedBatch, request: ProduceRequest, other: RecordBatchHeader): boolean =>
  (bodyFormat === undefined) === (request.batch.kafka === undefined) &&
  batch.priority === other.priority &&
  Math.abs(batch.baseTimestampMs - other.baseTimestampMs) <= limits.mergedSpreadMs;

export function mergedEntry(parts: readonly (Proposal & EncodedBatch)[], records: RecordCodec): Proposal {
  const bodyFormat = parts[0]?.bodyFormat;
  const { batch, body } = bodyFormat === BodyFormat.kafkaBatch ? mergeKafka(parts, records) : mergeRecords(parts);
  const recordIndex = encodeMergedIndex(parts.map((part) => part.batch));
  return { kind: EntryKind.records, batch, recordIndex, isTransactional: undefined, bodyFormat, body };
}

function mergeKafka(parts: readonly EncodedBatch[], records: RecordCodec): EncodedBatch {
  const summary = summaryOf(parts);
  const body = joinKafkaRecords(parts, summary);
  writeKafkaHeader(body, summary, 0);
  body.writeUInt32BE(records.crc32c(body.subarray(KafkaBatchAt.attributes)), KafkaBatchAt.crc);
  return { batch: plainHeader(body, summary), body };
}
