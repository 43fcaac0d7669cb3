import { QuireError } from "../../../../base/errors.ts";
import type { Offset } from "../../../../base/ids.ts";
import { BodyFormat, type Frame } from "../../../../base/records/frame.ts";
import { KafkaBatchAt } from "../../../../base/records/kafka-batch.ts";
import type { TransactionId } from "../../../../base/transaction-id.ts";
import type { Replica } from "../../../replica/replica-ports.ts";
import { READ_SLACK_BYTES } from "../../../storage/log.ts";
import { findState } from "../../partition/partition-state.ts";
import { kafkaSequenceAfter } from "../../producers/kafka-sequences.ts";
import { ProducerTable, type WrittenBatch } from "../../producers/producer-table.ts";
import { OpenTransactions } from "./open-transactions.ts";

/** An idempotent producer that a partition remembers. */
export interface ActiveProducer {
  readonly producerId: number;
  /** The epoch that the producer has sent. This field and the next are undefined if its last batch was not read. */
  readonly producerEpoch: number | undefined;
  readonly lastTimestampMs: number | undefined;
  readonly lastSequence: number;
  /** Its oldest open transaction with records in the partition. */
  readonly open: (TransactionId & { readonly firstOffset: number }) | undefined;
}

export interface ProducerQuery {
  /** Default: all producers. */
  readonly producerId?: number;
  /** No further batch is read after this many bytes. */
  readonly readBytesMax: number;
}

/**
 * Returns the producers with open transactions first, and then the most recent ones. The last batch of each is read,
 * because the table of producers has no timestamps, and has the epoch of a Kafka transaction in place of that of its
 * producer.
 */
export async function activeProducers(replica: Replica, query: ProducerQuery): Promise<ActiveProducer[]> {
  const open = new Map<number, ActiveProducer["open"]>();
  for (const { producerId, epoch, ranges } of findState(replica, OpenTransactions)?.all.values() ?? []) {
    if (ranges[0] !== undefined && !open.has(producerId))
      open.set(producerId, { producerId, epoch, firstOffset: ranges[0][0] });
  }
  const known = [...(findState(replica, ProducerTable)?.entries() ?? [])].filter(
    ([id]) => id === (query.producerId ?? id),
  );
  known.reverse().sort(([a], [b]) => Number(open.has(b)) - Number(open.has(a)));
  const producers: ActiveProducer[] = [];
  let readBytes = 0;
  for (const [producerId, { epoch, batches }] of known) {
    const { baseOffset, baseSequence, recordCount } = batches.at(-1) as WrittenBatch;
    const frame = readBytes < query.readBytesMax ? await batchAt(replica, baseOffset) : undefined;
    readBytes += READ_SLACK_BYTES + (frame?.body.length ?? 0);
    producers.push({
      producerId,
      producerEpoch:
        frame && (isOfKafkaTransaction(frame) ? frame.body.readInt16BE(KafkaBatchAt.producerEpoch) : epoch),
      lastTimestampMs: frame?.batch.maxTimestampMs,
      lastSequence: kafkaSequenceAfter({ baseSequence, recordCount: recordCount - 1 }),
      open: open.get(producerId),
    });
  }
  return producers;
}

const isOfKafkaTransaction = ({ isTransactional, bodyFormat }: Frame): boolean =>
  isTransactional && bodyFormat === BodyFormat.kafkaBatch;

/** Returns undefined if the log no longer has the batch. */
async function batchAt({ log }: Replica, offset: Offset): Promise<Frame | undefined> {
  try {
    const index = await log.indexOfOffset(offset);
    const [outline] = await log.read(index, index, 1, "outline");
    return outline !== undefined && isOfKafkaTransaction(outline)
      ? (await log.read(index, index, 1, "whole"))[0]
      : outline;
  } catch (thrown) {
    if (thrown instanceof QuireError && thrown.reason === "OFFSET_OUT_OF_RANGE") return undefined;
    throw thrown;
  }
}
