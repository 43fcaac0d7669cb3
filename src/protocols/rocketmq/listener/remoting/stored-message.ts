/** Writes a record of any protocol in the format in which RocketMQ stores messages, and consumers read them. */

import { crc32 } from "../../../../base/algorithms/crc32.ts";
import { MIB } from "../../../../base/limits.ts";
import { zeroedBuffer } from "../../../../base/own-buffer.ts";
import { RocketmqHeader } from "../headers.ts";
import { keysOf, numberOf, type ReadRecord, readHeaders, TIME_MS_MAX, textOf } from "../record-headers.ts";
import { hostBytesOf } from "./host-bytes.ts";
import { BROKER_NAME } from "./names.ts";
import { type Place, positionOf } from "./position.ts";
import { BROKER_PROPERTIES, Property, propertiesText } from "./properties.ts";
import type { SentMessage } from "./sent-message.ts";

export interface StoredAt extends Place {
  /** Quire's name. */
  readonly topic: string;
  /** The name that the client has used. */
  readonly clientTopic: string;
  readonly storeHost: Buffer;
  /** Default: that of the place. */
  readonly position?: bigint | undefined;
  /** That of the client. */
  readonly language?: string | undefined;
  readonly sysFlag?: number | undefined;
  /** They replace the record's properties of the same names. */
  readonly properties?: Readonly<Record<string, string>> | undefined;
}

/** The Java client closes its connection at a frame above 16 MiB, and would then pull the same message for ever. */
const BODY_BYTES_MAX = 16 * MIB - MIB / 16;
const MAGIC = 0xdaa3_20a7;
/** With two bytes for the length of the topic. Only the Java clients from 5.1 know it. */
const MAGIC_OF_LONG_TOPIC = 0xdaa3_20ab;
const SHORT_TOPIC_BYTES_MAX = 127;
const BODY_AT = 88;
/** The `sysFlag` of a message that was sent in a transaction. */
const COMMITTED = 8;
const INT32_MAX = 0x7fff_ffff;
const EMPTY = Buffer.alloc(0);
const NO_HOST = zeroedBuffer(8);

/** Returns the message from which `recordOf` makes this record again. It has an id, also if the record has none. */
export function sentMessageOf(
  record: ReadRecord,
  { topic, partition, offset }: Pick<StoredAt, "topic" | "partition" | "offset">,
): SentMessage {
  const { own, userProperties, messageId, storeMs } = readHeaders(record, () => [topic, partition, offset]);
  const properties = new Map<string, string>();
  const add = (name: string, value: string | undefined): void => {
    if (value && !properties.has(name)) properties.set(name, value);
  };
  const keys = own.get(RocketmqHeader.keys);
  const flag = Number(own.get(RocketmqHeader.flag));
  // The most important ones come first, because the last ones may not fit.
  add(Property.id, messageId);
  add(Property.tag, own.get(RocketmqHeader.tag));
  add(Property.retryTopic, userProperties[Property.retryTopic]);
  add(Property.keys, keys?.startsWith("[") ? keysOf(keys).join(" ") : keys);
  add(Property.messageGroup, record.key && textOf(record.key));
  add(Property.traceContext, own.get(RocketmqHeader.traceContext));
  add(Property.deliveryMs, own.get(RocketmqHeader.deliveryMs));
  add(Property.delayLevel, own.get(RocketmqHeader.delayLevel));
  add(Property.isPrepared, own.get(RocketmqHeader.isTransactional));
  for (const name in userProperties) add(name, userProperties[name]);
  return {
    properties,
    body: record.value ?? EMPTY,
    flag: (flag | 0) === flag ? flag : 0,
    reconsumeTimes: numberOf(own.get(RocketmqHeader.reconsumeTimes), INT32_MAX) ?? 0,
    bornMs: numberOf(own.get(RocketmqHeader.bornMs), TIME_MS_MAX) ?? storeMs,
    bornHost: own.get(RocketmqHeader.bornHost) ?? "",
  };
}

