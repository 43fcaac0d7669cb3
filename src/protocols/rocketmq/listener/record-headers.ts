/** Writes and reads the headers of a message, for both of RocketMQ's protocols. */
import { isUtf8 } from "node:buffer";
import { hash } from "node:crypto";
import { isJsonObject } from "../../../base/is-json-object.ts";
import { limits } from "../../../base/limits.ts";
import { DEAD_LETTER_HEADER } from "../../../base/queues/dead-letter-headers.ts";
import type { PlainRecord } from "../../../server/routing/plain-record.ts";
import { RocketmqHeader } from "./headers.ts";

export type Header = PlainRecord["headers"][number];

/** A record of any protocol. */
export interface ReadRecord {
  readonly key?: Buffer | undefined;
  readonly value?: Buffer | undefined;
  readonly headers: readonly (Header & { readonly isNull?: boolean | undefined })[];
  readonly timestampMs: number;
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
export const TIME_MS_MAX = 253_402_300_799_999;

/** Adds nothing for a missing or empty value. */
export function addHeader(headers: Header[], key: string, value: string | number | null | undefined): void {
  if (value != null && value !== "") headers.push({ key, value: Buffer.from(String(value)) });
}

export function addUserProperties(headers: Header[], properties: readonly (readonly [string, string])[]): void {
  const headersMax = headers.length + PROPERTY_HEADERS_MAX;
  const more: [string, string][] = [];
  for (const [key, text] of properties) {
    if (headers.length === headersMax || RESERVED.test(key)) more.push([key, text]);
    else headers.push({ key, value: Buffer.from(text) });
  }
  if (more.length > 0) addHeader(headers, RocketmqHeader.moreProperties, JSON.stringify(Object.fromEntries(more)));
}

/**
 * Accepts any record. `isShortened` says that a header is left out, because it is null, has no valid value, or has the
 * name of a later one.
 *
 * @param placeOf returns Quire's topic, the partition and the offset, from which a record without an id gets one
 */
export function readHeaders({ headers, timestampMs }: ReadRecord, placeOf: () => readonly [string, number, number]) {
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
  const messageId = own.get(RocketmqHeader.id) || md5Of((origin || [...placeOf(), timestampMs]).join());
  if (own.has(RocketmqHeader.moreProperties)) {
    const more = jsonOf(own.get(RocketmqHeader.moreProperties));
    isShortened ||= !isJsonObject(more);
    for (const [name, text] of Object.entries(isJsonObject(more) ? more : {})) {
      if (typeof text === "string" && userProperties[wellFormed(name)] === undefined)
        userProperties[wellFormed(name)] = wellFormed(text);
      else isShortened = true;
    }
  }
  const storeMs = Math.min(Math.max(timestampMs, 0), TIME_MS_MAX);
  return { own, userProperties, messageId, originTopic, storeMs, isShortened };
}

export const md5Of = (data: string | Buffer): string => hash("md5", data).toUpperCase();

/** Clients cannot decode a response with invalid UTF-8 in a string. */
export const textOf = (bytes: Buffer): string =>
  isUtf8(bytes) ? bytes.toString() : `base64:${bytes.toString("base64")}`;
const wellFormed = (text: string): string => text.replace(/\p{Surrogate}/gu, "\ufffd");

export const numberOf = (text: string | undefined, max: number): number | undefined =>
  text && /^\d+$/.test(text) && Number(text) <= max ? Number(text) : undefined;

export const keysText = (keys: readonly string[]): string =>
  keys.some((key) => /^$|^\[| /.test(key)) ? JSON.stringify(keys) : keys.join(" ");

export function keysOf(text: string | undefined): string[] {
  if (!text) return [];
  const list = text.startsWith("[") ? jsonOf(text) : undefined;
  if (Array.isArray(list) && list.every((key) => typeof key === "string")) return list.map(wellFormed);
  // The Go client ends each key with a space.
  const keys = text.split(" ");
  while (keys.at(-1) === "") keys.pop();
  return keys;
}

function jsonOf(text: string | undefined): unknown {
  try {
    return text && JSON.parse(text);
  } catch {
    return undefined;
  }
}
