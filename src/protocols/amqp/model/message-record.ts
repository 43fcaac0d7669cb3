/**
 * Converts between an AMQP message and a record. This is a stored format, and docs/reference/amqp.md describes it for
 * readers of other protocols.
 *
 * Every header of a message becomes a header of the record, as text or JSON. A header that is not a string is also in
 * `amqp-types`, an AMQP table, from which it is restored exactly. JSON with a list of types is not enough: it rounds
 * large integers, reorders keys, and cannot hold bytes.
 */
import { QuireError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { amqpLimits } from "./amqp-limits.ts";
import type { Field, FieldTable, FieldValue } from "./field-table.ts";
import type { AmqpMessage, MessageProperties } from "./message.ts";
import { bytesOf, hasEscapedBytes, recurringTextOf } from "./short-text.ts";
import { encodeTable, readTable } from "./table-codec.ts";
import { jsonOfField } from "./table-json.ts";

export interface RecordHeader {
  readonly key: string;
  readonly value: Buffer;
}

export interface MessageRecord {
  readonly key?: Buffer | undefined;
  readonly value?: Buffer | undefined;
  readonly headers: readonly RecordHeader[];
}

const PREFIX = "amqp-";
const EXCHANGE = "amqp-exchange";
/** Every message has this header, so a record without it comes from another protocol. */
const ROUTING_KEY = "amqp-routing-key";
const TYPES = "amqp-types";
const DEAD_LETTER = "amqp-dead-letter";
const CROSSED = "amqp-crossed";
const COPIES = "amqp-copies";
const TRUE = Buffer.from("true");
/** The header in which AMQP consumers get the key of a record of another protocol. */
const KEY = "quire-key";
const PERSISTENT = 2;
const EMPTY_TABLE: RecordHeader = { key: TYPES, value: Buffer.alloc(0) };

type Property = Exclude<keyof MessageProperties, "headers">;

const PROPERTIES: ReadonlyMap<string, Property> = new Map([
  ["amqp-content-type", "contentType"],
  ["amqp-content-encoding", "contentEncoding"],
  ["amqp-delivery-mode", "deliveryMode"],
  ["amqp-priority", "priority"],
  ["amqp-correlation-id", "correlationId"],
  ["amqp-reply-to", "replyTo"],
  ["amqp-expiration", "expiration"],
  ["amqp-message-id", "messageId"],
  ["amqp-timestamp", "timestamp"],
  ["amqp-type", "type"],
  ["amqp-user-id", "userId"],
  ["amqp-app-id", "appId"],
  ["amqp-cluster-id", "clusterId"],
]);

/** Returns a function that makes headers with this key. Most messages repeat the last value, and share its header. */
function headersWith(key: string): (value: string | number | bigint) => RecordHeader {
  let lastValue: unknown;
  let last: RecordHeader | undefined;
  return (value) => {
    if (last === undefined || value !== lastValue) last = { key, value: bytesOf(String(value)) };
    lastValue = value;
    return last;
  };
}

const routingKeyHeader = headersWith(ROUTING_KEY);
const exchangeHeader = headersWith(EXCHANGE);
const PROPERTY_HEADERS = Array.from(PROPERTIES, ([key, property]) => ({ property, header: headersWith(key) }));

export function recordOfMessage(message: AmqpMessage): { readonly value: Buffer; readonly headers: RecordHeader[] } {
  const { exchange, routingKey, properties, body, isDeadLetter, hasCrossed, copies } = message;
  const headers: RecordHeader[] = [routingKeyHeader(routingKey)];
  if (exchange !== "") headers.push(exchangeHeader(exchange));
  if (isDeadLetter === true) headers.push({ key: DEAD_LETTER, value: TRUE });
  if (hasCrossed === true) headers.push({ key: CROSSED, value: TRUE });
  if (copies !== undefined) headers.push({ key: COPIES, value: encodeTable(copies) });
  for (const { property, header } of PROPERTY_HEADERS) {
    const value = properties[property];
    if (value !== undefined) headers.push(header(value));
  }
  if (properties.headers !== undefined) addTable(headers, properties.headers);
  return { value: body, headers };
}

function addTable(headers: RecordHeader[], table: FieldTable): void {
  // amqplib gives every message a table.
  if (table.length === 0) return void headers.push(EMPTY_TABLE);
  const names = new Set<string>();
  for (const [name, field] of table) {
    if (
      headers.length + 1 >= limits.headersPerRecord ||
      name.startsWith(PREFIX) ||
      names.has(name) ||
      hasEscapedBytes(name)
    )
      continue;
    names.add(name);
    headers.push({ key: name, value: readable(field) });
  }
  // If a header is left out, only the whole table keeps the order.
  const typed = names.size < table.length ? table : table.filter(([, { type }]) => type !== "S");
  if (typed.length > 0) headers.push({ key: TYPES, value: encodeTable(typed) });
}

const readable = (field: FieldValue): Buffer =>
  field.type === "S" || field.type === "x" ? field.value : Buffer.from(JSON.stringify(jsonOfField(field)));

/** Accepts any record. A header that names a property and has no valid value stays an ordinary header. */
export function messageOfRecord({ key, value, headers }: MessageRecord, queue: string): AmqpMessage {
  const properties: MessageProperties = {};
  const plain: Field[] = [];
  let exchange = "";
  let routingKey: string | undefined;
  let typed: FieldTable | undefined;
  let copies: FieldTable | undefined;
  let isDeadLetter = false;
  let hasCrossed = false;
  let isShortened = false;
  for (const header of headers) {
    const isShort = header.value.length <= amqpLimits.nameBytes;
    const table = header.key === TYPES || header.key === COPIES ? tableOrUndefined(header.value) : undefined;
    if (table !== undefined && header.key === COPIES) copies = table;
    else if (table !== undefined) typed = table;
    else if (isShort && header.key === ROUTING_KEY) routingKey = recurringTextOf(header.value);
    else if (isShort && header.key === EXCHANGE) exchange = recurringTextOf(header.value);
    else if (header.key === DEAD_LETTER) isDeadLetter = true;
    else if (header.key === CROSSED) hasCrossed = true;
    else if (!(isShort && setProperty(properties, header))) {
      const name = shortName(header.key);
      isShortened ||= name.length < header.key.length;
      plain.push([name, { type: "S", value: header.value }]);
    }
  }
  if (routingKey === undefined) {
    properties.deliveryMode ??= PERSISTENT;
    if (key !== undefined) plain.push([KEY, { type: "S", value: key }]);
  } else isShortened ||= key !== undefined && !key.equals(bytesOf(routingKey));
  if (typed !== undefined || plain.length > 0) properties.headers = merged(plain, typed ?? []);
  const message = { exchange, routingKey: routingKey ?? queue, properties, body: value ?? Buffer.alloc(0) };
  if (!(isDeadLetter || hasCrossed || copies || isShortened)) return message;
  return {
    ...message,
    ...(isDeadLetter && { isDeadLetter }),
    ...(hasCrossed && { hasCrossed }),
    ...(copies && { copies }),
    ...(isShortened && { isShortened }),
  };
}

function setProperty(properties: MessageProperties, { key, value }: RecordHeader): boolean {
  const property = PROPERTIES.get(key);
  if (property === undefined) return false;
  const text = recurringTextOf(value);
  if (property === "timestamp") {
    if (!/^\d{1,20}$/.test(text) || BigInt(text) >= 2n ** 64n) return false;
    properties.timestamp = BigInt(text);
  } else if (property === "deliveryMode" || property === "priority") {
    if (!/^\d{1,3}$/.test(text) || Number(text) > 255) return false;
    properties[property] = Number(text);
  } else properties[property] = text;
  return true;
}

function merged(plain: FieldTable, typed: FieldTable): FieldTable {
  if (typed.length === 0) return plain;
  const byName = new Map(typed);
  if (plain.every(([name]) => byName.has(name))) return typed;
  const present = new Set(plain.map(([name]) => name));
  return [
    ...plain.map(([name, value]): Field => [name, byName.get(name) ?? value]),
    ...typed.filter(([name]) => !present.has(name)),
  ];
}

function tableOrUndefined(bytes: Buffer): FieldTable | undefined {
  try {
    return bytes.length > amqpLimits.typesHeaderBytes ? undefined : readTable(bytes);
  } catch (thrown) {
    if (thrown instanceof QuireError) return undefined;
    throw thrown;
  }
}

/** Cuts a name after the last whole character that fits. */
function shortName(name: string): string {
  if (name.length * 3 <= amqpLimits.nameBytes) return name;
  const bytes = Buffer.allocUnsafe(amqpLimits.nameBytes);
  return bytes.toString("utf8", 0, bytes.write(name));
}
