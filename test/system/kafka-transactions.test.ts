/** The transactions of an independent Kafka client, as Kafka's and Quire's readers see them. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import kafkajs, { type Kafka, type Producer, type Transaction } from "kafkajs";
import type { ReadOptions } from "../../src/client/index.ts";
import { ErrorCode } from "../../src/protocols/kafka/protocol/error-codes.ts";
import { AddOffsetsToTxnClient } from "../../src/protocols/kafka/tools/wire-client/generated/add-offsets-to-txn.ts";
import { AddPartitionsToTxnClient } from "../../src/protocols/kafka/tools/wire-client/generated/add-partitions-to-txn.ts";
import { EndTxnClient } from "../../src/protocols/kafka/tools/wire-client/generated/end-txn.ts";
import { FindCoordinatorClient } from "../../src/protocols/kafka/tools/wire-client/generated/find-coordinator.ts";
import { InitProducerIdClient } from "../../src/protocols/kafka/tools/wire-client/generated/init-producer-id.ts";
import { OffsetFetchClient } from "../../src/protocols/kafka/tools/wire-client/generated/offset-fetch.ts";
import { TxnOffsetCommitClient } from "../../src/protocols/kafka/tools/wire-client/generated/txn-offset-commit.ts";
import type { KafkaConnection } from "../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { KafkaCluster } from "../support/kafka-cluster.ts";
import { until, WAIT_MS_MAX } from "../support/until.ts";
import type { TestCluster } from "./test-cluster.ts";

const MINUTES_MS = 600_000;
const RETRY = { initialRetryTime: 50, maxRetryTime: 300, retries: 400 };
let cluster: KafkaCluster<TestCluster>;
let kafka: Kafka;
const clients: { disconnect(): Promise<void> }[] = [];

before(async () => {
  cluster = await KafkaCluster.startProcesses();
  kafka = new kafkajs.Kafka({
    brokers: cluster.addresses,
    connectionTimeout: WAIT_MS_MAX,
    retry: RETRY,
    logLevel: kafkajs.logLevel.NOTHING,
  });
  for (const name of ["plain", "ends", "fenced", "late", "operated", "input", "killed"])
    await cluster.quire.topic(name).create({ partitions: 1 });
});
after(async () => {
  await Promise.all(clients.map((client) => client.disconnect()));
  await cluster[Symbol.asyncDispose]();
});

async function connect(transactionalId: string | undefined, transactionTimeout = MINUTES_MS): Promise<Producer> {
  const producer = kafka.producer({
    ...(transactionalId !== undefined && { transactionalId }),
    ...{
      transactionTimeout,
      idempotent: true,
      maxInFlightRequests: 1,
      retry: RETRY,
      createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
    },
  });
  clients.push(producer);
  await producer.connect();
  return producer;
}

const send = (by: Pick<Transaction, "send">, topic: string, value: number) =>
  by.send({ topic, messages: [{ value: String(value) }] });

async function begin(producer: Producer, topic: string, value: number): Promise<Transaction> {
  const transaction = await producer.transaction();
  await send(transaction, topic, value);
  return transaction;
}

/** Waits for the open transactions of the topic. */
async function read(topic: string, options: ReadOptions = {}): Promise<number[]> {
  const values: number[] = [];
  for await (const { value } of cluster.quire.topic<number>(topic).read({ to: "latest", ...options }))
    values.push(value);
  return values;
}

async function coordinatorOf(kind: "group" | "transaction", key: string): Promise<number> {
  const connection = await cluster.connect();
  let nodeId = -1;
  await until(async () => {
    ({ nodeId } = await connection.send(FindCoordinatorClient, 3, { key, keyType: kind === "group" ? 0 : 1 }));
    return nodeId > 0;
  });
  return nodeId;
}

const PASSING: readonly number[] = [
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.CONCURRENT_TRANSACTIONS,
];

/** Returns the first lasting error code of a request to a coordinator. */
async function ask(
  kind: "group" | "transaction",
  key: string,
  request: (connection: KafkaConnection) => Promise<number | undefined>,
): Promise<number> {
  let code = -1;
  await until(async () => {
    code = (await request(await cluster.connect(await coordinatorOf(kind, key)))) ?? -1;
    return !PASSING.includes(code);
  });
  return code;
}

