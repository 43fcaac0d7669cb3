import assert from "node:assert/strict";
import { test } from "node:test";
import kafkajs from "kafkajs";
import { growthOutlook } from "../../../../../src/console/api/growth-outlook.js";
import { KafkaCluster } from "../../../../support/kafka-cluster.js";
import { until } from "../../../../support/until.js";

const KEYS = Array.from({ length: 20 }, (_, at) => `key-${at}`);

test("a classic group that starts at the latest offset reads a child whole, after its parent", async () => {
  await using cluster = await KafkaCluster.start({ brokers: 1 });
  const { quire } = cluster;
  const orders = quire.topic("orders");
  await orders.create({ partitions: 1 });
  await quire.groups().reset("billing", { topics: ["orders"], to: "earliest", kafka: true });
  const kafka = new kafkajs.Kafka({ brokers: cluster.addresses, clientId: "shop", logLevel: kafkajs.logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  await producer.send({ topic: "orders", messages: KEYS.map((key) => ({ key, value: "old" })) });
  const { unordered } = await growthOutlook(quire, "orders");
  await producer.disconnect();
  assert.deepEqual(unordered, ["Producers that choose partitions themselves (kafka): shop at 127.0.0.1"]);
  await orders.update({ partitions: 2, keepOrder: true });
  await Promise.all(KEYS.map((key) => orders.send("new", { key })));

  const consumer = kafka.consumer({ groupId: "billing", heartbeatInterval: 100, maxWaitTimeInMs: 100 });
  // The consumer must leave before the cluster stops, or it tries to connect for ever.
  await using _ = { [Symbol.asyncDispose]: () => consumer.disconnect() };
  const partitions: number[] = [];
  await consumer.subscribe({ topic: "orders" });
  await consumer.run({ autoCommit: false, eachMessage: async ({ partition }) => void partitions.push(partition) });
  const waitOfChild = async () => (await quire.groups().describe("billing", { kafka: true })).partitions[1]?.waitsFor;
  await until(async () => partitions.length >= KEYS.length && (await waitOfChild()) !== undefined, "the child waits");
  assert.deepEqual(await waitOfChild(), { partition: 0, offset: KEYS.length, remaining: KEYS.length });
  assert.ok(!partitions.includes(1));

  const end = (await orders.offsets("latest")).get(0) ?? 0;
  await until(() => partitions.length === end, "the parent is read");
  await consumer.commitOffsets([{ topic: "orders", partition: 0, offset: String(end) }]);
  await until(() => partitions.length === 2 * KEYS.length, "the child is read");
  assert.equal(partitions.indexOf(1), end);
});
