/** A record in a companion: the record for the target, with a last header that names its partition there. */
import { QuireError } from "../../../../base/errors.ts";
import { partitionNotFound } from "../../../../base/refusals.ts";
import { compactionOf } from "../../../../base/topics/cleanup.ts";
import type { TopicInfo } from "../../../../core/cluster/view.ts";
import { encodeBatch, invalidField, sizeLimitsFor } from "../../../../server/routing/encode-batch.ts";
import type { PlainRecord } from "../../../../server/routing/plain-record.ts";
import type { Routing } from "../../../../server/routing/routing.ts";

const PARTITION_HEADER = "quire-target-partition";

export interface PlacedRecord {
  readonly partition: number;
  readonly record: PlainRecord;
}

export const heldRecordOf = ({ partition, record }: PlacedRecord): PlainRecord => ({
  ...record,
  headers: [...record.headers, { key: PARTITION_HEADER, value: Buffer.from(String(partition)) }],
});

/** Returns undefined for a record that names no partition. */
export function placedRecordOf(held: PlainRecord): PlacedRecord | undefined {
  const last = held.headers.at(-1);
  const text = last?.key === PARTITION_HEADER ? last.value.toString() : "";
  if (!/^\d{1,9}$/.test(text)) return undefined;
  return { partition: Number(text), record: { ...held, headers: held.headers.slice(0, -1) } };
}

/**
 * Checks a record by the present settings of its target, and returns its size in a batch.
 *
 * @throws QuireError PARTITION_NOT_FOUND, INVALID_FIELD, RECORD_TOO_LARGE, PRECONDITION_FAILED
 */
export function checkFits({ view, writer }: Routing, target: TopicInfo, { partition, record }: PlacedRecord): number {
  const { name } = target;
  if (target.isReadOnly) throw new QuireError("PRECONDITION_FAILED", `topic ${name} is read-only; use another topic`);
  if (target.assignments[partition] === undefined) throw partitionNotFound(name, partition, target.partitions);
  if (record.key === undefined && compactionOf(target.settings) !== undefined)
    throw invalidField("key", `is missing, and topic ${name} is compacted; give every record a key`);
  const { recordBytesMax } = sizeLimitsFor({ limits: writer.limits, view }, name);
  return encodeBatch({ partition, positions: [0], records: [record] }, 0, recordBytesMax, () => "a record").body.length;
}
