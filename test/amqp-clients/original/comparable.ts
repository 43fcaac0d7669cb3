/**
 * Turns a method into plain data. It leaves out what two correct brokers need not share: the wording of errors, the
 * order of headers, and the second in which a message has died.
 */
import { createHash } from "node:crypto";
import type { FieldTable, FieldValue } from "../../../src/protocols/amqp/model/field-table.ts";
import type { Received } from "../../protocols/amqp/support/raw-client.ts";

const SHOWN_BYTES_MAX = 300;
const STARTED_S = Math.floor(Date.now() / 1_000);

const shownBytes = (bytes: Buffer): string =>
  bytes.length <= SHOWN_BYTES_MAX
    ? bytes.toString("latin1")
    : `${bytes.length} bytes with the hash ${createHash("sha1").update(bytes).digest("hex")}`;

/** The type is part of the text, because clients decode by it. */
function plainField(field: FieldValue): unknown {
  if (field.type === "F") return plainTable(field.value);
  if (field.type === "A") return field.value.map(plainField);
  if (field.type === "V") return "V";
  if (field.type === "D") return `D ${field.value}e-${field.scale}`;
  if (field.type === "T" && field.value >= STARTED_S && field.value <= Date.now() / 1_000 + 1) return "T in this run";
  return `${field.type} ${Buffer.isBuffer(field.value) ? shownBytes(field.value) : field.value}`;
}

/** A repeated name gets a second key. */
export function plainTable(table: FieldTable): Record<string, unknown> {
  const plain: Record<string, unknown> = {};
  for (const [name, field] of table) plain[Object.hasOwn(plain, name) ? `${name} again` : name] = plainField(field);
  return plain;
}

export function comparable({ content, channel: _, ...method }: Received): Record<string, unknown> {
  const { headers, ...properties } = content?.properties ?? {};
  return {
    ...method,
    // The name of the error comes before its description.
    ...("replyText" in method && { replyText: method.replyText.split(" - ")[0] }),
    ...(content && { body: shownBytes(content.body), properties, headers: headers && plainTable(headers) }),
  };
}

/** For dead letters of different queues, which have no order. */
export function inAnyOrder(letters: readonly Received[]): unknown[] {
  const keyOf = (value: unknown): string =>
    typeof value === "object" && value !== null
      ? Object.entries(value)
          .map(([name, part]) => `${name}(${keyOf(part)})`)
          .sort()
          .join()
      : String(value);
  return letters
    .map((letter) => ({ ...comparable(letter), deliveryTag: undefined }))
    .sort((a, b) => Number(keyOf(a) > keyOf(b)) - Number(keyOf(a) < keyOf(b)));
}
