/** The main features in partitions whose offsets pass 2^32. `OFFSET_BITS` chooses another power of two. */
import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import kafkajs from "kafkajs";
import type { CreateTopicOptions, Quire, Topic } from "../../src/client/index.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { KafkaCluster } from "../support/kafka-cluster.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import { offsetsOf } from "./copy-workload.ts";
import { numbers, sorted, untilQueue } from "./queue-workload.ts";
import { type TestCluster, until } from "./test-cluster.ts";

const BOUNDARY = 2 ** Number(process.env["OFFSET_BITS"] ?? 32);
const FIRST = BOUNDARY - 3;
/** The offsets of the first six records of a topic, which are also their values. */
const OFFSETS = numbers(6).map((at) => FIRST + at);
const END = FIRST + OFFSETS.length;

let cluster: KafkaCluster<TestCluster>;
let quire: Quire;
before(async () => {
  cluster = await KafkaCluster.startProcesses({ brokers: 1, flags: ["--retention-check-ms", "100"] });
  quire = cluster.quire;
});
const commands = new ReusedQuire();
after(() => Promise.all([commands.close(), cluster[Symbol.asyncDispose]()]));

async function highTopic(name: string, options: CreateTopicOptions = {}): Promise<Topic<number>> {
  const topic = quire.topic<number>(name);
  await topic.create({ partitions: 1, ...options });
  const writer = await quire.copier().writer({ topic: name, partition: 0 }, ["source"]);
  await writer.write({ batches: [], nextOffset: FIRST, logStartOffset: FIRST });
  return topic;
}

async function run({ addresses }: TestCluster | InProcessCluster, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await commands.run([...args, "--brokers", addresses.join()]);
  assert.equal(code, 0, stderr);
  return stdout;
}

describe("across the boundary", { concurrency: true }, () => {
  test("consumers read every record, and lookups by time find each", async () => {
    const topic = await highTopic("plain");
    for (const [at, value] of OFFSETS.entries())
      assert.equal((await topic.send(value, { timestampMs: 1_000 + at })).offset, value);
    for (const [at, offset] of OFFSETS.entries())
      assert.equal((await topic.offsets({ timestampMs: 1_000 + at })).get(0), offset);
    const handled: number[] = [];
    const consumer = await topic.consume("readers", ({ offset }) => void handled.push(offset), { from: "earliest" });
    await until("all records are handled", () => handled.length >= OFFSETS.length);
    await consumer.close();
    assert.deepEqual(handled, OFFSETS);
  });

  test("a queue group keeps the order of a key through a retry, a dead letter and a delay", async () => {
    const topic = await highTopic("jobs");
    await Promise.all(
      OFFSETS.map((value) =>
        topic.send(value, {
          key: "k",
          jobId: `${value}`,
          deduplicateMs: 3_600_000,
          delayMs: value === END - 1 ? 50 : 0,
        }),
      ),
    );
    const handled: number[] = [];
    const handle = (value: number): void => {
      handled.push(value);
      if (value === BOUNDARY) throw new Error("failed");
    };
    const worker = await topic.work("workers", handle, {
      order: "key",
      concurrency: 4,
      retries: { attempts: 2, delayMsMin: 10 },
    });
    await untilQueue(topic.queue("workers"), ({ dead }) => dead === 1 && handled.length > OFFSETS.length);
    await worker.close();
    assert.deepEqual(handled, sorted([...OFFSETS, BOUNDARY]));
  });

  test("retention carries unfinished jobs forward", async () => {
    const topic = await highTopic("carried", { settings: { retentionMs: 1_000, segmentAgeMs: 1_000 } });
    await topic.queue("late").create();
    await topic.sendAll(OFFSETS);
    await until("the records have expired", async () => (await topic.offsets("earliest")).get(0) === END);
  });

  test("compaction keeps the newest record of each key", async () => {
    const topic = await highTopic("compacted", { settings: { cleanup: "compact" } });
    await topic.sendAll(OFFSETS, { key: (value) => (value === FIRST ? "once" : "often") });
    await until("the topic is compacted", async () => (await offsetsOf(quire, "compacted")).length === 2);
    const table = await topic.table();
    assert.deepEqual(Object.fromEntries(table), { once: FIRST, often: END - 1 });
    await table.close();
  });

  test("a Kafka consumer skips an aborted transaction, and commits", async (t) => {
    const topic = await highTopic("aborted");
    const kafka = new kafkajs.Kafka({
      brokers: cluster.addresses,
      logLevel: kafkajs.logLevel.NOTHING,
      retry: { initialRetryTime: 50, retries: 20 },
    });
    const [producer, consumer] = [
      kafka.producer({ transactionalId: "writer" }),
      kafka.consumer({ groupId: "kafka", maxWaitTimeInMs: 50 }),
    ];
    const admin = kafka.admin();
    t.after(() => Promise.all([admin.disconnect(), producer.disconnect(), consumer.disconnect()]));
    await quire.transaction((tx) => tx.send(topic, FIRST));
    await Promise.all([admin.connect(), producer.connect()]);
    const transaction = await producer.transaction();
    await transaction.send({
      topic: "aborted",
      messages: OFFSETS.slice(1, -1).map((value) => ({ value: `${value}` })),
    });
    await transaction.abort();
    await quire.transaction((tx) => tx.send(topic, END - 1));
    const handled: number[] = [];
    await consumer.subscribe({ topic: "aborted", fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void handled.push(Number(message.offset)) });
    await until(
      "the group has committed",
      async () =>
        (await admin.fetchOffsets({ groupId: "kafka", topics: ["aborted"] }))[0]?.partitions[0]?.offset === `${END}`,
    );
    assert.deepEqual(handled, [FIRST, END - 1]);
  });
});

/** Checks the state that the tests above have left. */
async function checkState(client: Quire): Promise<void> {
  assert.deepEqual(await offsetsOf(client, "plain"), OFFSETS);
  for (const topic of ["compacted", "aborted"]) assert.deepEqual(await offsetsOf(client, topic), [FIRST, END - 1]);
  assert.equal((await client.copier().groupPositions("readers", [{ topic: "plain", partition: 0 }]))[0]?.offset, END);
  assert.equal((await client.topic("jobs").send(0, { jobId: `${END - 1}` })).duplicateOf, END - 1);
  assert.equal((await client.topic("jobs").queue("workers").jobs("dead"))[0]?.offset, BOUNDARY);
  const handled: number[] = [];
  const worker = await client.topic<number>("carried").work("late", (value) => void handled.push(value));
  await until("the carried jobs are done", () => handled.length >= OFFSETS.length);
  await worker.close();
  assert.deepEqual(sorted(handled), OFFSETS);
}

test("a backup restores records, commits and jobs", async () => {
  const folder = path.join(cluster.brokers.folder, "backup");
  await run(cluster.brokers, "backup", "create", folder);
  await using target = await InProcessCluster.start({ brokers: 1 });
  await run(target, "restore", folder);
  await checkState(await target.connect());
});

test("a crash keeps records, commits and jobs", async () => {
  await cluster.kill(1);
  await cluster.startAll();
  await checkState(quire);
});
