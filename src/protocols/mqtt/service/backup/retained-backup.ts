/** Exports and restores the retained messages of a partition. backup.proto describes the calls. */
import { type CallContext, ownCall } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { offset as toOffset } from "../../../../base/ids.ts";
import { KIB, limits } from "../../../../base/limits.ts";
import type { Range } from "../../../../base/records/copied-batch.ts";
import { filterInTurns } from "../../../../base/scheduler/long-lists.ts";
import { runSliced, type Sliced } from "../../../../base/scheduler/sliced.ts";
import { bytesBesideValue } from "../../../../core/broker/formats/record-codec.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import { fetch } from "../../../../server/routing/fetch.ts";
import { RecordsCursor } from "../../../../wire/codecs/records-codec.ts";
import type { StoredMessage } from "../../model/message.ts";
import { messageOfRecord, recordOfMessage } from "../../model/message-record.ts";
import type { Source } from "../mappings-port.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { RESTORED_MS } from "../retained/retained-calls.ts";

const PAGE_MESSAGES = 2_000;
const RESTORED_MESSAGES_MAX = 50_000;
const READ_BYTES = 512 * KIB;

export async function exportRetained(routing: MqttRouting, at: TopicPartition, after: string) {
  const source = await sourceAt(routing, at);
  const page = source && (await routing.mqtt.retained.pageOfAll(source, after, PAGE_MESSAGES));
  const records = (page?.messages ?? []).map((message) =>
    routing.mqttBroker.records.encode({
      ...recordOfMessage(message, message.clientId, 0),
      timestampDeltaMs: message.timestampMs,
    }),
  );
  return {
    records: Buffer.concat(records),
    recordCount: records.length,
    hasMore: page?.next !== undefined,
    next: page?.next ?? "",
  };
}

/**
 * Returns the number of messages whose names are mapped to other topics.
 *
 * @throws QuireError CORRUPT_BATCH, INVALID_FIELD
 */
export async function restoreRetained(
  routing: MqttRouting,
  at: TopicPartition,
  records: Buffer,
  context: CallContext,
): Promise<number> {
  const messages = await runSliced(routing.scheduler.of(context), decodeMessages(records));
  await routing.mqtt.mappings.catchUp();
  return await putOwn(routing, at, messages, context);
}

function* decodeMessages(records: Buffer): Sliced<StoredMessage[]> {
  const messages: StoredMessage[] = [];
  let decodedBytes = 0;
  for (const cursor = new RecordsCursor(records); cursor.nextWithin(limits.largeBatchBytes);) {
    decodedBytes += bytesBesideValue(cursor);
    if (decodedBytes > limits.requestBytes)
      refuse(`the keys and headers exceed the limit of ${limits.requestBytes} bytes`);
    const message = messageOfRecord(
      { key: cursor.key, value: cursor.value, headers: cursor.headers(), timestampMs: cursor.timestampDeltaMs },
      -1,
    );
    if (message === undefined) refuse(`record ${messages.length} has no MQTT topic as its key`);
    if (messages.push(message) > RESTORED_MESSAGES_MAX) refuse(`there are more than ${RESTORED_MESSAGES_MAX} records`);
    yield;
  }
  return messages;
}

interface Replay extends Range {
  readonly onlyOffsets: boolean;
}

/**
 * Applies the retained messages and deletions among the first records of a range, and returns the offset after these
 * records.
 */
export async function replayRetained(
  routing: MqttRouting,
  at: TopicPartition,
  { from, to, onlyOffsets }: Replay,
  context: CallContext,
): Promise<number> {
  const { ranges, cache } = routing.mqtt;
  const source = await sourceAt(routing, at);
  if (source === undefined) return to;
  const { logStartOffset, readableOffset } = await ranges.of(source.id);
  const offset = toOffset(Math.max(from, logStartOffset));
  if (offset >= Math.min(to, readableOffset)) return to;
  const read = await fetch(
    routing,
    { ...at, offset, bytesMax: READ_BYTES, bytesMin: 0, waitMsMax: 0, kafkaCompressions: 0, uncommitted: false },
    ownCall(() => context.remainingMs(), context.signal),
  );
  const found: StoredMessage[] = [];
  let [bytes, next]: [number, number] = [0, read.nextOffset];
  for (const batch of read.batches) {
    // Compressed batches can be much larger than the read.
    if (bytes > limits.largeBatchBytes) {
      next = batch.baseOffset;
      break;
    }
    const decoded = await cache.decode(source.id, batch);
    for (const message of decoded.messages)
      if (message?.retain && message.offset >= offset && message.offset < to) found.push(message);
    bytes += decoded.bytes;
  }
  await (onlyOffsets ? routing.mqtt.retained.locate(source, found) : putOwn(routing, at, found, context));
  return Math.min(to, next);
}

/** A writer of one topic must not set the names of another. Returns the number of such names. */
async function putOwn(
  { mqtt, scheduler }: MqttRouting,
  { topic }: TopicPartition,
  messages: readonly StoredMessage[],
  context: CallContext,
): Promise<number> {
  const isOwn = ({ name }: StoredMessage): boolean => mqtt.mappings.homeOf(name, Buffer.from(name))?.topic === topic;
  const own = await filterInTurns(scheduler.of(context), messages, isOwn);
  if (own.length > 0) await mqtt.retained.put(own, RESTORED_MS);
  return messages.length - own.length;
}

async function sourceAt({ mqtt: { mappings } }: MqttRouting, at: TopicPartition): Promise<Source | undefined> {
  await mappings.catchUp();
  return mappings.sources().find(({ topic, partition }) => topic === at.topic && partition === at.partition);
}

function refuse(problem: string): never {
  const description = `${problem}; send the records as ExportMqttRetained has returned them`;
  throw new QuireError("INVALID_FIELD", description, { fields: [{ field: "records", description }] });
}
