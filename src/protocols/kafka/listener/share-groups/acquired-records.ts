/**
 * Converts the jobs of a lease to Kafka batches.
 *
 * The batches are built from single records, which the leader has decoded already. They contain exactly the acquired
 * records, so compression, aborted transactions, compaction, tiers and delays need no code here.
 */
import { QuireError } from "../../../../base/errors.ts";
import type { LeaseDelivery } from "../../../../core/broker/queues/queues-port.ts";
import { RecordsCursor } from "../../../../wire/codecs/records-codec.ts";
import { writeBatchHeader } from "../../../../wire/kafka-batches/batch-header.ts";
import { timestampAttributeOf } from "../records/kafka-batches.ts";
import { RecordsToKafka } from "../records/records-to-kafka.ts";

const DELIVERY_COUNT_MAX = 2 ** 15 - 1;

/** Records with consecutive offsets, which become one batch. */
interface Run {
  readonly offset: number;
  readonly baseTimestampMs: number;
  readonly deliveryCount: number;
  readonly records: Buffer[];
}

interface Origin {
  readonly leaderEpoch: number;
  readonly hasAppendTimes: boolean;
}

interface AcquiredRecords {
  readonly records: Buffer;
  readonly acquiredRecords: readonly {
    readonly firstOffset: number;
    readonly lastOffset: number;
    readonly deliveryCount: number;
  }[];
}

/** @param unreadable is called for each record that has no form in Kafka, and is therefore left out */
export function acquiredRecordsOf(
  lease: LeaseDelivery,
  origin: Origin,
  unreadable: (offset: number, why: string) => void,
): AcquiredRecords {
  const convert = (run: Run): (Run & { readonly batch: Buffer })[] => {
    try {
      return [{ ...run, batch: batchOf(run, origin) }];
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      if (run.records.length > 1)
        return run.records.flatMap((record, at) => convert({ ...run, offset: run.offset + at, records: [record] }));
      unreadable(run.offset, thrown.message);
      return [];
    }
  };
  const runs = runsOf(lease).flatMap(convert);
  return {
    records: Buffer.concat(runs.map(({ batch }) => batch)),
    acquiredRecords: runs.map(({ offset, records, deliveryCount }) => ({
      firstOffset: offset,
      lastOffset: offset + records.length - 1,
      deliveryCount,
    })),
  };
}

/** A lease is in the order of urgency, and clients need ascending offsets. */
function runsOf({ offsets, records, baseTimestampsMs, earlierAttempts }: LeaseDelivery): Run[] {
  const cursor = new RecordsCursor(records);
  const singles = offsets.map((offset, at): Run => {
    const start = cursor.end;
    cursor.next();
    const deliveryCount = Math.min((earlierAttempts[at] ?? 0) + 1, DELIVERY_COUNT_MAX);
    return {
      offset,
      baseTimestampMs: baseTimestampsMs[at] ?? 0,
      deliveryCount,
      records: [records.subarray(start, cursor.end)],
    };
  });
  const runs: Run[] = [];
  for (const single of singles.sort((a, b) => a.offset - b.offset)) {
    const last = runs.at(-1);
    const isAlike = last?.baseTimestampMs === single.baseTimestampMs && last.deliveryCount === single.deliveryCount;
    if (isAlike && last.offset + last.records.length === single.offset) last.records.push(...single.records);
    else runs.push(single);
  }
  return runs;
}

function batchOf({ offset, baseTimestampMs, records }: Run, { leaderEpoch, hasAppendTimes }: Origin): Buffer {
  const recordCount = records.length;
  const conversion = new RecordsToKafka({ recordCount, baseTimestampMs }, Buffer.concat(records));
  conversion.advance(Number.POSITIVE_INFINITY);
  const { output, firstTimestampMs, maxTimestampMs } = conversion;
  return writeBatchHeader(output.written, {
    leaderEpoch,
    attributes: timestampAttributeOf(conversion, hasAppendTimes),
    baseOffset: offset,
    offsetSpan: recordCount,
    recordCount,
    baseTimestampMs: firstTimestampMs,
    maxTimestampMs,
  });
}
