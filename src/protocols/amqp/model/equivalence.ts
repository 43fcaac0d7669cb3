/** Compares a declaration with the object that exists. The refusals have RabbitMQ's texts. */
import { describeObject, preconditionFailed } from "./amqp-refusals.ts";
import { type FieldTable, type FieldValue, fieldOf, integerOf } from "./field-table.ts";
import { encodeTable } from "./table-codec.ts";
import { jsonOfField } from "./table-json.ts";
import type { AmqpName } from "./topology.ts";

type Kind = "queue" | "exchange";

/** RabbitMQ's names of the types, for refusals. */
const TYPE_NAMES: Readonly<Record<FieldValue["type"], string>> = {
  t: "bool",
  b: "byte",
  B: "unsignedbyte",
  s: "short",
  u: "unsignedshort",
  I: "signedint",
  i: "unsignedint",
  l: "long",
  L: "long",
  f: "float",
  d: "double",
  D: "decimal",
  T: "timestamp",
  S: "longstr",
  x: "binary",
  A: "array",
  F: "table",
  V: "void",
};

export const typeNameOf = ({ type }: FieldValue): string => TYPE_NAMES[type];

/**
 * Returns the same text for equal values. The width of a number does not count, but an integer differs from a float.
 */
export function comparableOf(field: FieldValue): string {
  if (field.type === "S" || field.type === "x") return `S${field.value.toString("latin1")}`;
  if (field.type === "f" || field.type === "d") return `d${field.value}`;
  if (field.type !== "V" && integerOf(field) !== undefined) return `l${field.value}`;
  return `?${encodeTable([["", field]]).toString("latin1")}`;
}

export function shownField(field: FieldValue): string {
  const json = jsonOfField(field);
  return (typeof json === "string" ? json : JSON.stringify(json)).slice(0, 100);
}

interface Compared<Value> {
  readonly received: Value;
  readonly current: Value;
}

const inequivalent = (kind: Kind, at: AmqpName, name: string, { received, current }: Compared<string>) =>
  preconditionFailed(
    `inequivalent arg '${name}' for ${describeObject(kind, at)}: received ${received} but current is ${current}`,
    at,
  );

/** @throws QuireError PRECONDITION_FAILED */
export function checkSameProperty(
  kind: Kind,
  at: AmqpName,
  name: string,
  { received, current }: Compared<string | boolean>,
): void {
  if (received !== current) throw inequivalent(kind, at, name, { received: `'${received}'`, current: `'${current}'` });
}

/** @throws QuireError PRECONDITION_FAILED */
export function checkSameArguments(
  kind: Kind,
  at: AmqpName,
  names: readonly string[],
  tables: Compared<FieldTable>,
): void {
  for (const name of names) {
    const received = fieldOf(tables.received, name);
    const current = fieldOf(tables.current, name);
    if ((received && comparableOf(received)) === (current && comparableOf(current))) continue;
    const shown = (field: FieldValue | undefined): string => {
      if (field === undefined) return "none";
      return received && current
        ? `'${shownField(field)}'`
        : `the value '${shownField(field)}' of type '${typeNameOf(field)}'`;
    };
    throw inequivalent(kind, at, name, { received: shown(received), current: shown(current) });
  }
}
