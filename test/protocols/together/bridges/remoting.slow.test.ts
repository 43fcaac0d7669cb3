/** The other protocols write to Remoting consumers, and read their messages and dead letters. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import kafkajs from "kafkajs";
import { until } from "../../../support/until.ts";
import type { RemotingClient } from "../../rocketmq/support/remoting-client.ts";
import { pullFrom, pullMessages, remotingOverTcp, sendBack, subscribe } from "../../rocketmq/support/remoting-pulls.ts";
import { FiveClients } from "./five-clients.ts";

const { GZIP } = kafkajs.CompressionTypes;

let clients: FiveClients;
let remoting: RemotingClient;
before(async () => {
  clients = await FiveClients.start();
  remoting = remotingOverTcp(clients.cluster.brokers.remotingAddresses[0]);
});
after(() => {
  remoting?.close();
  return clients?.[Symbol.asyncDispose]();
});

test("a Remoting consumer filters the messages of all protocols, and all read them as dead letters", async () => {
  await clients.create("mixed");
  await clients.create("DLQ.Mixed");
  await clients.quire.mqtt().map("#", "mixed");
  const writers = Object.entries(await clients.writers("mixed"));
  for (const [name, write] of writers)
    for (const region of ["us", "eu"]) await write({ key: "key", body: `${name} ${region}`, headers: { region } });
  await remoting.send("mixed", "remoting eu", { properties: { region: "eu" } });
  const wanted = [...writers.map(([name]) => `${name} eu`), "remoting eu"];
  const sql = { filter: "region = 'eu'", fields: { expressionType: "SQL92" } };
  const messages = await pullMessages(remoting, "mixed", wanted.length, sql);
  assert.deepEqual(
    messages.map(({ body }) => String(body)),
    wanted,
  );

  await subscribe(remoting, "Mixed", { topic: "mixed" });
  for (const message of messages)
    assert.equal((await sendBack(remoting, "Mixed", message, { delayLevel: -1 })).code, 0);
  const readers = clients.readers("DLQ.Mixed");
  for (const name of ["Quire reader or consumer group", "Stored AMQP queue", "Kafka consumer"]) {
    const got: string[] = [];
    const isDone = (): boolean => got.length >= wanted.length;
    await readers[name]?.((body) => got.push(String(body)), isDone);
    await until(isDone, name);
    assert.deepEqual(got, wanted, name);
  }
});

test("it reads and returns Kafka's compressed records, and skips and counts one that is too large", async (t) => {
  const topic = "packed";
  await clients.quire.topic(topic).create({ partitions: 1 });
  const producer = clients.kafka.producer();
  t.after(() => producer.disconnect());
  await producer.connect();
  const values = Array.from({ length: 100 }, (_, at) => String(at).padEnd(1_000));
  for (const some of [values, ["x".repeat(3_000_000)], ["last"]])
    await producer.send({ topic, compression: GZIP, messages: some.map((value) => ({ value })) });
  const messages = await pullMessages(remoting, topic, 101);
  assert.deepEqual(
    messages.map(({ body }) => String(body)),
    [...values, "last"],
  );
  assert.equal(await clients.metric("quire_rocketmq_skipped_total"), 1);
  await subscribe(remoting, "Packed", { topic });
  await sendBack(remoting, "Packed", messages[70], { delayLevel: -1 });
  assert.deepEqual((await pullFrom(remoting, "%DLQ%Packed", 0)).bodies, [values[70]]);
});

test("it gets a transaction of Kafka only after its commit", async (t) => {
  const topic = "atomic";
  await clients.quire.topic(topic).create({ partitions: 1 });
  const producer = clients.kafka.producer({ transactionalId: "writer", maxInFlightRequests: 1 });
  t.after(() => producer.disconnect());
  await producer.connect();
  for (const value of ["abort", "commit"] as const) {
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ value }] });
    assert.deepEqual((await pullFrom(remoting, topic, 0, { waitMs: 50 })).bodies, []);
    await transaction[value]();
  }
  const [message] = await pullMessages(remoting, topic, 1);
  assert.deepEqual([String(message?.body), message?.queueOffset], ["commit", 1]);
});
