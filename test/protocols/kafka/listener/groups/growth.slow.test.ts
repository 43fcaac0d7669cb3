import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import kafkajs from "kafkajs";
import { growthOutlook } from "../../../../../src/console/api/growth-outlook.ts";
import { FetchClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { KafkaCluster } from "../../../../support/kafka-cluster.ts";
import { until } from "../../../../support/until.ts";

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
  assert.equal((await quire.groups().describe("billing", { kafka: true })).partitions[1]?.owner, undefined);

  const end = (await orders.offsets("latest")).get(0) ?? 0;
  await until(() => partitions.length === end, "the parent is read");
  await consumer.commitOffsets([{ topic: "orders", partition: 0, offset: String(end) }]);
  await until(() => partitions.length === 2 * KEYS.length, "the child is read");
  assert.equal(partitions.indexOf(1), end);
});

test("new groups get all partitions at once: one without commits reads in order, and one at the end loses nothing", async () => {
  await using cluster = await KafkaCluster.start({ brokers: 1 });
  const orders = cluster.quire.topic("orders");
  await orders.create({ partitions: 1 });
  const sendRound = (round: number) => Promise.all(KEYS.map((key) => orders.send(round, { key })));
  for (let round = 0; round < 3; round++) await sendRound(round);
  await orders.update({ partitions: 2, keepOrder: true });
  await sendRound(3);
  // Both groups have the same client id and host.
  const kafka = new kafkajs.Kafka({ brokers: cluster.addresses, logLevel: kafkajs.logLevel.NOTHING });
  const run = async (groupId: string, fromBeginning: boolean) => {
    // Each fetch gets one batch of a partition.
    const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 50, maxBytesPerPartition: 1 });
    const seen = { fetches: 0, count: 0, rounds: KEYS.map((): number[] => []) };
    consumer.on(consumer.events.FETCH, () => seen.fetches++);
    await consumer.subscribe({ topic: "orders", fromBeginning });
    const eachMessage: kafkajs.EachMessageHandler = async ({ message }) => {
      seen.rounds[KEYS.indexOf(String(message.key))]?.push(Number(message.value));
      seen.count += 1;
    };
    await consumer.run({ autoCommit: false, eachMessage });
    await until(() => seen.fetches > 0, "it has its positions");
    return { seen, [Symbol.asyncDispose]: () => consumer.disconnect() };
  };
  await using listener = await run("listener", false);
  await using dump = await run("dump", true);
  await sendRound(4);
  await until(() => dump.seen.count >= 5 * KEYS.length && listener.seen.count >= KEYS.length, "all is read");
  assert.deepEqual(dump.seen.rounds, Array(KEYS.length).fill([0, 1, 2, 3, 4]));
  assert.deepEqual(listener.seen.rounds, Array(KEYS.length).fill([4]));
  const { unordered, notes } = await growthOutlook(cluster.quire, "orders");
  assert.deepEqual(unordered, []);
  assert.match(notes.join("\n"), /^Kafka group dump has committed no offset.*\nKafka group listener has/);
});

test("a Streams application and a consumer without a group are named, and a new group is not sent back", async () => {
  await using cluster = await KafkaCluster.start({ brokers: 1 });
  const { quire } = cluster;
  const orders = quire.topic("orders");
  await orders.create({ partitions: 1 });
  await orders.update({ partitions: 2, keepOrder: true });
  await orders.send("past", { partition: 1 });
  const kafkaOf = (clientId: string) =>
    new kafkajs.Kafka({ brokers: cluster.addresses, clientId, logLevel: kafkajs.logLevel.NOTHING });
  const run = async (groupId: string, assignor: string) => {
    const assigner: kafkajs.PartitionAssigner = (config) => {
      const { assign, protocol } = kafkajs.PartitionAssigners.roundRobin(config);
      return {
        name: assignor,
        version: 0,
        assign,
        protocol: (of) => ({ ...protocol.call({ version: 0 }, of), name: assignor }),
      };
    };
    const consumer = kafkaOf(groupId).consumer({ groupId, maxWaitTimeInMs: 50, partitionAssigners: [assigner] });
    await consumer.subscribe({ topic: "orders" });
    await consumer.run({ autoCommit: false, eachMessage: async () => {} });
    await consumer.commitOffsets([{ topic: "orders", partition: 0, offset: "0" }]);
    return { [Symbol.asyncDispose]: () => consumer.disconnect() };
  };
  await using _streams = await run("counts", "stream");
  await (await run("mails", "range"))[Symbol.asyncDispose]();
  await using _restarted = await run("mails", "range");
  const admin = kafkaOf("admin").admin();
  await using _admin = { [Symbol.asyncDispose]: () => admin.disconnect() };
  const [listed] = await admin.fetchOffsets({ groupId: "mails" });
  assert.deepEqual(
    listed?.partitions.map(({ partition }) => partition),
    [0],
  );

  const loner = await cluster.connect(1, { clientId: "loner" });
  await loner.send(FetchClient, 11, { topics: [{ topic: "orders", partitions: [{ partition: 0 }] }] });
  const named = [
    "Kafka consumers without a group: loner at 127.0.0.1",
    "Kafka Streams application counts: its state stays in the old partitions",
  ];
  // The statistics list a group only after their next measurement.
  await until(async () => isDeepStrictEqual((await growthOutlook(quire, "orders")).unordered, named), "both are named");
});
