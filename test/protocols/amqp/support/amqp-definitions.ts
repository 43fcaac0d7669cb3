/** Small definitions in the format of RabbitMQ's export. */
import { passwordHash } from "../../../support/password-hash.ts";

export const userEntry = (name: string, password: string, hash = "sha256", tags: readonly string[] = []) => ({
  name,
  password_hash: passwordHash(password, hash),
  hashing_algorithm: `rabbit_password_hashing_${hash}`,
  tags,
});

const vhost = "shop";

export const SHOP = {
  vhosts: [{ name: vhost }],
  policies: [
    { vhost, name: "cap", pattern: "^orders", "apply-to": "queues", priority: 1, definition: { "max-length": 100 } },
  ],
  exchanges: [
    { vhost, name: "events", type: "topic", durable: true, auto_delete: false, internal: false, arguments: {} },
    { vhost, name: "lost", type: "fanout", durable: true, auto_delete: false, internal: true, arguments: {} },
  ],
  queues: [
    { vhost, name: "graveyard", durable: true, auto_delete: false, arguments: {} },
    { vhost, name: "log", durable: true, auto_delete: false, arguments: { "x-queue-type": "stream" } },
    {
      vhost,
      name: "orders",
      durable: true,
      auto_delete: false,
      arguments: { "x-dead-letter-exchange": "lost", "x-message-ttl": 60_000 },
    },
  ],
  bindings: [
    {
      vhost,
      source: "amq.headers",
      destination: "events",
      destination_type: "exchange",
      routing_key: "",
      arguments: { region: 1 },
    },
    {
      vhost,
      source: "events",
      destination: "orders",
      destination_type: "queue",
      routing_key: "order.#",
      arguments: {},
    },
    { vhost, source: "lost", destination: "graveyard", destination_type: "queue", routing_key: "", arguments: {} },
  ],
};
