/** Converts between MQTT messages and records. docs/reference/mqtt.md lists the headers. */
import { isUtf8 } from "node:buffer";
import { limits } from "../../../base/limits.ts";
import { hasAmqpContent } from "./amqp-headers.ts";
import {
  type Message,
  type MessageProperties,
  NO_PROPERTIES,
  type Qos,
  type StoredMessage,
  type UserProperty,
} from "./message.ts";
import { nameProblem, sizeProblem } from "./names.ts";

interface Header {
  readonly key: string;
  readonly value: Buffer;
}

export interface MessageRecord {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly headers: readonly Header[];
  readonly timestampMs: number;
}

/** A record of any protocol. */
export interface ReadRecord extends Pick<MessageRecord, "headers" | "timestampMs"> {
  readonly key: Buffer | undefined;
  readonly value: Buffer | undefined;
}

export const MqttHeader = {
  qos: "mqtt-qos",
  retain: "mqtt-retain",
  clientId: "mqtt-client-id",
  format: "mqtt-payload-format",
  expiry: "mqtt-expiry-seconds",
  expiresAt: "mqtt-expires-at-ms",
  contentType: "mqtt-content-type",
  responseName: "mqtt-response-topic",
  correlationData: "mqtt-correlation-data",
  /** The remaining user properties, as a JSON list of pairs. */
  moreProperties: "mqtt-user-properties",
} as const;

const STRING_BYTES_MAX = 0xffff;
const SECONDS_MAX = 0xffff_ffff;
const NEVER = Number.POSITIVE_INFINITY;
const AMQP_EXPIRATION = "amqp-expiration";
const EMPTY = Buffer.alloc(0);
/** Headers that brokers and clients act on. A device must not set them through a user property. */
const RESERVED = /^(mqtt|amqp|quire)-/;
/** The properties of an AMQP message that MQTT has too. Devices do not get the others, such as the exchange. */
const AMQP_PROPERTIES: ReadonlyMap<string, string> = new Map([
  ["amqp-content-type", MqttHeader.contentType],
  ["amqp-correlation-id", MqttHeader.correlationData],
]);

const header = (key: string, text: string): Header => ({ key, value: Buffer.from(text) });
const QOS_HEADERS = [header(MqttHeader.qos, "0"), header(MqttHeader.qos, "1"), header(MqttHeader.qos, "2")] as const;
const RETAIN_HEADER = header(MqttHeader.retain, "true");
/** The messages of one client arrive in runs. */
let latest = { clientId: "", header: header(MqttHeader.clientId, "") };

/** Whether a user property with this name can become a header. */
export const mayBeHeader = (name: string): boolean => name !== "" && !RESERVED.test(name);

/** The record shares the payload's memory. */
export function recordOfMessage(
  { name, payload, qos, retain, properties }: Message,
  clientId: string,
  timestampMs: number,
): MessageRecord {
  if (latest.clientId !== clientId) latest = { clientId, header: header(MqttHeader.clientId, clientId) };
  const headers = [QOS_HEADERS[qos], latest.header];
  if (retain) headers.push(RETAIN_HEADER);
  if (properties !== NO_PROPERTIES) addProperties(headers, properties);
  return { key: Buffer.from(name), value: payload, headers, timestampMs };
}

function addProperties(
  headers: Header[],
  { isUtf8, expirySeconds, contentType, responseName, correlationData, user = [] }: MessageProperties,
): void {
  if (isUtf8 !== undefined) headers.push(header(MqttHeader.format, isUtf8 ? "1" : "0"));
  if (expirySeconds !== undefined) headers.push(header(MqttHeader.expiry, String(expirySeconds)));
  if (contentType !== undefined) headers.push(header(MqttHeader.contentType, contentType));
  if (responseName !== undefined) headers.push(header(MqttHeader.responseName, responseName));
  if (correlationData !== undefined) headers.push({ key: MqttHeader.correlationData, value: correlationData });
  for (const [at, [name, value]] of user.entries()) {
    if (headers.length === limits.headersPerRecord - 1 || !mayBeHeader(name)) {
      headers.push(header(MqttHeader.moreProperties, JSON.stringify(user.slice(at))));
      return;
    }
    headers.push(header(name, value));
  }
}

/** Returns an upper bound of the record's size in a batch. */
export function bytesOfRecord({ key, value, headers }: MessageRecord): number {
  let bytes = 32 + key.length + value.length;
  for (const each of headers) bytes += 12 + Buffer.byteLength(each.key) + each.value.length;
  return bytes;
}

export function nameOfKey(key: Buffer | undefined): string | undefined {
  const name = key && textOf(key);
  return name === undefined || (nameProblem(name) ?? sizeProblem(name)) !== undefined ? undefined : name;
}

/**
 * Whether the writer has clearly meant a record for MQTT subscribers. A topic may also hold the records of other
 * applications, and a key alone does not tell them apart, because almost any text is a valid name.
 */
export const isMeantForMqtt = ({ key, headers }: ReadRecord): boolean =>
  key !== undefined && headers.some((each) => each.key.startsWith("mqtt-"));

/** The last of several such headers counts. */
export const expiryHeader = (expiresAtMs: number): Header => header(MqttHeader.expiresAt, String(expiresAtMs));

/**
 * Returns undefined if the key is no name. Leaves out headers that MQTT cannot carry, because a client must disconnect
 * at an invalid string.
 *
 * @param jobExpiresMs the expiry in the record's job options
 */
