/** Converts between RocketMQ messages and records. docs/reference/rocketmq.md lists the headers. */
import { unzipSync } from "node:zlib";
import { queueLimits } from "../../../base/limits.ts";
import { type JobOptions, NO_JOB_OPTIONS } from "../../../base/queues/job-options.ts";
import type { PlainRecord } from "../../../server/routing/plain-record.ts";
import { checkMessage } from "./check-message.ts";
import { RocketmqHeader } from "./headers.ts";
import {
  DigestType,
  Encoding,
  type Init,
  type Message,
  MessageType,
  msOf,
  protoTimeOf,
  type Resource,
  type SystemProperties,
} from "./messages.ts";
import { clientNameOf, topicOf } from "./names.ts";
import { recallableJob } from "./recall.ts";
import {
  addHeader,
  addUserProperties,
  type Header,
  keysOf,
  keysText,
  md5Of,
  numberOf,
  type ReadRecord,
  readHeaders,
  TIME_MS_MAX,
  textOf,
} from "./record-headers.ts";
import { Code, Refusal } from "./status.ts";

interface Place {
  readonly topic: Resource;
  readonly partition: number;
  readonly offset: number;
}

const INT32_MAX = 0x7fff_ffff;
const EMPTY = Buffer.alloc(0);

/**
 * The record gets the broker's time, so that a wrong clock of a client cannot affect searches by time.
 *
 * @throws Refusal
 */
export function recordOf(
  message: Message,
  { nowMs, bodyBytesMax }: { readonly nowMs: number; readonly bodyBytesMax: number },
): PlainRecord {
  const system = checkMessage(message, nowMs);
  const { keys, bornTimestamp, deliveryTimestamp, messageGroup } = system;
  const headers: Header[] = [];
  addHeader(headers, RocketmqHeader.id, system.messageId);
  addHeader(headers, RocketmqHeader.tag, system.tag);
  addHeader(headers, RocketmqHeader.keys, keysText(keys));
  addHeader(headers, RocketmqHeader.bornMs, bornTimestamp && msOf(bornTimestamp));
  addHeader(headers, RocketmqHeader.bornHost, system.bornHost);
  addHeader(headers, RocketmqHeader.traceContext, system.traceContext);
  addHeader(headers, RocketmqHeader.deliveryMs, deliveryTimestamp && msOf(deliveryTimestamp));
  addHeader(headers, RocketmqHeader.priority, system.priority);
  addUserProperties(headers, Object.entries(message.userProperties));
  const value = plainBody(message.body, system.bodyEncoding, bodyBytesMax);
  const record = { value, headers, job: jobOf(system, value, nowMs) };
  return messageGroup ? { key: Buffer.from(messageGroup), ...record } : record;
}

function jobOf(
  { messageId, deliveryTimestamp, priority = 0 }: SystemProperties,
  body: Buffer,
  nowMs: number,
): JobOptions | null {
  const deliverAtMs = deliveryTimestamp == null ? 0 : msOf(deliveryTimestamp);
  if (priority === 0 && deliverAtMs === 0) return null;
  return {
    ...NO_JOB_OPTIONS,
    priority: Math.min(priority, queueLimits.priority),
    ...(deliverAtMs > 0 && recallableJob(messageId, deliverAtMs, body, nowMs)),
  };
}

function plainBody(body: Buffer, encoding: number, bytesMax: number): Buffer {
  if (body.length === 0) throw new Refusal(Code.MESSAGE_BODY_EMPTY, "the body is empty; send at least one byte");
  if (body.length > bytesMax) throw tooLarge(`${body.length} bytes`, bytesMax);
  if (encoding === Encoding.IDENTITY || encoding === Encoding.ENCODING_UNSPECIFIED) return body;
  if (encoding !== Encoding.GZIP)
    throw new Refusal(Code.BAD_REQUEST, `the body has the unknown encoding ${encoding}; use IDENTITY or GZIP`);
  try {
    // Also reads the format of zlib, which the Java client accepts under this name.
    return unzipSync(body, { maxOutputLength: bytesMax });
  } catch (thrown) {
    const { code, message } = thrown as NodeJS.ErrnoException;
    if (code === "ERR_BUFFER_TOO_LARGE") throw tooLarge("too large after decompression", bytesMax);
    throw new Refusal(
      Code.MESSAGE_CORRUPTED,
      `the body cannot be decompressed (${message}); send gzip data, or use the encoding IDENTITY`,
    );
  }
}

