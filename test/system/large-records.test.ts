/** Large records on real sockets, in every protocol. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, type TestContext, test } from "node:test";
import { credentials } from "@grpc/grpc-js";
import kafkajs from "kafkajs";
import { bytes, connect, type Quire, type Topic } from "quiremq";
import { limits, MIB } from "../../src/base/limits.ts";
import { stateKinds } from "../../src/installed/state-kinds.ts";
import { createBackup } from "../../src/tools/backup/create-backup.ts";
import { Destination } from "../../src/tools/backup/destination.ts";
import { planRestore } from "../../src/tools/backup/restore-plan.ts";
import { pointOf } from "../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../src/tools/backup/run-restore.ts";
import { MemoryStore } from "../core/object-store/memory-store.ts";
import { STEADY_LEADERS } from "../support/in-process-cluster.ts";
import { KafkaCluster } from "../support/kafka-cluster.ts";
import { digest, LARGE_BYTES, LARGE_TOPIC, largeValue } from "../support/large-values.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import { SecuredCluster } from "../support/secured-cluster.ts";
import { type Message, Stubs, until } from "../support/stubs.ts";
import { WAIT_MS_MAX } from "../support/until.ts";
import { startCoordinators } from "./start-coordinators.ts";

const { Kafka, Partitioners, logLevel } = kafkajs;
const LARGEST = largeValue(1, 16 * MIB);
const VALUE = LARGEST.subarray(0, LARGE_BYTES);
/** Without a deadline, a call would race the broker's default of 10 s, which these tests are not about. */
const PATIENT = { deadlineMs: WAIT_MS_MAX };
let cluster: KafkaCluster;

before(async () => {
  cluster = await KafkaCluster.start({ flags: STEADY_LEADERS });
  await startCoordinators(cluster.brokers);
});
after(() => cluster[Symbol.asyncDispose]());

/** Returns a new topic, and the address of a broker that does not lead it. */
async function create(name: string): Promise<{ topic: Topic<Uint8Array>; other: string }> {
  const topic = cluster.quire.topic(name, { serializer: bytes });
  await topic.create({ ...LARGE_TOPIC, partitions: 1 });
  return { topic, other: cluster.brokers.broker(((await cluster.leaderOf(name)) % 3) + 1).address };
}

function stubsAt(context: TestContext, address: string): Stubs {
  const stubs = new Stubs(address, { "grpc.max_receive_message_length": limits.largeMessageBytes });
  context.after(() => stubs.close());
  return stubs;
}

async function digestsIn(quire: Quire, name: string): Promise<string[]> {
  const digests: string[] = [];
  for await (const { value } of quire.topic(name, { serializer: bytes }).read({ from: "earliest", to: "latest" }))
    digests.push(digest(value));
  return digests;
}

test("a generated client appends 16 MiB through a broker that does not lead, and gets it from Fetch, Follow and Take", async (context) => {
  const { topic, other } = await create("generated");
  const stubs = stubsAt(context, other);
  await topic.queue("workers").create();

  await stubs.ask("ProduceService.Append", { topic: topic.name, records: [{ value: LARGEST }] }, PATIENT);

  const { batches } = await stubs.ask("FetchService.Fetch", { topic: topic.name }, PATIENT);
  assert.ok(batches[0].records.subarray(-LARGEST.length).equals(LARGEST));
  const follow = stubs.open("FetchService.Follow", { topic: topic.name, offsets: { 0: 0 } });
  const followed = (): Message[] => follow.received.flatMap(({ records }) => records);
  await until(() => followed().length > 0 || follow.ended !== undefined);
  const { jobs } = await stubs.ask("QueueService.Take", { topic: topic.name, group: "workers", maxWaitMs: 30_000 });
  assert.deepEqual([digest(followed()[0]?.value), digest(jobs[0]?.value)], [digest(LARGEST), digest(LARGEST)]);
});

test("Send, Transact and a client with one address write large records", async (context) => {
  const { topic, other } = await create("relayed");
  const stubs = stubsAt(context, other);
  const send = stubs.open("ProduceService.Send");
  send.send({ topic: topic.name, records: [{ value: VALUE, job: { priority: 1 } }] });
  assert.equal((await send.next()).error, null);
  const topics = [{ topic: topic.name, records: [{ value: VALUE }] }];
  await stubs.ask("TransactionService.Transact", { topics }, PATIENT);
  await using tunnelled = await connect({ brokers: [other], direct: false });
  await tunnelled.topic(topic.name, { serializer: bytes }).send(VALUE);

  assert.deepEqual(await digestsIn(tunnelled, topic.name), [VALUE, VALUE, VALUE].map(digest));
});

