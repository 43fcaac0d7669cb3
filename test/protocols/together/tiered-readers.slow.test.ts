import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import amqplib from "amqplib";
import kafkajs from "kafkajs";
import mqtt from "mqtt";
import { SimpleConsumer } from "rocketmq-client-nodejs";
import { KIB, MIB } from "../../../src/base/limits.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import { type Quire, text } from "../../../src/client/index.ts";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { createBackup } from "../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../src/tools/backup/destination.ts";
import { planRestore } from "../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../src/tools/backup/run-restore.ts";
import { Findings } from "../../../src/tools/mirror/findings.ts";
import { Mirror } from "../../../src/tools/mirror/mirror.ts";
import { quireSource } from "../../../src/tools/mirror/quire-source.ts";
import { topicChoice } from "../../../src/tools/mirror/topic-choice.ts";
import { MemoryStore } from "../../core/object-store/memory-store.ts";
import { until, WAIT_MS_MAX } from "../../support/until.ts";
import { ShareClient } from "../kafka/listener/share-groups/share-client.ts";
import { MqttCluster } from "../mqtt/support/mqtt-cluster.ts";
import { pullMessages, remotingOverTcp, sendBack, subscribe } from "../rocketmq/support/remoting-pulls.ts";

const topic = "history";
const VALUES = Array.from({ length: 24 }, (_, at) => `${at} `.padEnd(128 * KIB, "x"));
const SESSION = { clientId: "away", clean: false, properties: { sessionExpiryInterval: 3_600 } };
const { signal } = new AbortController();

let folder: string;
let cluster: MqttCluster;
let quire: Quire;

before(async () => {
  folder = mkdtempSync(join(tmpdir(), "quire-store-"));
  const flags = ["--tiering-store", folder, "--tiering-upload-after-ms", "100", "--retention-check-ms", "100"];
  cluster = await MqttCluster.start({ brokers: 1, kafka: true, amqp: true, rocketmq: true, remoting: true, flags });
  quire = await cluster.brokers.connect();
  await quire.topic(topic).create({ partitions: 1, settings: { segmentBytes: MIB, localRetentionMs: 1_000 } });
  await quire.mqtt().map("old/#", topic);
  const away = await cluster.connect(1, SESSION);
  await away.subscribeAsync("old/#", { qos: 1 });
  await away.endAsync();
  const publisher = await cluster.connect();
  for (const [at, value] of VALUES.entries())
    await publisher.publishAsync(`old/${at}`, value, { qos: 1, retain: at === 0 });
  await publisher.endAsync();
  await until(async () => {
    const [partition] = await quire.statistics().partitions(topic);
    return (
      partition !== undefined &&
      (partition.tier?.storedBytes ?? 0) > 3 * MIB &&
      (partition.logBytes ?? Number.NaN) < 1.5 * MIB
    );
  });
  // The restart empties all caches.
  await cluster.brokers.broker(1).stop();
  await cluster.brokers.broker(1).start();
  await cluster.untilServing(1);
});

after(async () => {
  await cluster?.[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true, force: true });
});

async function assertArrive(bodies: readonly unknown[], count = VALUES.length): Promise<void> {
  await until(() => bodies.length >= count);
  const positions = bodies.map((body) => VALUES.indexOf(String(body)));
  assert.deepEqual(positions, [...VALUES.keys()].slice(0, count));
}

async function assertIsCopy(name: string): Promise<void> {
  const bodies: unknown[] = [];
  for await (const { value } of quire.topic(name, { serializer: text }).read({ from: "earliest" }))
    if (bodies.push(value) === VALUES.length) break;
  await assertArrive(bodies);
}

test("a Kafka consumer gets the records that only the store has", async (t) => {
  const kafka = new kafkajs.Kafka({
    brokers: [...cluster.brokers.kafkaAddresses],
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: WAIT_MS_MAX,
  });
  const consumer = kafka.consumer({ groupId: "kafka", maxWaitTimeInMs: 100 });
  t.after(() => consumer.disconnect());
  const bodies: unknown[] = [];
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void bodies.push(message.value) });
  await assertArrive(bodies);
});

