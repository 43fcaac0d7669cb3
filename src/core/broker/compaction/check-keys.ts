import { QuireError } from "../../../base/errors.ts";
import { Compression } from "../../../base/records/record-batch.ts";
import type { ProduceRequest } from "../data-plane-port.ts";
import type { RecordCodec, RecordCursor } from "../formats/record-codec.ts";

/**
 * Refuses a batch for a compacted topic if a record has no key, because compaction would keep that record for ever.
 * Compressed batches are not checked.
 *
 * @throws QuireError INVALID_FIELD, CORRUPT_BATCH
 */
export function checkKeys({ topic, batch }: ProduceRequest, records: Pick<RecordCodec, "cursor">): void {
  if (batch.compression !== Compression.none) return;
  const position = batch.kafka?.firstKeyless ?? firstKeyless(records.cursor(batch.body));
  if (position < 0) return;
  const description = `topic ${topic} is compacted, and record ${position} of the batch has no key; give every record a key`;
  throw new QuireError("INVALID_FIELD", description, {
    details: { topic, position },
    fields: [{ field: "batch.records", description }],
  });
}

function firstKeyless(cursor: RecordCursor): number {
  for (let position = 0; cursor.next(); position++) if (cursor.keyStart < 0) return position;
  return -1;
}
