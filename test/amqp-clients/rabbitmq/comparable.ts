/**
 * Removes from an answer what two correct brokers need not share: texts of errors, times, the order of headers, and
 * unused flags of confirms.
 */
import type { Field, FieldTable, FieldValue } from "../../../src/protocols/amqp/model/field-table.js";
import type { Received } from "../../protocols/amqp/support/raw-client.js";
import { shown } from "./operation.js";

const IGNORED = ["channel", "replyText", "multiple", "requeue"];

const sorted = (table: FieldTable): FieldTable => table.toSorted(([a], [b]) => Number(a > b) - Number(a < b));

const withoutTime = (death: FieldValue): FieldValue =>
  death.type === "F"
    ? { type: "F", value: sorted(death.value).map(([name, value]) => [name, name === "time" ? { type: "V" } : value]) }
    : death;

const comparableHeader = ([name, field]: Field): Field => [
  name,
  name === "x-death" && field.type === "A" ? { type: "A", value: field.value.map(withoutTime) } : field,
];

/** @param ignored further fields to leave out */
export function comparable({ content, ...method }: Received, ...ignored: readonly string[]): string {
  const fields = Object.entries(method).filter(([name]) => !IGNORED.includes(name) && !ignored.includes(name));
  const { headers, ...properties } = content?.properties ?? {};
  return shown({
    ...Object.fromEntries(fields),
    body: content?.body,
    ...properties,
    headers: headers && sorted(headers).map(comparableHeader),
  });
}