test("a Kafka share consumer gets them", async (t) => {
  const member = new ShareClient({ brokers: cluster.brokers.kafkaAddresses, clock: systemClock }, topic);
  t.after(() => member.kafka.close());
  await member.configure("share.record.lock.duration.ms", "3600000");
  await member.configure("share.auto.offset.reset", "earliest");
  await until(async () => (await member.heartbeat(0)).assignment?.topicPartitions.length === 1);
  await member.kafka.refresh();
  const bodies = (await member.kafka.retrying(() => member.take(VALUES.length))).map((record) =>
    record.replace(/^\d+:|#1$/g, ""),
  );
  await assertArrive(bodies.sort((a, b) => VALUES.indexOf(a) - VALUES.indexOf(b)));
});

test("an AMQP consumer gets them", async (t) => {
  const connection = await amqplib.connect(`amqp://${cluster.brokers.amqpAddresses[0]}`);
  t.after(() => connection.close());
  const channel = await connection.createChannel();
  const bodies: unknown[] = [];
  await channel.assertQueue("queue", { arguments: { "x-quire-topic": topic } });
  await channel.consume("queue", (message) => bodies.push(message?.content), { noAck: true });
  await assertArrive(bodies);
});

test("an MQTT session gets them, and a new subscription the retained one", async (t) => {
  const [bodies, retained]: [unknown[], unknown[]] = [[], []];
  const back = mqtt
    .connect(`mqtt://${cluster.address(1)}`, { protocolVersion: 5, ...SESSION })
    .on("message", (_, body) => bodies.push(body));
  t.after(() => back.endAsync(true));
  await (await cluster.connect()).on("message", (_, body) => retained.push(body)).subscribeAsync("old/#");
  await assertArrive(bodies);
  await assertArrive(retained, 1);
});

test("a RocketMQ consumer gets them", async (t) => {
  const options = {
    endpoints: cluster.brokers.rocketmqAddresses.join(),
    namespace: "",
    requestTimeout: 30_000,
    logger: { info() {}, warn() {}, error() {} },
  };
  const consumer = new SimpleConsumer({ ...options, consumerGroup: "Rockets", subscriptions: new Map([[topic, "*"]]) });
  await consumer.startup();
  t.after(() => consumer.shutdown());
  const bodies: string[] = [];
  while (bodies.length < VALUES.length)
    bodies.push(...(await consumer.receive(8, WAIT_MS_MAX)).map(({ body }) => String(body)));
  await assertArrive(bodies.sort((a, b) => VALUES.indexOf(a) - VALUES.indexOf(b)));
});

test("a Remoting consumer gets them, and can return one", async (t) => {
  const client = remotingOverTcp(cluster.brokers.remotingAddresses[0]);
  t.after(() => client.close());
  const messages = await pullMessages(client, topic, VALUES.length);
  await assertArrive(messages.map(({ body }) => body));
  await subscribe(client, "Pullers", { topic });
  assert.equal((await sendBack(client, "Pullers", messages[0], { delayLevel: -1 })).code, 0);
});

test("a table has them", async () => {
  await using table = await quire.topic(topic, { serializer: text }).table();
  await assertArrive(VALUES.map((_, at) => table.get(`old/${at}`)));
});

test("a restored backup has them", async () => {
  const destination = new Destination(new MemoryStore());
  await createBackup(quire, destination, { topics: [topic], full: true, stateKinds, signal });
  const choices = {
    topics: [topic],
    renames: new Map([[topic, "restored"]]),
    stateKinds,
    replicasMax: 1,
    groups: false,
    access: false,
  };
  await runRestore(
    quire,
    destination,
    await planRestore(quire, destination, await pointAt(destination, Number.POSITIVE_INFINITY), choices),
    { signal },
  );
  await assertIsCopy("restored");
});

test("a mirror copies them", async (t) => {
  const source = quireSource({ source: quire, target: quire, stateKinds });
  const choice = topicChoice({ topics: [topic], exclude: [], groups: [], prefix: "copy." });
  const mirror = new Mirror({
    source,
    target: quire,
    choice,
    followsSettings: true,
    clock: systemClock,
    findings: new Findings(() => {}),
  });
  t.after(() => mirror.stop());
  await mirror.followTopics(true);
  await assertIsCopy(`copy.${topic}`);
});
