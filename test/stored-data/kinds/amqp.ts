import assert from "node:assert/strict";
import { type ConfirmChannel, type ConsumeMessage, connect } from "amqplib";
import { until } from "../../support/until.ts";
import { HOUR_MS, type Kind, type Site } from "./kind.ts";

async function withChannel(
  { amqp }: Pick<Site, "amqp">,
  use: (channel: ConfirmChannel) => Promise<unknown>,
): Promise<void> {
  // A failure also rejects the running call.
  const ignore = (): void => {};
  const connection = (await connect(`amqp://${amqp}`, { noDelay: true })).on("error", ignore);
  try {
    await use((await connection.createConfirmChannel()).on("error", ignore));
  } finally {
    await connection.close();
  }
}

/** Leaves the messages unacknowledged. */
async function receive(channel: ConfirmChannel, queue: string, count: number, given = {}): Promise<ConsumeMessage[]> {
  const messages: ConsumeMessage[] = [];
  await channel.prefetch(100);
  const { consumerTag } = await channel.consume(queue, (message) => message && messages.push(message), {
    arguments: given,
  });
  await until(() => messages.length >= count, `${queue} has delivered ${count} messages`);
  await channel.cancel(consumerTag);
  return messages;
}

const bodiesOf = (messages: readonly ConsumeMessage[]): string[] => messages.map(({ content }) => String(content));

/** Exchanges, bindings and queues of each type, with waiting, acknowledged and expired messages. */
export const amqp: Kind<number> = {
  level: 9,
  prepare: (site) =>
    withChannel(site, async (channel) => {
      await channel.assertExchange("shop", "topic");
      await channel.assertExchange("failed", "fanout");
      await channel.assertQueue("orders", { deadLetterExchange: "failed" });
      await channel.assertQueue("letters", { arguments: { "x-queue-type": "quorum" } });
      await channel.assertQueue("journal", { arguments: { "x-queue-type": "stream" } });
      await channel.assertQueue("urgent", { maxPriority: 20 });
      await channel.assertQueue("expiring", { messageTtl: 1, deadLetterExchange: "failed" });
      for (const queue of ["orders", "journal"]) await channel.bindQueue(queue, "shop", "order.*");
      await channel.bindQueue("letters", "failed", "");
      channel.sendToQueue("orders", Buffer.from("acknowledged"));
      for (const message of await receive(channel, "orders", 1)) channel.ack(message);
      await channel.checkQueue("orders");
    }),
  async write(site) {
    const { round, level } = site;
    await withChannel(site, async (channel) => {
      const letters = async () => (await channel.checkQueue("letters")).messageCount;
      const before = await letters();
      const properties = { messageId: `id-${round}`, contentType: "text/plain", headers: { round, tags: ["a", true] } };
      channel.publish("shop", "order.new", Buffer.from(`order ${round}`), properties);
      channel.sendToQueue("urgent", Buffer.from(`low ${round}`), { priority: 1 });
      channel.sendToQueue("urgent", Buffer.from(`high ${round}`), { priority: 19 });
      channel.sendToQueue("expiring", Buffer.from(`expired ${round}`));
      await channel.waitForConfirms();
      await until(async () => (await letters()) > before, "the message has expired");
      if (level >= 10) await channel.assertExchange("spread", "x-consistent-hash");
    });
    return round;
  },
  check: (site, rounds) =>
    withChannel(site, async (channel) => {
      const all = (name: string): string[] => rounds.map((round) => `${name} ${round}`);
      channel.publish("shop", "order.new", Buffer.from("new"));
      await channel.waitForConfirms();
      const orders = await receive(channel, "orders", rounds.length + 1);
      assert.deepEqual(bodiesOf(orders), [...all("order"), "new"]);
      for (const [at, round] of rounds.entries()) {
        assert.partialDeepStrictEqual(orders[at], {
          fields: { exchange: "shop", routingKey: "order.new" },
          properties: { messageId: `id-${round}`, contentType: "text/plain", headers: { round, tags: ["a", true] } },
        });
      }
      const journal = await receive(channel, "journal", orders.length, { "x-stream-offset": "first" });
      assert.deepEqual(bodiesOf(journal), bodiesOf(orders));
      const urgent = bodiesOf(await receive(channel, "urgent", 2 * rounds.length));
      assert.deepEqual(new Set(urgent.slice(0, rounds.length)), new Set(all("high")));

      channel.reject(orders.at(-1) ?? assert.fail(), false);
      assert.deepEqual(bodiesOf(await receive(channel, "letters", rounds.length + 1)), [...all("expired"), "new"]);
    }),
};

/** Virtual hosts and policies. A changed TTL has another effect from level 10 on. */
export const amqpPolicies: Kind<null> = {
  level: 9,
  async prepare({ quire }) {
    await quire.amqp().declare("vhost", { name: "branch" });
    await quire.amqp().declare("queue", { vhost: "branch", name: "limited" });
  },
  async write(site) {
    const { quire, round, level } = site;
    await withChannel({ amqp: `${site.amqp}/branch` }, (channel) => {
      channel.sendToQueue("limited", Buffer.from(`waiting ${round}`));
      return channel.waitForConfirms();
    });
    const definition = { "message-ttl": (100 + round) * HOUR_MS };
    await quire.amqp().declare("policy", { vhost: "branch", name: "limits", pattern: "^limited$", definition });
    if (level >= 10) await quire.amqp().declare("vhost", { name: `typed-${round}`, defaultQueueType: "quorum" });
    return null;
  },
};
