import { KafkaAttribute, KafkaBatchAt, NO_TIMESTAMP } from "../../base/kafka-batch.js";
import { writeBatchHeader } from "./batch-header.js";

/** Its length, no attributes, two deltas of 0, a key of 4 bytes (version 0, abort), a value of 6 bytes (version 0, coordinator epoch 0), no headers. */
const ABORT_RECORD = [32, 0, 0, 0, 8, 0, 0, 0, 0, 12, 0, 0, 0, 0, 0, 0, 0];

let marker: Buffer | undefined;

/**
 * Returns a control batch, which moves a consumer beyond offsets without records when it is sent with the last of them. Every client skips control batches,
 * whereas kafkajs would ask for an empty batch again and again.
 */
export function gapMarker(): Buffer {
  marker ??= writeBatchHeader(Buffer.concat([Buffer.alloc(KafkaBatchAt.records), Buffer.from(ABORT_RECORD)]), {
    baseOffset: 0,
    offsetSpan: 1,
    recordCount: 1,
    leaderEpoch: -1,
    attributes: KafkaAttribute.transactional | KafkaAttribute.control,
    baseTimestampMs: NO_TIMESTAMP,
    maxTimestampMs: NO_TIMESTAMP,
  });
  return marker;
}
