/** Reads and writes the fields of a table. The four bytes of its length are left to the caller. */
import { unreachable } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { amqpLimits } from "./amqp-limits.ts";
import type { Field, FieldTable, FieldValue } from "./field-table.ts";
import { byteLengthOf, textOf, writeShortText } from "./short-text.ts";

const FIXED_BYTES = { t: 1, b: 1, B: 1, s: 2, u: 2, I: 4, i: 4, f: 4, d: 8, l: 8, L: 8, T: 8, D: 5, V: 0 } as const;
const LENGTH_BYTES = 4;
/** An estimate of the objects of one decoded value. */
const VALUE_BYTES = 128;

/** Strings in the result share the memory of `bytes`. @throws QuireError INVALID_FIELD */
export const readTable = (bytes: Buffer, start = 0, end = bytes.length): FieldTable =>
  new TableReader(bytes, start).table(end, 0);

export function encodeTable(table: FieldTable): Buffer {
  const bytes = Buffer.allocUnsafe(tableBytes(table));
  writeTable(bytes, 0, table);
  return bytes;
}

export function tableBytes(table: FieldTable): number {
  let bytes = 0;
  for (const [name, value] of table) bytes += 1 + byteLengthOf(name) + valueBytes(value);
  return bytes;
}

/** Estimates the memory of a decoded table. A value can have one byte on the wire, so the size there says little. */
export function decodedBytes(table: FieldTable = []): number {
  let bytes = 0;
  for (const [name, value] of table) bytes += name.length + decodedValueBytes(value);
  return bytes;
}

function decodedValueBytes(field: FieldValue): number {
  if (field.type === "A") return field.value.reduce((sum, item) => sum + decodedValueBytes(item), VALUE_BYTES);
  if (field.type === "F") return VALUE_BYTES + decodedBytes(field.value);
  return VALUE_BYTES + (field.type === "S" || field.type === "x" ? field.value.length : 0);
}

/** Returns the position after the table. */
export function writeTable(target: Buffer, start: number, table: FieldTable): number {
  let at = start;
  for (const [name, value] of table) at = writeValue(target, writeShortText(target, at, name), value);
  return at;
}

function valueBytes(field: FieldValue): number {
  switch (field.type) {
    case "S":
    case "x":
      return 1 + LENGTH_BYTES + field.value.length;
    case "A":
      return field.value.reduce((sum, item) => sum + valueBytes(item), 1 + LENGTH_BYTES);
    case "F":
      return 1 + LENGTH_BYTES + tableBytes(field.value);
    default:
      return 1 + FIXED_BYTES[field.type];
  }
}

function writeValue(target: Buffer, start: number, field: FieldValue): number {
  const at = target.writeUInt8(field.type.charCodeAt(0), start);
  const inner = at + LENGTH_BYTES;
  switch (field.type) {
    case "t":
      return target.writeUInt8(field.value ? 1 : 0, at);
    case "b":
    case "s":
    case "I":
      return target.writeIntBE(field.value, at, FIXED_BYTES[field.type]);
    case "B":
    case "u":
    case "i":
      return target.writeUIntBE(field.value, at, FIXED_BYTES[field.type]);
    case "f":
      return target.writeFloatBE(field.value, at);
    case "d":
      return target.writeDoubleBE(field.value, at);
    case "l":
    case "L":
      return target.writeBigInt64BE(field.value, at);
    case "T":
      return target.writeBigUInt64BE(field.value, at);
    case "D":
      return target.writeInt32BE(field.value, target.writeUInt8(field.scale, at));
    case "S":
    case "x":
      return writeLength(target, inner, inner + field.value.copy(target, inner));
    case "A":
      return writeLength(
        target,
        inner,
        field.value.reduce((position, item) => writeValue(target, position, item), inner),
      );
    case "F":
      return writeLength(target, inner, writeTable(target, inner, field.value));
    case "V":
      return at;
    default:
      return unreachable(field);
  }
}

function writeLength(target: Buffer, start: number, end: number): number {
  target.writeUInt32BE(end - start, start - LENGTH_BYTES);
  return end;
}

const malformed = (problem: string): QuireError => new QuireError("INVALID_FIELD", `a table is malformed: ${problem}`);

class TableReader {
  readonly #bytes: Buffer;
  #at: number;

  constructor(bytes: Buffer, at: number) {
    this.#bytes = bytes;
    this.#at = at;
  }

  table(end: number, depth: number): FieldTable {
    const fields: Field[] = [];
    while (this.#at < end) {
      const start = this.#take(this.#bytes.readUInt8(this.#take(1, end)), end);
      fields.push([textOf(this.#bytes, start, this.#at), this.#value(end, depth)]);
    }
    return fields;
  }

  #value(end: number, depth: number): FieldValue {
    const bytes = this.#bytes;
    const type = String.fromCharCode(bytes.readUInt8(this.#take(1, end)));
    switch (type) {
      case "t":
        return { type, value: bytes[this.#take(1, end)] !== 0 };
      case "b":
      case "s":
      case "I":
        return { type, value: bytes.readIntBE(this.#take(FIXED_BYTES[type], end), FIXED_BYTES[type]) };
      case "B":
      case "u":
      case "i":
        return { type, value: bytes.readUIntBE(this.#take(FIXED_BYTES[type], end), FIXED_BYTES[type]) };
      case "f":
        return { type, value: bytes.readFloatBE(this.#take(4, end)) };
      case "d":
        return { type, value: bytes.readDoubleBE(this.#take(8, end)) };
      case "l":
      case "L":
        return { type, value: bytes.readBigInt64BE(this.#take(8, end)) };
      case "T":
        return { type, value: bytes.readBigUInt64BE(this.#take(8, end)) };
      case "D":
        return { type, scale: bytes.readUInt8(this.#take(1, end)), value: bytes.readInt32BE(this.#take(4, end)) };
      case "S":
      case "x":
        return {
          type,
          value: bytes.subarray(this.#take(bytes.readUInt32BE(this.#take(LENGTH_BYTES, end)), end), this.#at),
        };
      case "A":
        return { type, value: this.#array(this.#enter(end, depth), depth + 1) };
      case "F":
        return { type, value: this.table(this.#enter(end, depth), depth + 1) };
      case "V":
        return { type };
      default:
        throw malformed(`a value has the unknown type ${type.charCodeAt(0)}`);
    }
  }

  #array(end: number, depth: number): FieldValue[] {
    const items: FieldValue[] = [];
    while (this.#at < end) items.push(this.#value(end, depth));
    return items;
  }

  /** Moves to the content of an array or a table, and returns its end. */
  #enter(end: number, depth: number): number {
    if (depth >= amqpLimits.tableDepth)
      throw malformed(`it has more than ${amqpLimits.tableDepth} levels, which is the limit`);
    const length = this.#bytes.readUInt32BE(this.#take(LENGTH_BYTES, end));
    this.#at = this.#take(length, end);
    return this.#at + length;
  }

  /** Moves past `count` bytes, and returns their start. */
  #take(count: number, end: number): number {
    const start = this.#at;
    if (count > end - start) throw malformed(`a field needs ${count} bytes, and ${end - start} are left`);
    this.#at += count;
    return start;
  }
}
