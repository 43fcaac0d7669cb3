/**
 * Reads and writes the payload of a content header: the class, a weight of 0, the size of the body, a flag for each
 * property, and the properties.
 */
import type { FieldTable } from "../../model/field-table.ts";
import type { MessageProperties } from "../../model/message.ts";
import { writeShortText } from "../../model/short-text.ts";
import { AmqpException } from "../reply-codes.ts";
import { FieldReader } from "./field-reader.ts";
import { METHODS } from "./methods.ts";
import { writeLonglong, writeSizedTable } from "./write-fields.ts";

const BASIC_CLASS = METHODS["basic.publish"].classId;
const FLAGS_AT = 12;

const DOMAINS = {
  contentType: "shortstr",
  contentEncoding: "shortstr",
  headers: "table",
  deliveryMode: "octet",
  priority: "octet",
  correlationId: "shortstr",
  replyTo: "shortstr",
  expiration: "shortstr",
  messageId: "shortstr",
  timestamp: "timestamp",
  type: "shortstr",
  userId: "shortstr",
  appId: "shortstr",
  clusterId: "shortstr",
} as const satisfies Record<keyof MessageProperties, string>;

const PROPERTIES = Object.entries(DOMAINS).map(([name, domain], at) => ({
  name: name as keyof MessageProperties,
  domain,
  flag: 0x8000 >> at,
}));

/** @throws AmqpException */
export function readBodySize(header: Buffer): number {
  const reader = new FieldReader(header, 0, header.length);
  const classId = reader.short();
  if (classId !== BASIC_CLASS)
    throw new AmqpException(
      "UNEXPECTED_FRAME",
      `expected content header for class ${BASIC_CLASS}, got one for class ${classId}`,
    );
  reader.short();
  return reader.longlong();
}

/** @throws AmqpException */
export function readProperties(header: Buffer): MessageProperties {
  const reader = new FieldReader(header, FLAGS_AT, header.length);
  const properties: Record<string, unknown> = {};
  const flags = reader.short();
  for (const { name, domain, flag } of PROPERTIES) if ((flags & flag) !== 0) properties[name] = reader[domain]();
  reader.end();
  return properties;
}

/** Returns the position after the header. */
export function writeContentHeader(
  target: Buffer,
  start: number,
  properties: Readonly<MessageProperties>,
  bodySize: number,
): number {
  let at = writeLonglong(target, target.writeUInt32BE(BASIC_CLASS << 16, start), bodySize) + 2;
  let flags = 0;
  for (const { name, domain, flag } of PROPERTIES) {
    const value = properties[name];
    if (value === undefined) continue;
    flags |= flag;
    if (domain === "shortstr") at = writeShortText(target, at, value as string);
    else if (domain === "octet") at = target.writeUInt8(value as number, at);
    else if (domain === "table") at = writeSizedTable(target, at, value as FieldTable);
    else at = target.writeBigUInt64BE(value as bigint, at);
  }
  target.writeUInt16BE(flags, start + FLAGS_AT);
  return at;
}
