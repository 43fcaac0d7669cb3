/** The listener in real brokers, with amqplib. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { connect } from "amqplib";
import { amqpLimits } from "../../../../src/protocols/amqp/model/amqp-limits.ts";
import { until } from "../../../support/until.ts";
import { sharedCluster, uniqueName } from "../support/amqp-cluster.ts";

const cluster = sharedCluster();

test("a message that one broker has confirmed arrives through another, also at the largest size", async () => {
  const [publisher, consumer, queue] = [await cluster().channel(1), await cluster().channel(2), uniqueName("queue")];
  await publisher.assertQueue(queue);
  for (const size of [0, 1_000, amqpLimits.bodyBytes]) {
    const body = Buffer.alloc(size, "abcdefg");
    publisher.sendToQueue(queue, body, { headers: { size } });
    await publisher.waitForConfirms();
    const message = await consumer.get(queue, { noAck: true });
    assert.ok(message !== false && message.content.equals(body));
    assert.deepEqual(message.properties.headers, { size });
  }
});

test("a connection that closes at once loses no publish", async () => {
  const [connection, other, queue] = [await cluster().connect(1), await cluster().channel(3), uniqueName("queue")];
  await other.assertQueue(queue);
  const channel = await connection.createChannel();
  for (let count = 0; count < 500; count++) channel.sendToQueue(queue, Buffer.alloc(1_000));
  await channel.close();
  await connection.close();
  assert.equal((await other.checkQueue(queue)).messageCount, 500);
});

test("an administrator finds a connection by its name, and closes it with 320", async () => {
  const quire = await cluster().brokers.connect();
  const connection = await connect(`amqp://${cluster().address(2)}`, {
    clientProperties: { connection_name: "billing" },
  });
  const closed = once(connection, "close");
  const [listed] = (await quire.connections().list()).items.filter(({ clientId }) => clientId === "billing");
  assert.deepEqual([listed?.protocol, listed?.nodeId], ["amqp", 2]);
  await quire.connections().close(listed?.id ?? "");
  assert.match(String((await closed)[0]), /320 .* an administrator has closed this connection/);
  await until(async () => (await quire.connections().list()).items.every(({ clientId }) => clientId !== "billing"));
});
