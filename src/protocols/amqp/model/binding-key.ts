import { encodeTable } from "./table-codec.ts";
import type { BindingSpec } from "./topology.ts";

/**
 * Identifies a binding within its virtual host. As in RabbitMQ, the order of the arguments does not count, but their
 * types do.
 */
export function bindingKey({
  source,
  destinationType,
  destination,
  routingKey,
  arguments: table,
}: BindingSpec): string {
  if (table.length === 0) return JSON.stringify([source, destinationType, destination, routingKey, ""]);
  const sorted = [...table].sort(([a], [b]) => (a === b ? 0 : a < b ? -1 : 1));
  return JSON.stringify([source, destinationType, destination, routingKey, encodeTable(sorted).toString("base64")]);
}