const tooLarge = (size: string, bytesMax: number): Refusal =>
  new Refusal(
    Code.MESSAGE_BODY_TOO_LARGE,
    `the body is ${size}; the limit is ${bytesMax} bytes: raise produce.recordBytesMax, or the topic's own limit`,
  );

/**
 * Accepts any record. The result always has a digest and an encoding, because the Node and Python clients throw without
 * them.
 *
 * @param onShortened called if a header is left out, because it is null, has no valid value, or has the name of a later
 *   one
 */
export function messageOf(record: ReadRecord, { topic, partition, offset }: Place, onShortened?: () => void) {
  const { key, value: body = EMPTY } = record;
  const { own, userProperties, messageId, originTopic, storeMs, isShortened } = readHeaders(record, () => [
    topicOf(topic),
    partition,
    offset,
  ]);
  const deliveryMs = numberOf(own.get(RocketmqHeader.deliveryMs), TIME_MS_MAX);
  const priority = numberOf(own.get(RocketmqHeader.priority), INT32_MAX);
  const bornMs = numberOf(own.get(RocketmqHeader.bornMs), TIME_MS_MAX);
  const isInvalid = (name: string, parsed: unknown): boolean => parsed === undefined && own.has(name);
  if (
    isShortened ||
    isInvalid(RocketmqHeader.bornMs, bornMs) ||
    isInvalid(RocketmqHeader.deliveryMs, deliveryMs) ||
    isInvalid(RocketmqHeader.priority, priority)
  )
    onShortened?.();
  const messageGroup = key?.length ? textOf(key) : undefined;
  const systemProperties: Init<SystemProperties> = {
    messageId,
    messageType: typeOf(own, { messageGroup, deliveryMs, priority }),
    tag: own.get(RocketmqHeader.tag),
    keys: keysOf(own.get(RocketmqHeader.keys)),
    messageGroup,
    // The clients disagree about the text of a CRC32.
    bodyDigest: { type: DigestType.MD5, checksum: md5Of(body) },
    bodyEncoding: Encoding.IDENTITY,
    bornTimestamp: protoTimeOf(bornMs ?? storeMs),
    bornHost: own.get(RocketmqHeader.bornHost),
    storeTimestamp: protoTimeOf(storeMs),
    deliveryTimestamp: deliveryMs === undefined ? undefined : protoTimeOf(deliveryMs),
    priority,
    traceContext: own.get(RocketmqHeader.traceContext),
    queueId: partition,
    queueOffset: offset,
    deadLetterQueue: originTopic ? { topic: clientNameOf(originTopic, topic), messageId } : undefined,
  };
  return { topic, userProperties, systemProperties, body } satisfies Init<Message>;
}

/** A message that fits several types has the one that RocketMQ would give it. */
function typeOf(
  own: ReadonlyMap<string, string>,
  parsed: { messageGroup: string | undefined; deliveryMs: number | undefined; priority: number | undefined },
): MessageType {
  if (own.get(RocketmqHeader.isTransactional) === "true") return MessageType.TRANSACTION;
  if (parsed.deliveryMs || own.has(RocketmqHeader.delayLevel)) return MessageType.DELAY;
  if (parsed.messageGroup) return MessageType.FIFO;
  return parsed.priority === undefined ? MessageType.NORMAL : MessageType.PRIORITY;
}
