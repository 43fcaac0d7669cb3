/** Notes the writers that send keys to partitions of their own choice, because a growth cannot keep their order. */
import type { CallContext } from "../../base/call-context.ts";
import { keyedWrites } from "../../base/connections/subscription-log.ts";
import { Compression } from "../../base/records/record-batch.ts";
import type { PlainRecord } from "../../server/routing/plain-record.ts";
import { RECORD, RecordField } from "../../wire/codecs/records-codec.ts";
import type { ProduceBatch } from "../../wire/messages/messages.ts";

type Noting = Pick<CallContext, "subscriptions">;

/** Only the first record is looked at, so that a batch costs nearly nothing. A compressed one may have keys. */
export function noteBatch({ subscriptions }: Noting, { topic, routedBy, batch, jobs }: ProduceBatch): void {
  if (routedBy > 0 || batch === null) return;
  if (batch.compression !== Compression.none || beginsWithKey(batch.body) || jobs.some(({ options }) => options?.jobId))
    subscriptions?.touch(keyedWrites(topic));
}

export function noteRecords(
  { subscriptions }: Noting,
  request: {
    readonly topic: string;
    readonly partition?: number | undefined;
    readonly routedBy?: number;
    readonly records: readonly PlainRecord[];
  },
): void {
  const { topic, partition, routedBy, records } = request;
  if (partition !== undefined && !routedBy && records.some(({ key, job }) => key !== undefined || job?.jobId))
    subscriptions?.touch(keyedWrites(topic));
}

/** The key is the first field of a record, which follows its tag and its length. */
function beginsWithKey(body: Uint8Array): boolean {
  let lengthEnd = 1;
  while (lengthEnd < 5 && (body[lengthEnd] ?? 0) >= 0x80) lengthEnd += 1;
  return body[0] === RECORD && body[1] !== 0 && body[lengthEnd + 1] === RecordField.key;
}
