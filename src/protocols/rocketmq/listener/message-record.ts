/** Converts between RocketMQ messages and records. docs/rocketmq.md lists the headers. */
import { isUtf8 } from "node:buffer";
import { hash } from "node:crypto";
import { unzipSync } from "node:zlib";
import { isJsonObject } from "../../../base/is-json-object.js";
import { limits, queueLimits } from "../../../base/limits.js";
import { DEAD_LETTER_HEADER } from "../../../base/queues/dead-letter-headers.js";
import { type JobOptions, NO_JOB_OPTIONS } from "../../../base/queues/job-options.js";
import type { PlainRecord } from "../../../server/routing/plain-record.js";
import { checkMessage } from "./check-message.js";
import { RocketmqHeader } from "./headers.js";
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
} from "./messages.js";
import { clientNameOf, topicOf } from "./names.js";
import { recallableJob } from "./recall.js";
import { Code, Refusal } from "./status.js";

type Header = PlainRecord["headers"][number];

/** A record of any protocol. */
interface ReadRecord {
  readonly key?: Buffer | undefined;
  readonly value?: Buffer | undefined;
  readonly headers: readonly (Header & { readonly isNull?: boolean | undefined })[];
  readonly timestampMs: number;
}

interface Place {
  readonly topic: Resource;
  readonly partition: number;
  readonly offset: number;
}

/** Leaves room for the system properties and for the headers of a dead letter, which would displace others. */
const PROPERTY_HEADERS_MAX = limits.headersPerRecord - 20;
/**
 * Brokers and clients act on headers with these prefixes, so a user property must not set them. Not all protocols can
 * carry an empty name.
 */
const RESERVED = /^(rocketmq|mqtt|amqp|quire)-|^$/;
const OWN_HEADERS: ReadonlySet<string> = new Set(Object.values(RocketmqHeader));
/** The end of the year 9999. A later time makes the Java client fail the whole receive. */
const TIME_MS_MAX = 253_402_300_799_999;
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
  const add = (key: string, value: string | number | null | undefined): void => {
    if (value != null && value !== "") headers.push({ key, value: Buffer.from(String(value)) });
  };
  add(RocketmqHeader.id, system.messageId);
  add(RocketmqHeader.tag, system.tag);
  add(RocketmqHeader.keys, keys.some((key) => /^$|^\[| /.test(key)) ? JSON.stringify(keys) : keys.join(" "));
  add(RocketmqHeader.bornMs, bornTimestamp && msOf(bornTimestamp));
  add(RocketmqHeader.bornHost, system.bornHost);
  add(RocketmqHeader.traceContext, system.traceContext);
  add(RocketmqHeader.deliveryMs, deliveryTimestamp && msOf(deliveryTimestamp));
  add(RocketmqHeader.priority, system.priority);
  const headersMax = headers.length + PROPERTY_HEADERS_MAX;
  const more: [string, string][] = [];
  for (const [key, text] of Object.entries(message.userProperties)) {
    if (headers.length === headersMax || RESERVED.test(key)) more.push([key, text]);
    else headers.push({ key, value: Buffer.from(text) });
  }
  if (more.length > 0) add(RocketmqHeader.moreProperties, JSON.stringify(Object.fromEntries(more)));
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
export function messageOf(
  { key, value: body = EMPTY, headers, timestampMs }: ReadRecord,
  { topic, partition, offset }: Place,
  onShortened?: () => void,
) {
  const own = new Map<string, string>();
  const userProperties: Record<string, string> = Object.create(null);
  for (const { key: name, value, isNull } of headers) {
    if (isNull === true) continue;
    if (OWN_HEADERS.has(name)) own.set(name, textOf(value));
    else userProperties[wellFormed(name)] = textOf(value);
  }
  let isShortened = own.size + Object.keys(userProperties).length < headers.length;
  // Read before the remaining properties are added, with which a producer could pose as a dead letter.
  const originTopic = userProperties[`${DEAD_LETTER_HEADER}topic`];
  const origin =
    originTopic &&
    ["topic", "partition", "offset", "timestamp-ms"].map((name) => userProperties[DEAD_LETTER_HEADER + name]);
  const messageId =
    own.get(RocketmqHeader.id) || md5Of((origin || [topicOf(topic), partition, offset, timestampMs]).join());
  const more = jsonOf(own.get(RocketmqHeader.moreProperties));
  for (const [name, text] of Object.entries(isJsonObject(more) ? more : {})) {
    if (typeof text === "string" && userProperties[wellFormed(name)] === undefined)
      userProperties[wellFormed(name)] = wellFormed(text);
    else isShortened = true;
  }
  const storeMs = Math.min(Math.max(timestampMs, 0), TIME_MS_MAX);
  const deliveryMs = numberOf(own.get(RocketmqHeader.deliveryMs), TIME_MS_MAX);
  const priority = numberOf(own.get(RocketmqHeader.priority), INT32_MAX);
  const bornMs = numberOf(own.get(RocketmqHeader.bornMs), TIME_MS_MAX);
  const isInvalid = (name: string, parsed: unknown): boolean => !parsed && parsed !== 0 && own.has(name);
  isShortened ||=
    isInvalid(RocketmqHeader.moreProperties, isJsonObject(more)) || isInvalid(RocketmqHeader.bornMs, bornMs);
  if (isShortened || isInvalid(RocketmqHeader.deliveryMs, deliveryMs) || isInvalid(RocketmqHeader.priority, priority))
    onShortened?.();
  const messageGroup = key?.length ? textOf(key) : undefined;
  const systemProperties: Init<SystemProperties> = {
    messageId,
    messageType: messageGroup
      ? MessageType.FIFO
      : deliveryMs
        ? MessageType.DELAY
        : priority === undefined
          ? MessageType.NORMAL
          : MessageType.PRIORITY,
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

const md5Of = (data: string | Buffer): string => hash("md5", data).toUpperCase();

/** Clients cannot decode a response with invalid UTF-8 in a string. */
const textOf = (bytes: Buffer): string => (isUtf8(bytes) ? bytes.toString() : `base64:${bytes.toString("base64")}`);
const wellFormed = (text: string): string => text.replace(/\p{Surrogate}/gu, "\ufffd");

const numberOf = (text: string | undefined, max: number): number | undefined =>
  text && /^\d+$/.test(text) && Number(text) <= max ? Number(text) : undefined;

function keysOf(text: string | undefined): string[] {
  if (!text) return [];
  const list = text.startsWith("[") ? jsonOf(text) : undefined;
  return Array.isArray(list) && list.every((key) => typeof key === "string") ? list.map(wellFormed) : text.split(" ");
}

function jsonOf(text: string | undefined): unknown {
  try {
    return text && JSON.parse(text);
  } catch {
    return undefined;
  }
}
