/** The routing keys of a message: its own, and those in the headers `CC` and `BCC`. */
import { type FieldTable, fieldOf, stringOf, withoutField } from "./field-table.ts";
import type { AmqpMessage } from "./message.ts";

/** Returns the strings in an array of a table. */
export function keysIn(table: FieldTable | undefined, name: string): string[] {
  const field = fieldOf(table, name);
  return field?.type === "A" ? field.value.flatMap((item) => stringOf(item) ?? []) : [];
}

/** Returns the table whose `CC` and `BCC` route the message. */
export const copiesOf = ({ copies, properties }: AmqpMessage): FieldTable | undefined => copies ?? properties.headers;

/** Returns each key once. */
export function routingKeysOf(message: AmqpMessage): string[] {
  const table = copiesOf(message);
  if (fieldOf(table, "CC") === undefined && fieldOf(table, "BCC") === undefined) return [message.routingKey];
  return [...new Set([message.routingKey, ...keysIn(table, "CC"), ...keysIn(table, "BCC")])];
}

/** Hides `BCC` from consumers, and keeps it for a dead letter. */
export function withHiddenBlindCopies(message: AmqpMessage): AmqpMessage {
  const { headers } = message.properties;
  if (headers === undefined || fieldOf(headers, "BCC") === undefined) return message;
  const copies = headers.filter(([name]) => name === "CC" || name === "BCC");
  return { ...message, copies, properties: { ...message.properties, headers: withoutField(headers, "BCC") } };
}
