/** Reads and writes the payload of a method frame, by the table in methods.ts. */

import { unreachable } from "../../../../base/assert.ts";
import type { FieldTable } from "../../model/field-table.ts";
import { writeShortText } from "../../model/short-text.ts";
import { tableBytes } from "../../model/table-codec.ts";
import { AmqpException } from "../reply-codes.ts";
import { FieldReader } from "./field-reader.ts";
import { type Domain, METHODS, type Method, type MethodKind } from "./methods.ts";
import { shortstrBytesMax, writeLonglong, writeSizedTable } from "./write-fields.ts";

interface FieldLayout {
  readonly name: string;
  readonly domain: Domain;
  /** The value of a reserved field. Undefined for the others. */
  readonly reserved: unknown;
  /** Neighbouring bits share an octet, which the bit with the mask 1 begins. No method has more than eight. */
  readonly mask: number;
}

interface Layout {
  readonly kind: MethodKind;
  /** The class id and the method id as one number. */
  readonly id: number;
  readonly fields: readonly FieldLayout[];
}

type Values = Record<string, unknown>;

const EMPTY: Readonly<Record<Domain, unknown>> = {
  bit: false,
  octet: 0,
  short: 0,
  long: 0,
  longlong: 0,
  shortstr: "",
  longstr: Buffer.alloc(0),
  table: [],
};

function layoutOf(kind: MethodKind): Layout {
  const { classId, methodId, fields } = METHODS[kind];
  let bits = 0;
  const laidOut = Object.entries<Domain>(fields).map(([name, domain]) => {
    bits = domain === "bit" ? bits + 1 : 0;
    return { name, domain, reserved: name.startsWith("_") ? EMPTY[domain] : undefined, mask: (1 << bits) >> 1 };
  });
  return { kind, id: (classId << 16) | methodId, fields: laidOut };
}

const LAYOUTS = (Object.keys(METHODS) as MethodKind[]).map(layoutOf);
const BY_ID = new Map(LAYOUTS.map((layout) => [layout.id, layout]));
const BY_KIND = new Map(LAYOUTS.map((layout) => [layout.kind, layout]));

/** @throws AmqpException */
export function readMethod(bytes: Buffer, start = 0, end = bytes.length): Method {
  const reader = new FieldReader(bytes, start, end);
  const id = reader.long();
  const layout = BY_ID.get(id);
  if (layout === undefined)
    throw new AmqpException("COMMAND_INVALID", `class ${id >>> 16} has no method ${id & 0xffff}`);
  const method: Values = { kind: layout.kind };
  let bits = 0;
  for (const { name, domain, reserved, mask } of layout.fields) {
    if (mask === 1) bits = reader.octet();
    const value = domain === "bit" ? (bits & mask) !== 0 : reader[domain]();
    if (reserved === undefined) method[name] = value;
  }
  reader.end();
  return method as Method;
}

export function methodBytesMax(method: Method): number {
  let bytes = 4;
  for (const { name, domain, reserved } of (BY_KIND.get(method.kind) as Layout).fields) {
    const value = reserved ?? (method as Values)[name];
    if (domain === "shortstr") bytes += shortstrBytesMax(value as string);
    else if (domain === "longstr") bytes += 4 + (value as Buffer).length;
    else if (domain === "table") bytes += 4 + tableBytes(value as FieldTable);
    else bytes += 8;
  }
  return bytes;
}

/** Returns the position after the method. */
export function writeMethod(target: Buffer, start: number, method: Method): number {
  const { id, fields } = BY_KIND.get(method.kind) as Layout;
  let at = target.writeUInt32BE(id, start);
  for (const field of fields) at = writeField(target, at, field, field.reserved ?? (method as Values)[field.name]);
  return at;
}

function writeField(target: Buffer, at: number, { domain, mask }: FieldLayout, value: unknown): number {
  switch (domain) {
    case "bit":
      if (mask === 1) return target.writeUInt8(value ? 1 : 0, at);
      return target.writeUInt8((target[at - 1] as number) | (value ? mask : 0), at - 1);
    case "octet":
      return target.writeUInt8(value as number, at);
    case "short":
      return target.writeUInt16BE(value as number, at);
    case "long":
      // A queue may hold more messages than the field can represent.
      return target.writeUInt32BE(Math.min(value as number, 0xffff_ffff), at);
    case "longlong":
      return writeLonglong(target, at, value as number);
    case "shortstr":
      return value === "" ? target.writeUInt8(0, at) : writeShortText(target, at, value as string);
    case "longstr":
      return target.writeUInt32BE((value as Buffer).length, at) + (value as Buffer).copy(target, at + 4);
    case "table":
      return writeSizedTable(target, at, value as FieldTable);
    default:
      return unreachable(domain);
  }
}
