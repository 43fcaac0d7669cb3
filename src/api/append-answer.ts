/** Creates the response to an `Append`, with one result for each record or for each partition. */
import { QuireError } from "../base/errors.ts";
import type { WrittenRecords } from "../server/routing/plain-record.ts";
import type { AppendedPartMessage, AppendedRecordMessage, AppendResponse } from "../wire/generated/messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import { toStatus } from "../wire/status.ts";
import { type FittedError, fitErrors, responseBytesMax } from "./response-size.ts";

/** The records of one partition, and their common outcome. */
export interface AnsweredPart {
  readonly partition: number;
  /** The positions of the records in the request. */
  readonly positions: readonly number[];
  readonly outcome: WrittenRecords | QuireError;
}

/** The maximum size of a record's result without its error. With `acks=none`, a result can be 2 bytes larger. */
const RECORD_BYTES = 16;
/** The maximum size of a partition's result without its error. */
const PART_BYTES = 24;
/** The maximum size of a partition number. The response may contain one for each record. */
const PARTITION_BYTES = 2;

/** Returns a response with one result for each of the `count` records, in their order. */
export function answerByRecord(parts: readonly AnsweredPart[], count: number): Init<AppendResponse> {
  const records: Init<AppendedRecordMessage>[] = new Array(count);
  const errors = errorsOf(parts, responseBytesMax - count * RECORD_BYTES, ({ positions }) => positions.length);
  for (const [at, { partition, positions, outcome }] of parts.entries()) {
    positions.forEach((position, n) => {
      // `replicasOnDisk` is absent, because an explicit 0 would make the response larger.
      if (outcome instanceof QuireError)
        records[position] = { partition, offset: -1, error: (n === 0 ? errors[at]?.first : errors[at]?.again) ?? null };
      else
        records[position] = {
          partition,
          offset: outcome.baseOffset < 0 ? -1 : outcome.baseOffset + n,
          replicasOnDisk: outcome.replicasOnDisk,
        };
    });
    for (const { position: n, originalOffset, original } of outcome instanceof QuireError
      ? []
      : (outcome.duplicates ?? [])) {
      const position = positions[n] as number;
      records[position] = { ...records[position], duplicateOf: originalOffset, ...(original && { original }) };
    }
  }
  return { records };
}

/**
 * Returns a response with one result for each partition. If there are several partitions, it also contains the
 * partition of each of the `count` records.
 */
export function answerByPartition(parts: readonly AnsweredPart[], count: number): Init<AppendResponse> {
  const partitions: number[] = parts.length === 1 ? [] : new Array(count);
  if (parts.length > 1)
    for (const { partition, positions } of parts) for (const position of positions) partitions[position] = partition;
  const errors = errorsOf(
    parts,
    responseBytesMax - parts.length * PART_BYTES - partitions.length * PARTITION_BYTES,
    () => 1,
  );
  const messages = parts.map(({ partition, positions, outcome }, at): Init<AppendedPartMessage> => {
    const recordCount = positions.length;
    if (outcome instanceof QuireError)
      return { partition, baseOffset: -1, recordCount, error: errors[at]?.first ?? null };
    return {
      partition,
      baseOffset: outcome.baseOffset,
      recordCount,
      replicasOnDisk: outcome.replicasOnDisk,
      duplicates: outcome.duplicates,
    };
  });
  return { parts: messages, partitions };
}

const errorsOf = (
  parts: readonly AnsweredPart[],
  bytesMax: number,
  times: (part: AnsweredPart) => number,
): readonly FittedError[] =>
  fitErrors(
    parts.map((part) => ({
      error: part.outcome instanceof QuireError ? toStatus(part.outcome) : null,
      times: times(part),
    })),
    bytesMax,
  );