test("a Kafka client asks with max.message.bytes, and exchanges 16 MiB with Quire's client", async () => {
  const kafka = new Kafka({ brokers: cluster.addresses, logLevel: logLevel.NOTHING });
  const [admin, producer, consumer] = [
    kafka.admin(),
    kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner }),
    kafka.consumer({ groupId: "g", maxWaitTimeInMs: 100 }),
  ];
  const received: string[] = [];
  try {
    await Promise.all([admin, producer, consumer].map((each) => each.connect()));
    await admin.createTopics({
      waitForLeaders: false,
      topics: [{ topic: "kafka", numPartitions: 1, configEntries: [{ name: "max.message.bytes", value: "50000000" }] }],
    });
    await cluster.leaderOf("kafka");
    await producer.send({ topic: "kafka", messages: [{ value: LARGEST }] });
    await cluster.quire.topic("kafka", { serializer: bytes }).send(LARGEST);
    await consumer.subscribe({ topic: "kafka", fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void received.push(digest(message.value)) });
    await until(() => received.length === 2);
  } finally {
    await Promise.all([admin, producer, consumer].map((each) => each.disconnect()));
  }
  assert.deepEqual(
    [received, await digestsIn(cluster.quire, "kafka")],
    new Array(2).fill([LARGEST, LARGEST].map(digest)),
  );
});

test("the command line creates a topic for large records, writes and reads one, and a backup restores both", async () => {
  await using commands = new ReusedQuire();
  const run = async (args: string[], input = ""): Promise<string> => {
    const { code, stdout, stderr } = await commands.run([...args, "--brokers", cluster.brokers.broker(1).address], {
      input,
    });
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const line = "x".repeat(LARGE_BYTES);
  await run(["topic", "create", "lines", "--partitions", "1", "--record-size", "10MiB"]);
  assert.match(await run(["topic", "describe", "lines"]), /largest record +10 MiB/);
  await run(["produce", "lines"], line);

  const { signal } = new AbortController();
  const destination = new Destination(new MemoryStore());
  const { manifest } = await createBackup(cluster.quire, destination, {
    topics: ["lines"],
    full: false,
    stateKinds,
    signal,
  });
  const choice = {
    topics: [],
    renames: new Map([["lines", "restored"]]),
    stateKinds,
    replicasMax: 1,
    groups: false,
    access: false,
  };
  await runRestore(
    cluster.quire,
    destination,
    await planRestore(cluster.quire, destination, pointOf(manifest), choice),
    { signal },
  );

  assert.ok((await run(["consume", "restored", "--from", "earliest", "--count", "1"])).includes(line));
});

test("with logins, the first request of a connection may be large, and one without a login is refused", async (context) => {
  await using secured = await SecuredCluster.start();
  const admin = await secured.connect({ tls: secured.adminTls });
  await secured.untilComplete(admin);
  await admin.topic("files").create({ ...LARGE_TOPIC, partitions: 1, replicas: 1 });
  const append = (...files: string[]): Promise<Message> => {
    const [key, cert] = files.map((file) => readFileSync(file));
    const stubs = new Stubs(
      secured.addresses[0] as string,
      {},
      credentials.createSsl(readFileSync(secured.caFile), key, cert),
    );
    context.after(() => stubs.close());
    return stubs.ask("ProduceService.Append", { topic: "files", records: [{ value: VALUE }] }, PATIENT);
  };

  await assert.rejects(append(), { status: "UNAUTHENTICATED" });
  assert.equal((await append(secured.adminTls.keyFile, secured.adminTls.certFile)).records[0].offset, 0);
});

// Compression runs on real threads, which simulated time does not wait for.
test("a compressed large record reaches a reader with a filter, and a worker", async () => {
  const { other } = await create("compressed");
  await using quire = await connect({ brokers: [other], compression: "lz4" });
  const topic = quire.topic("compressed", { serializer: bytes });
  const value = Buffer.alloc(LARGE_BYTES, "abc");
  await topic.send(value, { key: "a" });
  const received: string[] = [];
  for await (const record of topic.read({ from: "earliest", to: "latest", filter: { key: "a" } }))
    received.push(digest(record.value));
  await topic.work("workers", (job) => void received.push(digest(job)));
  await until(() => received.length === 2);
  assert.deepEqual(received, [digest(value), digest(value)]);
});
