import { zeroedBuffer } from "../../../../base/own-buffer.ts";
import { KafkaAttribute, KafkaBatchAt, NO_TIMESTAMP } from "../../../../base/records/kafka-batch.ts";
import { writeBatchHeader } from "../../../../wire/kafka-batches/batch-header.ts";
import type { PartitionData } from "../../protocol/fetch.ts";

/**
 * Its length, no attributes, two deltas of 0, a key of 4 bytes (version 0, abort), a value of 6 bytes (version 0,
 * coordinator epoch 0), no headers.
 */
const ABORT_RECORD = Buffer.from([32, 0, 0, 0, 8, 0, 0, 0, 0, 12, 0, 0, 0, 0, 0, 0, 0]);
/** The Reader of kafka-go (version 10) and kafka-python 2.0.2 (version 4) pass control records to the program. */
const SKIPS_CONTROL_RECORDS_FROM = 11;
const OFFSET_SPAN_MAX = 2 ** 31;

/**
 * Returns a control batch that moves a consumer over the offsets from `from` to before `to`, which have no records. An
 * empty batch cannot do that: kafkajs asks for it again and again, and kafka-go goes back to offset 1.
 *
 * The control record has the last offset of the gap, because librdkafka, sarama and kafkajs take their position from
 * records. For older versions of Fetch it has the offset before the gap, so that clients drop it as already read. Only
 * the header of the batch covers the gap then, as after Kafka's compaction.
 */
export function gapMarker(
  { from, to }: { readonly from: number; readonly to: number },
  fetchVersion: number,
): PartitionData["batches"][number] {
  const baseOffset = (fetchVersion >= SKIPS_CONTROL_RECORDS_FROM ? to : from) - 1;
  const leaderEpoch = -1;
  const bytes = writeBatchHeader(Buffer.concat([zeroedBuffer(KafkaBatchAt.records), ABORT_RECORD]), {
    baseOffset,
    offsetSpan: Math.min(to - baseOffset, OFFSET_SPAN_MAX),
    recordCount: 1,
    leaderEpoch,
    attributes: KafkaAttribute.transactional | KafkaAttribute.control,
    baseTimestampMs: NO_TIMESTAMP,
    maxTimestampMs: NO_TIMESTAMP,
  });
  return { baseOffset, leaderEpoch, bytes };
}
