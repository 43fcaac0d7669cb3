import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { rabbitmqMetrics } from "../../../../src/protocols/amqp/model/rabbitmq-metrics.ts";
import { until } from "../../../support/until.ts";
import { sharedCluster } from "../support/amqp-cluster.ts";

const cluster = sharedCluster({ brokers: 1, http: true, flags: ["--amqp-rabbitmq-metrics", "true"] });

/** Returns the values by their names without the prefixes. */
async function scrape(): Promise<Record<string, number>> {
  const text = await (await fetch(`http://${cluster().brokers.httpAddresses[0]}/metrics`)).text();
  const lines = [...text.matchAll(/^rabbitmq_(?:global_)?(?:messages_)?(\w+)\S*.* (\S+)$/gm)];
  return Object.fromEntries(lines.map(([, name, value]) => [name, Number(value)]));
}

test("the metrics with RabbitMQ's names count what a client does", async () => {
  const client = await cluster().raw();
  await client.call(1, "confirm.select");
  await client.call(1, "queue.declare", { queue: "stored", durable: true });
  await client.call(1, "queue.declare", { queue: "temporary", exclusive: true });
  for (const routingKey of ["stored", "stored", "stored", "temporary", "temporary", "nowhere"]) {
    client.publish(1, "four", { routingKey });
    await client.next(1, "basic.ack");
  }
  const { deliveryTag } = await client.call(1, "basic.get", { queue: "stored" });
  client.send(1, "basic.reject", { deliveryTag, requeue: true });
  await client.call(1, "basic.qos", { prefetchCount: 1 });
  await client.call(1, "basic.consume", { queue: "stored" });
  client.send(1, "basic.ack", { deliveryTag: (await client.next(1, "basic.deliver")).deliveryTag });
  await client.next(1, "basic.deliver");
  await client.call(2, "channel.open");
  await client.call(2, "channel.close");

  const expected = {
    ...{ queues: 2, queues_declared_total: 2, queue_messages_ready: 3, queue_messages_unacked: 1 },
    ...{ connections: 1, channels: 1, publishers: 1, consumers: 1, channels_opened_total: 3, channels_closed_total: 2 },
    ...{ received_total: 6, confirmed_total: 6, routed_total: 5, unroutable_dropped_total: 1 },
    ...{ delivered_total: 3, delivered_get_manual_ack_total: 1, redelivered_total: 1, acknowledged_total: 1 },
    message_size_bytes_sum: 24,
  };
  await until(async () => {
    const values = await scrape();
    return isDeepStrictEqual(values, { ...values, ...expected });
  }, "the metrics have the expected values");
  // The histogram has three names.
  assert.equal(Object.keys(await scrape()).length, Object.keys(rabbitmqMetrics).length + 2);
});
