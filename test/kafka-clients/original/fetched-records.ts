/** Reads the batches of a fetched partition like a consumer. */
import { createHash } from "node:crypto";
import { placedRecordsOf } from "../../support/kafka-records.ts";

const HEADER_BYTES = 61;
const Attribute = { compression: 7, appendTime: 8, transactional: 16, control: 32 };

interface Batch {
  readonly bytes: Buffer;
  readonly baseOffset: number;
  readonly attributes: number;
  readonly producerId: number;
}

export interface FetchedPartition {
  readonly records: Buffer | null;
  readonly abortedTransactions?: readonly { readonly producerId: number; readonly firstOffset: number }[] | null;
}

/** The last batch may be cut off. */
function batchesOf(records: Buffer | null): Batch[] {
  const batches: Batch[] = [];
  for (let rest = records ?? Buffer.alloc(0); rest.length >= HEADER_BYTES;) {
    const length = 12 + rest.readInt32BE(8);
    if (length > rest.length) break;
    batches.push({
      bytes: rest.subarray(0, length),
      baseOffset: Number(rest.readBigInt64BE(0)),
      attributes: rest.readInt16BE(21),
      producerId: Number(rest.readBigInt64BE(43)),
    });
    rest = rest.subarray(length);
  }
  return batches;
}

/** Returns the offsets that transaction markers occupy. */
export const markersOf = ({ records }: FetchedPartition): number[] =>
  batchesOf(records).flatMap(({ attributes, baseOffset }) => (attributes & Attribute.control ? baseOffset : []));

export const shownBytes = (bytes: Buffer | null): string | null =>
  bytes === null || bytes.length <= 100
    ? (bytes?.toString("latin1") ?? null)
    : `${bytes.length} bytes, ${createHash("sha1").update(bytes).digest("hex").slice(0, 8)}`;

/**
 * Returns the records that an application gets: no markers, none that are aborted, and none that it has not asked for.
 */
export function fetchedRecords(partition: FetchedPartition, isWanted: (offset: number) => boolean): object[] {
  const aborted = new Set(partition.abortedTransactions);
  return batchesOf(partition.records).flatMap(({ bytes, baseOffset, attributes, producerId }) => {
    const abort = [...aborted].find((each) => each.producerId === producerId && each.firstOffset <= baseOffset);
    if (abort !== undefined && attributes & Attribute.control) aborted.delete(abort);
    if (attributes & Attribute.control || (abort !== undefined && attributes & Attribute.transactional)) return [];
    return placedRecordsOf(bytes)
      .filter(({ offsetDelta }) => isWanted(baseOffset + offsetDelta))
      .map(({ offsetDelta, key, value, headers, timestampMs }) => ({
        offset: baseOffset + offsetDelta,
        key: shownBytes(key),
        value: shownBytes(value),
        headers: headers.map((header) => [shownBytes(header.key), shownBytes(header.value)]),
        timestamp: attributes & Attribute.appendTime ? Number(bytes.readBigInt64BE(35)) : timestampMs,
        hasAppendTime: (attributes & Attribute.appendTime) !== 0,
        leaderEpoch: bytes.readInt32BE(12),
        batch: {
          compression: attributes & Attribute.compression,
          isTransactional: (attributes & Attribute.transactional) !== 0,
          producerId,
          producerEpoch: bytes.readInt16BE(51),
          baseSequence: bytes.readInt32BE(53),
        },
      }));
  });
}