async function stableOffsetOf(groupId: string): Promise<[errorCode: number, offset: number | undefined]> {
  let offset: number | undefined;
  const code = await ask("group", groupId, async (connection) => {
    const answer = await connection.send(OffsetFetchClient, 7, {
      groupId,
      topics: [{ name: "input", partitionIndexes: [0] }],
      requireStable: true,
    });
    offset = answer.topics[0]?.partitions[0]?.committedOffset;
    return answer.errorCode || answer.topics[0]?.partitions[0]?.errorCode;
  });
  return [code, offset];
}

const offsets = (consumerGroupId: string, offset: number) => ({
  consumerGroupId,
  topics: [{ topic: "input", partitions: [{ partition: 0, offset: String(offset) }] }],
});

test("an idempotent producer gets an id and writes", async () => {
  const producer = await connect(undefined);
  for (const value of [1, 2]) await send(producer, "plain", value);
  assert.deepEqual(await read("plain"), [1, 2]);
});

test("readers of both protocols and queue workers get the committed transactions of one producer, and not its aborted ones", async () => {
  const jobs: number[] = [];
  await using _worker = await cluster.quire
    .topic<number>("ends")
    .work("workers", (value) => void jobs.push(value), { from: "earliest" });
  const producer = await connect("Any text / \u00e9");
  for (const value of [1, 2, 3, 4, 5])
    await (await begin(producer, "ends", value))[value % 2 === 1 ? "commit" : "abort"]();
  assert.deepEqual(
    [await read("ends"), await read("ends", { isolation: "uncommitted" })],
    [
      [1, 3, 5],
      [1, 2, 3, 4, 5],
    ],
  );
  const consumer = kafka.consumer({ groupId: "readers", maxWaitTimeInMs: 100 });
  clients.push(consumer);
  const values: number[] = [];
  await consumer.subscribe({ topic: "ends", fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void values.push(Number(message.value)) });
  await until(() => values.includes(5));
  await consumer.disconnect();
  assert.deepEqual(values, [1, 3, 5]);
  await until(() => [1, 3, 5].every((value) => jobs.includes(value)));
  assert.deepEqual([...new Set(jobs)].sort(), [1, 3, 5]);
});

test("a new instance aborts the transaction of the old one, which can neither write nor commit", async () => {
  const old = await begin(await connect("rivals"), "fenced", 1);
  const next = await begin(await connect("rivals"), "fenced", 2);
  await assert.rejects(send(old, "fenced", 3), { type: "INVALID_PRODUCER_EPOCH" });
  await assert.rejects(old.commit(), { type: "INVALID_PRODUCER_EPOCH" });
  await next.commit();
  assert.deepEqual(await read("fenced", { isolation: "uncommitted" }), [1, 2]);
  assert.deepEqual(await read("fenced"), [2]);
});

test("a transaction is aborted at its timeout", async () => {
  const transaction = await (await connect("slow", 500)).transaction();
  // On a busy machine, the timeout may come before the batch.
  await send(transaction, "late", 1).catch(() => {});
  assert.deepEqual(await read("late"), []);
  await assert.rejects(transaction.commit(), { type: "INVALID_PRODUCER_EPOCH" });
});

test("an operator finds an open transaction by its transactional id, and aborts it", async () => {
  const transaction = await begin(await connect("stuck"), "operated", 1);
  const listed = (await cluster.quire.transactions().list()).open.find(({ description }) => description === "stuck");
  assert.deepEqual([listed?.records, listed?.timeoutMs], [1, MINUTES_MS]);
  assert.equal(await cluster.quire.transactions().abort(listed?.id ?? ""), "aborted");
  assert.deepEqual(await read("operated"), []);
  await assert.rejects(transaction.commit(), { type: "INVALID_PRODUCER_EPOCH" });
});

test("an offset is unstable while a transaction holds it, and counts only after a commit", async () => {
  const producer = await connect("copier");
  for (const [offset, ending] of [
    [7, "commit"],
    [9, "abort"],
  ] as const) {
    const transaction = await producer.transaction();
    await transaction.sendOffsets(offsets("copiers", offset));
    assert.deepEqual(await stableOffsetOf("copiers"), [ErrorCode.UNSTABLE_OFFSET_COMMIT, -1]);
    await transaction[ending]();
    await until(async () => (await stableOffsetOf("copiers"))[0] === ErrorCode.NONE);
    assert.deepEqual(await stableOffsetOf("copiers"), [ErrorCode.NONE, 7]);
  }
});

