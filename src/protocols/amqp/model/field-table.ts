/**
 * AMQP's tables, which hold headers and arguments. Each value keeps its type on the wire, so that a table is written as
 * it was read.
 */
import { bytesOf, textOf } from "./short-text.ts";

/**
 * The letters are those of RabbitMQ, which differ from the specification (https://www.rabbitmq.com/amqp-0-9-1-errata,
 * section 3).
 */
export type FieldValue =
  | { readonly type: "t"; readonly value: boolean }
  | { readonly type: NumberType; readonly value: number }
  /** `T` is a time in seconds since 1970. py-amqp writes `L` in place of `l`. */
  | { readonly type: "l" | "L" | "T"; readonly value: bigint }
  /** The number is `value` divided by 10 to the power of `scale`. */
  | { readonly type: "D"; readonly value: number; readonly scale: number }
  /** `S` is a string, `x` an array of bytes. */
  | { readonly type: "S" | "x"; readonly value: Buffer }
  | { readonly type: "A"; readonly value: readonly FieldValue[] }
  | { readonly type: "F"; readonly value: FieldTable }
  | { readonly type: "V" };

/** Signed and unsigned integers of 8, 16 and 32 bits, and floats of 32 and 64 bits. */
export type NumberType = "b" | "B" | "s" | "u" | "I" | "i" | "f" | "d";

export type Field = readonly [name: string, value: FieldValue];

/** A name may occur twice. The first occurrence then counts. */
export type FieldTable = readonly Field[];

export const fieldOf = (table: FieldTable | undefined, name: string): FieldValue | undefined =>
  table?.find((field) => field[0] === name)?.[1];

export const withoutField = (table: FieldTable, name: string): FieldTable => table.filter((field) => field[0] !== name);

export const withField = (table: FieldTable | undefined, name: string, value: FieldValue): FieldTable => [
  ...withoutField(table ?? [], name),
  [name, value],
];

export const textField = (text: string): FieldValue => ({ type: "S", value: bytesOf(text) });

export const longField = (value: number): FieldValue => ({ type: "l", value: BigInt(value) });

/** Returns the text of a string, or undefined for another type. */
export const stringOf = (field: FieldValue | undefined): string | undefined =>
  field?.type === "S" ? textOf(field.value) : undefined;

/** Returns an integer of any width, or undefined for another type. */
export function integerOf(field: FieldValue | undefined): number | undefined {
  switch (field?.type) {
    case "b":
    case "B":
    case "s":
    case "u":
    case "I":
    case "i":
    case "l":
    case "L":
      return Number(field.value);
    default:
      return undefined;
  }
}