export function messageOfRecord(
  { key, value: payload = EMPTY, headers, timestampMs }: ReadRecord,
  offset: number,
  jobExpiresMs = NEVER,
): StoredMessage | undefined {
  const name = nameOfKey(key);
  if (name === undefined) return undefined;
  let ttlMs = NEVER;
  let expiresAtMs = NEVER;
  let qos: Qos = 1;
  let retain = false;
  let clientId: string | undefined;
  let isShortened = false;
  let properties: ReadProperties | undefined;
  for (const { key, value } of headers) {
    if (key === MqttHeader.qos) qos = qosOf(value);
    else if (key === MqttHeader.clientId) clientId = value.toString();
    else if (key === MqttHeader.retain) retain = isTrue(value);
    else if (key === MqttHeader.expiresAt) expiresAtMs = millisecondsOf(value);
    else if (key === AMQP_EXPIRATION) ttlMs = millisecondsOf(value);
    else if (!key.startsWith("amqp-") || AMQP_PROPERTIES.has(key)) {
      properties ??= {};
      if (!readProperty(properties, AMQP_PROPERTIES.get(key) ?? key, value)) isShortened = true;
    } else isShortened ||= hasAmqpContent({ key, value }, headers);
  }
  // MQTT and AMQP messages state their TTL in a header too. A TTL of 0 lasts a second, so that present subscribers get
  // the message.
  const statedMs = Math.min(ttlMs, (properties?.expirySeconds ?? NEVER) * 1_000);
  if (statedMs > 0 && jobExpiresMs < timestampMs + statedMs) expiresAtMs = Math.min(expiresAtMs, jobExpiresMs);
  const seconds = Math.ceil(Math.max(0, Math.min(ttlMs, expiresAtMs - timestampMs)) / 1_000);
  if (Number.isFinite(seconds))
    properties = { ...properties, expirySeconds: Math.min(seconds, properties?.expirySeconds ?? SECONDS_MAX) };
  const whole = {
    name,
    payload,
    qos,
    retain,
    properties: properties ?? NO_PROPERTIES,
    clientId: clientId ?? "",
    offset,
    timestampMs,
  };
  // Only the crossing and the restore of a retained message write an empty client id.
  const hasCrossed = clientId === "" && !whole.retain;
  const message =
    isShortened || hasCrossed
      ? { ...whole, ...(isShortened && { isShortened }), ...(hasCrossed && { hasCrossed }) }
      : whole;
  return Number.isFinite(expiresAtMs) ? { ...message, expiresAtMs } : message;
}

const millisecondsOf = (value: Buffer): number =>
  /^\+?\d+$/.test(value.toString()) ? Number(value.toString()) : NEVER;

type ReadProperties = { -readonly [Name in Exclude<keyof MessageProperties, "user">]?: MessageProperties[Name] } & {
  user?: UserProperty[];
};

/** Returns false if the header, or a part of it, is left out. */
function readProperty(into: ReadProperties, key: string, value: Buffer): boolean {
  if (key === MqttHeader.moreProperties) return addPairs(into, value);
  if (key === MqttHeader.format) return setOnce(into, "isUtf8", isTrue(value));
  if (key === MqttHeader.correlationData)
    return setOnce(into, "correlationData", value.length <= STRING_BYTES_MAX ? value : undefined);
  const text = textOf(value);
  if (text === undefined) return false;
  if (key === MqttHeader.expiry)
    return setOnce(into, "expirySeconds", /^\d+$/.test(text) ? Math.min(Number(text), SECONDS_MAX) : undefined);
  if (key === MqttHeader.contentType) return setOnce(into, "contentType", text);
  if (key === MqttHeader.responseName)
    return setOnce(into, "responseName", nameProblem(text) === undefined ? text : undefined);
  if (!isText(key)) return false;
  addUserProperty(into, [key, text]);
  return true;
}

/** Returns false if the value is invalid, or replaces that of an earlier header. */
function setOnce<Name extends keyof ReadProperties>(
  into: ReadProperties,
  name: Name,
  value: ReadProperties[Name],
): boolean {
  const isFirst = into[name] === undefined;
  into[name] = value;
  return isFirst && value !== undefined;
}

function addUserProperty(into: ReadProperties, pair: UserProperty): void {
  into.user ??= [];
  into.user.push(pair);
}

function addPairs(into: ReadProperties, json: Buffer): boolean {
  const list = jsonOf(json);
  if (!Array.isArray(list)) return false;
  const pairs = list.filter((pair) => Array.isArray(pair) && pair.length === 2 && pair.every(isText));
  for (const pair of pairs) addUserProperty(into, pair);
  return pairs.length === list.length;
}

function jsonOf(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString());
  } catch {
    // Any writer of the topic can set the header.
    return undefined;
  }
}

const qosOf = (value: Buffer): Qos => (value.length !== 1 ? 1 : value[0] === 0x30 ? 0 : value[0] === 0x32 ? 2 : 1);

const isTrue = (value: Buffer): boolean => value.length <= 4 && ["true", "1"].includes(value.toString());

export const isText = (text: unknown): boolean =>
  typeof text === "string" && Buffer.byteLength(text) <= STRING_BYTES_MAX && !/\0|\p{Surrogate}/u.test(text);

function textOf(bytes: Buffer): string | undefined {
  if (bytes.length > STRING_BYTES_MAX) return undefined;
  const text = bytes.toString();
  return text.includes("\0") || (text.includes("\ufffd") && !isUtf8(bytes)) ? undefined : text;
}