test("each instance of a client that sends the producer id 0 instead of -1 gets a new epoch", async () => {
  const request = { transactionalId: "zero", transactionTimeoutMs: 1_000, producerId: 0, producerEpoch: 0 };
  const epochs: number[] = [];
  const init = () =>
    ask("transaction", request.transactionalId, async (connection) => {
      const { errorCode, producerEpoch } = await connection.send(InitProducerIdClient, 4, request);
      if (errorCode === ErrorCode.NONE) epochs.push(producerEpoch);
      return errorCode;
    });
  assert.deepEqual([await init(), await init(), new Set(epochs).size], [ErrorCode.NONE, ErrorCode.NONE, 2]);
});

test("wrong requests get the codes that Kafka's clients expect", async () => {
  const transactionalId = "raw";
  const coordinator = (request: Parameters<typeof ask>[2]) => ask("transaction", transactionalId, request);
  let instance = { producerId: -1, producerEpoch: -1 };
  const init = (transactionTimeoutMs: number) =>
    coordinator(async (connection) => {
      const { errorCode, producerId, producerEpoch } = await connection.send(InitProducerIdClient, 4, {
        transactionalId,
        transactionTimeoutMs,
      });
      instance = { producerId, producerEpoch };
      return errorCode;
    });
  const end = (change: object) =>
    coordinator(
      async (connection) =>
        (await connection.send(EndTxnClient, 3, { transactionalId, ...instance, committed: true, ...change }))
          .errorCode,
    );
  const hold = (change: object) =>
    ask("group", "raw", async (connection) => {
      const topics = [{ name: "input", partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
      return (
        await connection.send(TxnOffsetCommitClient, 3, {
          transactionalId,
          groupId: "raw",
          ...instance,
          topics,
          ...change,
        })
      ).topics[0]?.partitions[0]?.errorCode;
    });
  assert.deepEqual(
    [await init(900_001), await init(MINUTES_MS)],
    [ErrorCode.INVALID_TRANSACTION_TIMEOUT, ErrorCode.NONE],
  );
  let added: number[] = [];
  await coordinator(async (connection) => {
    const { resultsByTopicV3AndBelow } = await connection.send(AddPartitionsToTxnClient, 3, {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: instance.producerId,
      v3AndBelowProducerEpoch: instance.producerEpoch,
      v3AndBelowTopics: [{ name: "input", partitions: [0, 1] }],
    });
    added = resultsByTopicV3AndBelow[0]?.resultsByPartition.map(({ partitionErrorCode }) => partitionErrorCode) ?? [];
    return added[0];
  });
  assert.deepEqual(added, [ErrorCode.OPERATION_NOT_ATTEMPTED, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]);
  assert.deepEqual(
    [await end({}), await end({ producerEpoch: 9 }), await end({ producerId: 2 ** 40 }), await hold({})],
    [
      ErrorCode.INVALID_TXN_STATE,
      ErrorCode.PRODUCER_FENCED,
      ErrorCode.INVALID_PRODUCER_ID_MAPPING,
      ErrorCode.INVALID_TXN_STATE,
    ],
  );
  await coordinator(
    async (connection) =>
      (await connection.send(AddOffsetsToTxnClient, 3, { transactionalId, ...instance, groupId: "raw" })).errorCode,
  );
  assert.equal(await hold({ memberId: "gone", generationIdOrMemberEpoch: 3 }), ErrorCode.UNKNOWN_MEMBER_ID);
  assert.deepEqual([await end({}), await end({})], [ErrorCode.NONE, ErrorCode.NONE]);
});

test("a transaction continues and commits after its coordinator and the leader of its partition were killed", async () => {
  const transaction = await begin(await connect("survivor"), "killed", 1);
  await transaction.sendOffsets(offsets("survivors", 5));
  for (const victim of [() => coordinatorOf("transaction", "survivor"), () => cluster.leaderOf("killed")]) {
    const nodeId = await victim();
    await cluster.kill(nodeId);
    await cluster.restart(nodeId);
  }
  await send(transaction, "killed", 2);
  await transaction.commit();
  assert.deepEqual(await read("killed"), [1, 2]);
  await until(async () => (await stableOffsetOf("survivors"))[1] === 5);
});
