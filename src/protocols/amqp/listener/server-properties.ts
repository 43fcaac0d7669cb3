/** The description of the broker in `connection.start`, and what clients conclude from it. */
import { type FieldTable, textField } from "../model/field-table.ts";

/** The product and version that the broker reports. */
export interface ServerIdentity {
  readonly product: string;
  readonly version: string;
}

const CAPABILITIES = [
  "publisher_confirms",
  "exchange_exchange_bindings",
  "basic.nack",
  "consumer_cancel_notify",
  "connection.blocked",
  "consumer_priorities",
  "authentication_failure_close",
  "per_consumer_qos",
  "direct_reply_to",
];

/** The transports of kombu, and thus of Celery. */
const KOMBU_PRODUCTS: ReadonlySet<string> = new Set(["py-amqp", "librabbitmq"]);

/** Has every property that RabbitMQ sends, because some programs fail on a missing one. */
export const serverPropertiesOf = ({ product, version }: ServerIdentity, clusterId: string): FieldTable => [
  ["capabilities", { type: "F", value: CAPABILITIES.map((name) => [name, { type: "t", value: true }]) }],
  ["cluster_name", textField(clusterId)],
  ["copyright", textField("The authors of Quire")],
  ["information", textField("Quire is licensed under the Apache License 2.0")],
  ["platform", textField("Node.js")],
  ["product", textField(product)],
  ["version", textField(version)],
];

/**
 * Whether a client expects `basic.qos` without `global` to change its running consumers. kombu does, unless the server
 * is RabbitMQ 3.3 or later. Celery raises the limit for each task with a countdown, and would otherwise stall. The
 * limit still counts for each consumer: other users of kombu, such as nameko, consume requests and replies on one
 * channel, and would deadlock with a shared one.
 */
export function expectsLivePrefetch(clientProduct: string, { product, version }: ServerIdentity): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return KOMBU_PRODUCTS.has(clientProduct) && (product !== "RabbitMQ" || major < 3 || (major === 3 && minor < 3));
}
