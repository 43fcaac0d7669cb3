import { isUtf8 } from "node:buffer";
import { QuireError } from "../../base/errors.ts";
import { ownCopy } from "../../base/own-buffer.ts";
import type { Relative } from "../../base/topics/growth.ts";
import { type ReceivedRecord, unreadableValue } from "../read/received-record.ts";
import { schemaOf, type TopicSchema } from "../schema/topic-schema.ts";
import { json, type Serializer, text } from "../shared/serializers.ts";
import type { PartitionProgress } from "./partition-progress.ts";
import { isBeforeFence, type Row, type TableRows } from "./table-rows.ts";

/** @internal */
export interface RecordTarget<Value> {
  readonly rows: TableRows<Value>;
  readonly serializer: Serializer<Value>;
  readonly onInvalid: (error: QuireError, record: ReceivedRecord<unknown>) => void;
  /** Whether `onInvalid` is the program's function. It then takes the place of the topic's `onInvalid`. */
  readonly hasOwnOnInvalid: boolean;
}

/**
 * Validates the records of a batch before any is applied, because a partition can begin a new pass while a validator
 * runs.
 *
 * @throws QuireError SCHEMA_TOO_NEW, SCHEMA_VIOLATION, or the error of the validator or of sending a dead letter
 * @internal
 */
export async function checkRecords<Value>(
  schema: TopicSchema,
  { hasOwnOnInvalid }: RecordTarget<Value>,
  records: readonly ReceivedRecord<Value>[],
  { repeatsBefore }: PartitionProgress,
): Promise<void> {
  for (const record of records) {
    const { keyBytes, valueBytes, offset } = record;
    if (keyBytes === undefined || valueBytes === undefined) continue;
    const newer = schema.tooNew(record);
    if (newer !== undefined) throw newer;
    const verdict = schema.checkReceived(record, ownCopy(valueBytes));
    const error = verdict instanceof Promise ? await verdict : verdict;
    if (error !== undefined && !hasOwnOnInvalid && offset >= repeatsBefore) await schema.dispose(record, error);
  }
}

/**
 * Applies a record to the rows of a table. Ignores a record without a key. The record of a child also removes the rows
 * of its key before the fences of its ancestors, whatever their timestamps are, like compaction.
 *
 * @throws QuireError TABLE_FULL, or the error of `onInvalid`
 * @internal
 */
export function applyRecord<Value>(
  target: RecordTarget<Value>,
  record: ReceivedRecord<Value>,
  { pass, repeatsBefore }: PartitionProgress,
  ancestors: readonly Relative[],
): void {
  const { rows, onInvalid } = target;
  const { topic, partition, offset, keyBytes } = record;
  if (keyBytes === undefined) return;
  const isRepeated = offset < repeatsBefore;
  if (!isUtf8(keyBytes)) {
    if (!isRepeated)
      onInvalid(
        new QuireError(
          "INVALID_FIELD",
          `the key at offset ${offset} of ${topic}/${partition} is not UTF-8; a table needs text`,
        ),
        record,
      );
    return;
  }
  const key = keyBytes.toString();
  // A repeated pass must not take a key back to an older value, or bring back a deleted key.
  const known = isRepeated ? rows.find(key, partition) : undefined;
  if (known?.offset === offset) known.pass = pass;
  if (!isRepeated || (known !== undefined && known.offset < offset))
    rows.replace(key, partition, rowOf(target, record, pass));
  if (ancestors.length === 0) return;
  for (const row of rows.rowsOf(key).reverse())
    if (isBeforeFence(row, ancestors)) rows.replace(key, row.partition, undefined);
}

/**
 * Returns undefined for a tombstone and for an invalid value. Keeping the previous value instead would make tables
 * differ, because compaction removes that value for those that are opened later.
 */
function rowOf<Value>(
  { serializer, onInvalid, hasOwnOnInvalid }: RecordTarget<Value>,
  record: ReceivedRecord<Value>,
  pass: number,
): Row<Value> | undefined {
  const { partition, offset, timestampMs, keyBytes, valueBytes } = record;
  if (valueBytes === undefined) return undefined;
  const schema = schemaOf(serializer);
  const refusal = schema?.refusalOf(record);
  if (refusal !== undefined) {
    if (hasOwnOnInvalid) onInvalid(refusal, record);
    return undefined;
  }
  let value: Value;
  try {
    value =
      schema !== undefined
        ? record.value
        : serializer.deserialize(mayKeepBytes(serializer, valueBytes) ? ownCopy(valueBytes) : valueBytes);
  } catch (cause) {
    onInvalid(unreadableValue(record, cause), record);
    return undefined;
  }
  return {
    value,
    partition,
    offset,
    timestampMs,
    bytes: (keyBytes?.length ?? 0) + valueBytes.length,
    pass,
    older: undefined,
  };
}

/**
 * The bytes of a record share their memory with neighbouring records. A value that refers to them would keep all of it.
 */
const mayKeepBytes = (serializer: Serializer<unknown>, bytes: Buffer): boolean =>
  serializer !== text && (serializer !== json() || !isUtf8(bytes));