/**
 * Accepts any record. Properties that do not fit are left out, and so is a body that no client could receive. A client
 * that cannot decode a message would drop the rest of its response, or pull it for ever.
 */
export function storedMessage(record: ReadRecord, at: StoredAt): Buffer {
  const message = sentMessageOf(record, at);
  const bornHost = hostBytesOf(message.bornHost);
  const body = message.body.length > BODY_BYTES_MAX ? EMPTY : message.body;
  let first = at.properties;
  if (body !== message.body) first = { ...first, [Property.omittedBytes]: String(message.body.length) };
  if (bornHost === undefined && message.bornHost !== "") message.properties.set(Property.bornHost, message.bornHost);
  setBrokerProperties(message.properties);
  const properties = propertiesText(message.properties, first);
  const propertiesBytes = Buffer.byteLength(properties);
  const topic = topicFor(at, message);
  const topicBytes = Buffer.byteLength(topic);
  // The Go client knows only one byte of length, and reads it without a sign.
  const isLong = topicBytes > (at.language === "GO" ? 0xff : SHORT_TOPIC_BYTES_MAX);
  const bytes = Buffer.allocUnsafe(BODY_AT + body.length + (isLong ? 2 : 1) + topicBytes + 2 + propertiesBytes);
  bytes.writeInt32BE(bytes.length, 0);
  bytes.writeUInt32BE(isLong ? MAGIC_OF_LONG_TOPIC : MAGIC, 4);
  bytes.writeInt32BE(crc32(body) & INT32_MAX, 8);
  bytes.writeInt32BE(at.partition, 12);
  bytes.writeInt32BE(message.flag, 16);
  writeLong(bytes, at.offset, 20);
  bytes.writeBigInt64BE(at.position ?? positionOf(at), 28);
  bytes.writeInt32BE(at.sysFlag ?? (message.properties.get(Property.isPrepared) === "true" ? COMMITTED : 0), 36);
  writeLong(bytes, message.bornMs, 40);
  bytes.set(bornHost ?? NO_HOST, 48);
  writeLong(bytes, Math.min(Math.max(record.timestampMs, 0), TIME_MS_MAX), 56);
  bytes.set(at.storeHost, 64);
  bytes.writeInt32BE(message.reconsumeTimes, 72);
  // The position of the half message.
  writeLong(bytes, 0, 76);
  bytes.writeInt32BE(body.length, 84);
  bytes.set(body, BODY_AT);
  let end = bytes.writeUIntBE(topicBytes, BODY_AT + body.length, isLong ? 2 : 1);
  end += bytes.write(topic, end);
  bytes.write(properties, bytes.writeInt16BE(propertiesBytes, end));
  return bytes;
}

function setBrokerProperties(properties: Map<string, string>): void {
  for (const [name, value] of BROKER_PROPERTIES) if (!properties.has(name)) properties.set(name, value);
  // Clients name the reply topic after it, and a forwarded request may have that of another cluster.
  if (properties.has(Property.replyTo)) properties.set(Property.cluster, BROKER_NAME);
}

/**
 * Clients allow long names only for retry topics. A consumer replaces that name with the original topic anyway, so
 * older clients can read such a message too.
 */
function topicFor({ clientTopic, isRetry }: StoredAt, { properties }: SentMessage): string {
  if (clientTopic.length <= SHORT_TOPIC_BYTES_MAX || !isRetry) return clientTopic;
  const original = properties.get(Property.retryTopic);
  return original !== undefined && Buffer.byteLength(original) <= SHORT_TOPIC_BYTES_MAX ? original : clientTopic;
}

/** Writes a safe integer that is not negative. */
function writeLong(bytes: Buffer, value: number, at: number): void {
  bytes.writeUInt32BE(Math.floor(value / 2 ** 32), at);
  bytes.writeUInt32BE(value >>> 0, at + 4);
}
