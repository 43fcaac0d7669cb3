/**
 * Converts between tables and JSON, for readers of other protocols, the management API and definitions. JSON lacks the
 * widths of numbers.
 */
import { isUtf8 } from "node:buffer";
import { QuireError } from "../../../base/errors.ts";
import { shown } from "../../../base/shown.ts";
import { amqpLimits } from "./amqp-limits.ts";
import type { FieldTable, FieldValue } from "./field-table.ts";
import { byteLengthOf } from "./short-text.ts";

/** Of two fields with one name, the first counts. */
export function jsonOfTable(table: FieldTable): Record<string, unknown> {
  const values = new Map<string, unknown>();
  for (const [name, value] of table) if (!values.has(name)) values.set(name, jsonOfField(value));
  return Object.fromEntries(values);
}

/** Bytes that are not UTF-8 become base64, and an integer that JSON would round becomes a string. */
export function jsonOfField(field: FieldValue): unknown {
  switch (field.type) {
    case "l":
    case "L":
    case "T":
      return Number.isSafeInteger(Number(field.value)) ? Number(field.value) : String(field.value);
    case "D":
      return field.value / 10 ** field.scale;
    case "S":
    case "x":
      return field.value.toString(isUtf8(field.value) ? "utf8" : "base64");
    case "A":
      return field.value.map(jsonOfField);
    case "F":
      return jsonOfTable(field.value);
    case "V":
      return null;
    default:
      return field.value;
  }
}

/** Integers get 64 bits, as in RabbitMQ. @throws QuireError INVALID_FIELD */
export function tableOfJson(json: object, depth = 0): FieldTable {
  return Object.entries(json).map(([name, value]) => {
    if (byteLengthOf(name) <= amqpLimits.nameBytes) return [name, fieldOfJson(value, depth)];
    throw new QuireError(
      "INVALID_FIELD",
      `the name ${shown(name)} has ${byteLengthOf(name)} bytes; the limit is ${amqpLimits.nameBytes}`,
    );
  });
}

function fieldOfJson(value: unknown, depth: number): FieldValue {
  if (typeof value === "string") return { type: "S", value: Buffer.from(value) };
  if (typeof value === "boolean") return { type: "t", value };
  if (typeof value === "number")
    return Number.isSafeInteger(value) ? { type: "l", value: BigInt(value) } : { type: "d", value };
  if (typeof value !== "object" || value === null) return { type: "V" };
  if (depth >= amqpLimits.tableDepth)
    throw new QuireError("INVALID_FIELD", `a table has more than ${amqpLimits.tableDepth} levels, which is the limit`);
  return Array.isArray(value)
    ? { type: "A", value: value.map((item) => fieldOfJson(item, depth + 1)) }
    : { type: "F", value: tableOfJson(value, depth + 1) };
}
