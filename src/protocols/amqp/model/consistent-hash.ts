/** The arguments and binding keys of a consistent-hash exchange. */
import { preconditionFailed } from "./amqp-refusals.ts";
import { comparableOf, typeNameOf } from "./equivalence.ts";
import { fieldOf, stringOf } from "./field-table.ts";
import type { AmqpMessage } from "./message.ts";
import { bytesOf } from "./short-text.ts";
import type { ExchangeSpec } from "./topology.ts";

export const HASH_ARGUMENTS = ["hash-header", "hash-property"];

const PROPERTIES = new Map<string, "correlationId" | "messageId" | "timestamp">([
  ["correlation_id", "correlationId"],
  ["message_id", "messageId"],
  ["timestamp", "timestamp"],
]);

/**
 * Returns a function that selects the bytes by which a message is routed. As in RabbitMQ, all messages that lack the
 * header or the property go to one destination.
 *
 * @throws QuireError PRECONDITION_FAILED, but never for an exchange that was declared
 */
export function hashedBytesOf(spec: ExchangeSpec): (message: AmqpMessage) => Buffer {
  const [header, property] = HASH_ARGUMENTS.map((name) => {
    const field = fieldOf(spec.arguments, name);
    if (field === undefined || field.type === "S") return stringOf(field);
    throw preconditionFailed(`invalid type '${typeNameOf(field)}' for arg '${name}'; use a string`, spec);
  });
  if (header !== undefined && property !== undefined)
    throw preconditionFailed("the arguments hash-header and hash-property are both set; set one of them", spec);
  if (header !== undefined) {
    return ({ properties }) => {
      const field = fieldOf(properties.headers, header);
      return Buffer.from(field === undefined ? "" : comparableOf(field), "latin1");
    };
  }
  if (property === undefined) return ({ routingKey }) => bytesOf(routingKey);
  const name = PROPERTIES.get(property);
  if (name !== undefined) return ({ properties }) => bytesOf(String(properties[name] ?? ""));
  throw preconditionFailed(`hash-property is '${property}'; use one of ${[...PROPERTIES.keys()].join(", ")}`, spec);
}

/** @throws QuireError PRECONDITION_FAILED */
export function checkWeight(source: ExchangeSpec, routingKey: string): void {
  if (/^\+?\d+$/.test(routingKey) && Number(routingKey) >= 1) return;
  throw preconditionFailed(
    `the binding key is '${routingKey}'; a consistent-hash exchange needs a weight: use a whole number from 1 on`,
    source,
  );
}
