/** Quire, Kafka and RabbitMQ clients exchange messages with devices. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { connect, type Message } from "amqplib";
import kafkajs, { type KafkaMessage } from "kafkajs";
import { text } from "../../../src/client/index.ts";
import { until, WAIT_MS_MAX } from "../../support/until.ts";
import { sharedCluster } from "../mqtt/support/mqtt-cluster.ts";

const cluster = sharedCluster({ kafka: true, amqp: true });

/**
 * Maps `TOPIC/#`. A device publishes to `TOPIC/up`, and two others, of which one has a persistent session, subscribe to
 * `+/down/TOPIC`.
 */
async function devicesOf(topic: string, partitions?: number) {
  const quire = await cluster().brokers.connect();
  if (partitions !== undefined) await quire.topic(topic).create({ partitions });
  await quire.mqtt().map(`${topic}/#`, topic);
  const devices = [
    await cluster().raw(2),
    await cluster().raw(3, { clientId: `lasting-${topic}`, properties: { sessionExpiryInterval: 60 } }),
  ] as const;
  for (const device of devices) await device.subscribe(`+/down/${topic}`, { qos: 2 });
  await (await cluster().raw(1, { clientId: `sensor-${topic}` })).publish(`${topic}/up`, "21", {
    properties: { userProperties: { unit: "C" } },
  });
  return {
    quire,
    key: `${topic}/down/${topic}`,
    /** Checks the next message of both subscribers. */
    async expect(payload: string) {
      const messages = await Promise.all([devices[0].receive(), devices[1].receive()]);
      for (const message of messages)
        assert.deepEqual([message.topic, String(message.payload)], [`${topic}/down/${topic}`, payload]);
      return messages[0];
    },
  };
}

async function retainedOf(name: string): Promise<string> {
  const client = await cluster().raw(1);
  await client.subscribe(name);
  return String((await client.receive()).payload);
}

test("a Quire client reads what a device publishes, and writes to the names of its topic only", async () => {
  const { quire, key, expect } = await devicesOf("native", 1);
  const topic = quire.topic("native", { serializer: text });
  const read: unknown[] = [];
  for await (const record of topic.read({ to: "latest" }))
    read.push(String(record.key), record.value, ...record.headers.map(({ key, value }) => `${key}=${value}`));
  assert.deepEqual(read, ["native/up", "21", "mqtt-qos=1", "mqtt-client-id=sensor-native", "unit=C"]);

  await topic.send("without a key");
  await topic.send("forged", { key: "other/down/native" });
  await topic.send("on", { key, headers: { by: "service" } });
  const { qos, properties } = await expect("on");
  assert.deepEqual([qos, { ...properties?.userProperties }], [1, { by: "service" }]);
  await quire.transaction(
    async (tx) => void tx.send(topic, "off", { key, headers: { "mqtt-qos": "2", "mqtt-retain": "true" } }),
  );
  assert.equal((await expect("off")).qos, 2);
  assert.equal(await retainedOf(key), "off");
});

test("kafkajs reads what a device publishes, and writes to it through any partition, compressed and in transactions", async (context) => {
  const topic = "kafka";
  const { key, expect } = await devicesOf(topic, 3);
  const kafka = new kafkajs.Kafka({
    brokers: [...cluster().brokers.kafkaAddresses],
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: WAIT_MS_MAX,
  });
  const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
  const consumer = kafka.consumer({ groupId: "readers", maxWaitTimeInMs: 100 });
  const [plain, atomic] = [
    kafka.producer({ createPartitioner }),
    kafka.producer({ createPartitioner, transactionalId: "writer", maxInFlightRequests: 1 }),
  ];
  context.after(() => Promise.all([consumer, plain, atomic].map((client) => client.disconnect())));
  await Promise.all([consumer, plain, atomic].map((client) => client.connect()));
  const read: KafkaMessage[] = [];
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void read.push(message) });
  await until(() => read.length > 0);
  assert.deepEqual([read[0]?.key, read[0]?.value, read[0]?.headers?.["unit"]].map(String), ["kafka/up", "21", "C"]);

  const { GZIP, None } = kafkajs.CompressionTypes;
  for (const [partition, compression] of [None, GZIP, GZIP].entries()) {
    await plain.send({
      topic,
      compression,
      messages: ["first", null].map((value) => ({ key, value, partition, headers: { by: "kafkajs" } })),
    });
    assert.equal((await expect("first")).properties?.userProperties?.["by"], "kafkajs");
    await expect("");
  }
  for (const end of ["commit", "abort"] as const) {
    const transaction = await atomic.transaction();
    await transaction.send({
      topic,
      compression: GZIP,
      messages: [{ key, value: end, headers: { "mqtt-retain": "true" } }],
    });
    await transaction[end]();
  }
  await plain.send({ topic, messages: [{ key, value: "last" }] });
  for (const payload of ["commit", "last"]) await expect(payload);
  assert.equal(await retainedOf(key), "commit");
});

for (const [topic, type, isAdopted] of [
  ["adopted-queue", "quorum", true],
  ["adopted-stream", "stream", true],
  ["own-stream", "stream", false],
] as const) {
  test(`amqplib reads what a device publishes, and writes to it with the name as routing key (${topic})`, async (context) => {
    const connection = await connect(`amqp://${cluster().brokers.amqpAddresses[0]}`);
    context.after(() => connection.close());
    const channel = await connection.createConfirmChannel();
    if (!isAdopted) await channel.assertQueue(topic, { arguments: { "x-queue-type": type } });
    const { key, expect } = await devicesOf(topic, isAdopted ? 1 : undefined);
    if (isAdopted) await channel.assertQueue(topic, { arguments: { "x-queue-type": type, "x-quire-topic": topic } });
    const read: (Message | null)[] = [];
    await channel.prefetch(10);
    await channel.consume(
      topic,
      (message) => read.push(message),
      type === "stream" ? { arguments: { "x-stream-offset": "first" } } : {},
    );
    await until(() => read.length > 0);
    const headers = read[0]?.properties.headers ?? {};
    assert.deepEqual([headers["quire-key"], String(read[0]?.content), headers["unit"]], [`${topic}/up`, "21", "C"]);

    await channel.assertExchange(topic, "fanout");
    await channel.bindQueue(topic, topic, "");
    const options = {
      contentType: "text/plain",
      correlationId: "7",
      persistent: true,
      headers: { by: "amqplib", "mqtt-qos": 2, "mqtt-retain": true },
    };
    channel.publish(topic, key, Buffer.from("on"), options);
    await channel.waitForConfirms();
    const { qos, properties = {} } = await expect("on");
    assert.deepEqual(
      [qos, properties.contentType, String(properties.correlationData), { ...properties.userProperties }],
      [2, "text/plain", "7", { by: "amqplib" }],
    );
    assert.equal(await retainedOf(key), "on");
  });
}
