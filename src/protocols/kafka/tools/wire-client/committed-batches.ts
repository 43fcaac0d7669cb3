/** Finds the batches in a Fetch response that a consumer with `read_committed` passes to its program. */
import { QuireError } from "../../../../base/errors.ts";
import {
  KafkaBatchAt as At,
  KAFKA_MAGIC,
  KafkaAttribute,
  kafkaAttributesOf,
  readInt64BE,
} from "../../../../base/records/kafka-batch.ts";
import { crc32c } from "../../../../wire/kafka-batches/crc32c.ts";
import { KafkaCursor } from "../../../../wire/kafka-batches/kafka-cursor.ts";
import type { AbortedTransaction } from "./generated/fetch.ts";

export interface FetchedBatch {
  /** The offset after the batch. Compaction may have removed its last records. */
  readonly nextOffset: number;
  /** Undefined if the batch is a marker, belongs to an aborted transaction, or has no records left. */
  readonly bytes: Buffer | undefined;
}

/** The key of a marker is a version and a type, of 16 bits each. */
const MARKER_KEY_BYTES = 4;
const ABORT_MARKER = 0;

/**
 * Yields each whole batch. A broker cuts the last one off where the response is full.
 *
 * @throws QuireError CORRUPT_BATCH; UNSUPPORTED for the formats before Kafka 0.11
 */
export function* committedBatches(
  records: Buffer,
  abortedTransactions: readonly AbortedTransaction[],
): Generator<FetchedBatch> {
  const upcoming = abortedTransactions.toSorted((a, b) => b.firstOffset - a.firstOffset);
  /** The producers whose current transaction is aborted. */
  const aborting = new Set<number>();
  for (let batch = batchAt(records, 0), at = 0; batch !== undefined; at += batch.length, batch = batchAt(records, at)) {
    const nextOffset = readInt64BE(batch, At.baseOffset) + batch.readInt32BE(At.lastOffsetDelta) + 1;
    for (let next = upcoming.at(-1); next !== undefined && next.firstOffset < nextOffset; next = upcoming.at(-1)) {
      aborting.add(next.producerId);
      upcoming.pop();
    }
    const attributes = kafkaAttributesOf(batch);
    const producerId = readInt64BE(batch, At.producerId);
    const isMarker = (attributes & KafkaAttribute.control) !== 0;
    if (isMarker && isAbortMarker(batch)) aborting.delete(producerId);
    const isAborted = (attributes & KafkaAttribute.transactional) !== 0 && aborting.has(producerId);
    yield { nextOffset, bytes: isMarker || isAborted || batch.readInt32BE(At.recordCount) === 0 ? undefined : batch };
  }
}

function batchAt(records: Buffer, at: number): Buffer | undefined {
  if (records.length - at <= At.magic) return undefined;
  const name = `the batch at offset ${readInt64BE(records, at + At.baseOffset)}`;
  const magic = records[at + At.magic];
  if (magic !== KAFKA_MAGIC) {
    throw new QuireError(
      "UNSUPPORTED",
      `${name} has the message format ${magic}, and only format 2 (Kafka 0.11 and later) can be copied; ` +
        "delete the older records",
    );
  }
  const length = At.leaderEpoch + records.readInt32BE(at + At.length);
  if (length < At.records)
    throw new QuireError("CORRUPT_BATCH", `${name} states ${length} bytes; its header alone has ${At.records}`);
  if (length > records.length - at) return undefined;
  const batch = records.subarray(at, at + length);
  if (batch.readUInt32BE(At.crc) !== crc32c(batch.subarray(At.attributes)))
    throw new QuireError("CORRUPT_BATCH", `${name} has a wrong checksum`);
  return batch;
}

/** Compaction empties a marker after the records of its transaction are gone. */
function isAbortMarker(batch: Buffer): boolean {
  const cursor = new KafkaCursor(batch);
  if (!cursor.next()) return false;
  if (cursor.keyStart < 0 || cursor.keyEnd - cursor.keyStart < MARKER_KEY_BYTES)
    throw new QuireError("CORRUPT_BATCH", "a control batch has no type");
  return cursor.records.readInt16BE(cursor.keyStart + 2) === ABORT_MARKER;
}
