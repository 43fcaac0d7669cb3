/**
 * The topic is adopted by a stream of its name, so that every subscription gets all records. An exchange of that name
 * leads to it.
 */
import assert from "node:assert/strict";
import { type ConnectionOptions, connect } from "node:tls";
import { splitAddress } from "../../../../src/base/address.ts";
import { limits } from "../../../../src/base/limits.ts";
import { textField } from "../../../../src/protocols/amqp/model/field-table.ts";
import { Closed, type OpenOptions, RawClient } from "../../amqp/support/raw-client.ts";
import { type Driver, Refusal, type RefusalKind, type Subscription } from "./driver.ts";

const WRITES = 1;
const READS = 2;
const EXTERNAL: OpenOptions = { login: { mechanism: "EXTERNAL" } };
const KINDS: Readonly<Record<number, RefusalKind>> = {
  0: "closed",
  320: "closed",
  403: "denied",
  406: "too-large",
  541: "unavailable",
};

function refuse(thrown: unknown): never {
  if (!(thrown instanceof Closed)) throw thrown;
  throw new Refusal(
    thrown.message.includes("Login was refused") ? "unauthenticated" : (KINDS[thrown.replyCode] ?? assert.fail(thrown)),
    thrown.message,
  );
}

async function open(address: string, tls: ConnectionOptions, options: OpenOptions): Promise<RawClient> {
  const client = new RawClient(connect({ ...splitAddress(address), ...tls }));
  client.onMethod = ({ kind }) => {
    if (kind === "connection.close") client.send(0, "connection.close-ok");
    return false;
  };
  await client.open(options);
  for (const channel of [WRITES, READS]) await client.call(channel, "channel.open");
  await client.call(WRITES, "confirm.select");
  return client;
}

/** With a prefetch of 1, each record is acknowledged when the next one is wanted. */
async function subscribe(client: RawClient, queue: string, prefetchCount: number): Promise<Subscription> {
  await client.call(READS, "basic.qos", { prefetchCount }).catch(refuse);
  await client
    .call(READS, "basic.consume", { queue, arguments: [["x-stream-offset", textField("first")]] })
    .catch(refuse);
  let deliveryTag = 0;
  return {
    async next() {
      if (deliveryTag > 0 && prefetchCount === 1) client.send(READS, "basic.ack", { deliveryTag });
      const received = await client.next(READS, "basic.deliver", "basic.cancel").catch(refuse);
      // The method has no reason, and no claim deletes a queue.
      if (received.kind === "basic.cancel") throw new Refusal("denied", "the consumer is cancelled");
      deliveryTag = received.deliveryTag;
      return String(received.content?.body);
    },
  };
}

export const amqpDriver: Driver = {
  name: "AMQP",
  protocol: "amqp",
  needsLeader: false,
  objects: {
    permissionOf: (operation, topic) =>
      ({
        describe: { resource: "vhost", name: "/" } as const,
        write: { resource: "exchange", name: `/:${topic}` } as const,
        read: { resource: "queue", name: `/:${topic}` } as const,
      })[operation],
    async create({ address, ca, certificate, topic }) {
      const client = await open(address, { ca, ...certificate }, EXTERNAL);
      const adopting = [
        ["x-queue-type", textField("stream")],
        ["x-quire-topic", textField(topic)],
      ] as const;
      await client.call(WRITES, "exchange.declare", { exchange: topic, type: "fanout", durable: true });
      await client.call(WRITES, "queue.declare", { queue: topic, durable: true, arguments: adopting });
      await client.call(WRITES, "queue.bind", { queue: topic, exchange: topic });
      client.close();
    },
  },
  async connect({ address, ca, credentials, topic }) {
    const login =
      credentials === undefined
        ? EXTERNAL
        : "token" in credentials
          ? { user: "token", password: credentials.token }
          : credentials;
    const client = await open(address, { ca }, login).catch(refuse);
    return {
      async write(value) {
        client.publish(WRITES, value, { exchange: topic });
        const { kind } = await client.next(WRITES, "basic.ack", "basic.nack").catch(refuse);
        // A nack has no reason.
        if (kind === "basic.nack")
          throw new Refusal(value.length > limits.recordBytes ? "too-large" : "unavailable", "the message is refused");
      },
      subscribe: () => subscribe(client, topic, 1),
      subscribeGreedily: (records) => subscribe(client, topic, records),
      close: () => client.close(),
    };
  },
};
