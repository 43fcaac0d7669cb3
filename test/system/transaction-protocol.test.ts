/** Transactions as a program in another language uses them: with generated stubs, through any broker. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Quire, ReadOptions } from "../../src/client/index.ts";
import { InProcessCluster, STEADY_LEADERS } from "../support/in-process-cluster.ts";
import { type Message, Stubs } from "../support/stubs.ts";
import { startCoordinators } from "./start-coordinators.ts";
import { until } from "./test-cluster.ts";

const MINUTES_MS = 600_000;
let cluster: InProcessCluster;
let quire: Quire;
let brokers: Stubs[];
let calls = 0;
before(async () => {
  cluster = await InProcessCluster.start({ flags: STEADY_LEADERS });
  await startCoordinators(cluster);
  quire = await cluster.connect();
  brokers = cluster.addresses.map((address) => new Stubs(address));
});
after(async () => {
  for (const stubs of brokers) stubs.close();
  await cluster[Symbol.asyncDispose]();
});

/** Asks the brokers in turn, so that most requests are forwarded. */
const ask = (name: string, request: object): Promise<Message> => (brokers[calls++ % 3] as Stubs).ask(name, request);
const recordsOf = (...values: number[]) => values.map((value) => ({ value: Buffer.from(String(value)) }));
const create = (...names: string[]) => Promise.all(names.map((name) => quire.topic(name).create()));

async function read(topic: string, options: ReadOptions = {}, client = quire): Promise<number[]> {
  const values: number[] = [];
  for await (const { value } of client.topic<number>(topic).read({ to: "latest", ...options })) values.push(value);
  return values;
}

async function begin(registration: object = {}) {
  const { producerId } = await ask("TransactionService.RegisterProducer", {
    timeoutMs: MINUTES_MS,
    description: "a test",
    ...registration,
  });
  const participants: number[] = [];
  return {
    producerId,
    async write(topic: string, records: object[]): Promise<void> {
      participants.push(
        (await ask("ProduceService.Append", { topic, partition: 0, records, producerId, transactional: true }))
          .participant,
      );
    },
    async hold(progress: object): Promise<Message> {
      const [result] = (await ask("TransactionService.AddProgress", { producerId, progress })).results;
      if (result.error === null) participants.push(result.participant);
      return result;
    },
    end: async (commit: boolean): Promise<boolean> =>
      (await ask("TransactionService.EndTransaction", { producerId, commit, participants })).committed,
  };
}

test("readers wait for an open transaction, which is listed, and get its records after the commit", async () => {
  await create("waiting-a", "waiting-b");
  const tx = await begin();
  await tx.write("waiting-a", recordsOf(1, 2));
  await tx.write("waiting-b", recordsOf(3));
  await quire.topic("waiting-a").send(4);
  const fetched = await ask("FetchService.Fetch", { topic: "waiting-a" });
  assert.deepEqual([fetched.batches, fetched.highWatermark], [[], 0]);
  for (const _ of brokers)
    assert.equal((await ask("FetchService.Fetch", { topic: "waiting-a", uncommitted: true })).nextOffset, 3);
  assert.deepEqual(await read("waiting-a", { isolation: "uncommitted" }), [1, 2, 4]);
  const listed = (await quire.transactions().list()).open.find(({ id }) => id === `${tx.producerId}-0`);
  assert.deepEqual(
    [listed?.description, listed?.records, listed?.partitionCount, listed?.timeoutMs],
    ["a test", 3, 2, MINUTES_MS],
  );
  const reading = read("waiting-a");
  assert.deepEqual([await tx.end(true), await tx.end(true), await tx.end(false)], [true, true, true]);
  assert.deepEqual([await reading, await read("waiting-b")], [[1, 2, 4], [3]]);
});

test("Transact reports a duplicate job id through every broker, but not that of an aborted transaction", async () => {
  await create("ids");
  const records = [{ value: Buffer.from("1"), job: { jobId: "a" } }];
  const aborted = await begin();
  await aborted.write("ids", records);
  await aborted.end(false);
  const { offset, duplicateOf } = await quire.topic("ids").send(1, { jobId: "a" });
  assert.equal(duplicateOf, undefined);
  for (const _ of brokers)
    assert.equal(
      (await ask("TransactionService.Transact", { topics: [{ topic: "ids", records }] })).records[0].duplicateOf,
      offset,
    );
});

test("aborted records reach no reader, consumer or worker, and count in no lag", async () => {
  await create("aborted");
  const topic = quire.topic<number>("aborted");
  await topic.queue("early").create();
  const [first, last] = [await begin(), await begin()];
  await first.write("aborted", [...recordsOf(1), { value: Buffer.from("2"), job: { priority: 5 } }]);
  await topic.send(3);
  await last.write("aborted", recordsOf(4));
  assert.equal(await first.end(false), false);
  assert.equal(await quire.transactions().abort(`${last.producerId}-0`), "aborted");
  await assert.rejects(last.end(true), { reason: "TRANSACTION_ABORTED" });
  assert.deepEqual(await read("aborted"), [3]);

  await quire.groups().reset("readers", { topics: ["aborted"], to: "earliest" });
  assert.equal((await quire.groups().describe("readers")).partitions[0]?.lag, 1);
  const handled: number[] = [];
  await using consumer = await topic.consume("readers", ({ value }) => handled.push(value));
  await until("the consumer has passed the aborted records", () => consumer.assignment()[0]?.committed === 4);
  for (const group of ["early", "late"]) {
    await using _worker = await topic.work(group, (value) => handled.push(value));
    await until("the job is done", async () => (await topic.queue(group).describe()).totals.done === 1);
    assert.equal((await topic.queue(group).describe()).waiting, 0);
  }
  assert.deepEqual(handled, [3, 3, 3]);
});

test("the timeout ends an abandoned transaction, and a batch that arrives after the end holds up nobody", async () => {
  await create("abandoned", "late");
  const tx = await begin({ timeoutMs: 100 });
  await tx.write("abandoned", recordsOf(1));
  await quire.topic("abandoned").send(2);
  assert.deepEqual(await read("abandoned"), [2]);
  await assert.rejects(tx.end(true), { reason: "TRANSACTION_ABORTED", message: /100 ms \(timeout_ms\)/ });
  const ended = await begin();
  await ended.end(false);
  await ended.write("late", recordsOf(3));
  assert.deepEqual(await read("late"), []);
});

test("the next transaction of a producer is aborted when its stream has ended", async () => {
  await create("orphaned");
  const { producerId, coordinator } = await ask("TransactionService.RegisterProducer", { timeoutMs: MINUTES_MS });
  const stream = (brokers[coordinator.nodeId - 1] as Stubs).open("TransactionService.EndTransactions");
  stream.send({ correlationId: 7 });
  assert.match((await stream.next()).error.message, /request is missing/);
  stream.send({ correlationId: 8, request: { producerId }, abortAfterStream: true });
  const { correlationId, response } = await stream.next();
  assert.deepEqual([correlationId, response.committed], [8, false]);
  await ask("ProduceService.Append", {
    topic: "orphaned",
    partition: 0,
    records: recordsOf(1),
    producerId,
    producerEpoch: 1,
    transactional: true,
  });
  stream.call.cancel();
  assert.deepEqual(await read("orphaned"), []);
});

test("a client recovers after somebody else has aborted a much later epoch of its producer", async () => {
  await create("disturbed");
  const client = await cluster.connect();
  const send = (value: number) => client.transaction((each) => each.send(client.topic("disturbed"), value));
  // The client changes its timeout, and with it its producer, until it has measured some transactions.
  const values = Array.from({ length: 30 }, (_, value) => value);
  for (const value of values) await send(value);
  const { batches } = await ask("FetchService.Fetch", { topic: "disturbed", uncommitted: true });
  await ask("TransactionService.EndTransaction", { producerId: batches.at(-1).producerId, epoch: 1_000_000 });
  await send(30);
  assert.deepEqual(await read("disturbed"), [...values, 30]);
});

test("a new instance of a name fences the transactions of the earlier one", async () => {
  await create("fenced");
  const { producerId: namedProducerId, epoch: namedProducerEpoch } = await ask("ProduceService.InitProducer", {
    name: "billing",
  });
  const tx = await begin({ namedProducerId, namedProducerEpoch });
  await tx.write("fenced", recordsOf(1));
  const [second, third] = [
    await cluster.connect({ producer: "billing" }),
    await cluster.connect({ producer: "billing" }),
  ];
  const send = (client: Quire, value: number) => client.transaction((each) => each.send(client.topic("fenced"), value));
  await send(second, 2);
  await assert.rejects(tx.end(true), { reason: "PRODUCER_FENCED" });
  await assert.rejects(begin({ namedProducerId, namedProducerEpoch }), { reason: "PRODUCER_FENCED" });
  await send(third, 3);
  await assert.rejects(send(second, 4), { reason: "PRODUCER_FENCED" });
  assert.deepEqual(await read("fenced"), [2, 3]);
});

test("Transact commits records with an offset, and a repeated request changes nothing", async () => {
  await create("input", "output-a", "output-b");
  await quire.topic("input").sendAll([1, 2]);
  const request = {
    topics: ["output-a", "output-b", "output-a"].map((topic, at) => ({ topic, records: recordsOf(at) })),
    progress: { offsets: [{ group: "plain", topic: "input", offset: 2, firstOffset: 0 }] },
  };
  const { records } = await ask("TransactionService.Transact", request);
  assert.deepEqual(
    records.map(({ offset }: Message) => offset),
    [0, 0, 1],
  );
  await assert.rejects(ask("TransactionService.Transact", request), { reason: "ALREADY_PROCESSED" });
  assert.deepEqual([await read("output-a"), await read("output-b")], [[0, 2], [1]]);
  assert.equal((await quire.groups().describe("plain")).partitions[0]?.committed, 2);
});

test("a held job cannot be settled; it runs again after an abort, and is done after a commit", async () => {
  await create("jobs", "results");
  await quire.topic("jobs").send(1);
  const take = async (): Promise<Message> =>
    (await ask("QueueService.Take", { topic: "jobs", group: "takers", leaseMs: MINUTES_MS, maxWaitMs: 60_000 }))
      .jobs[0];
  const first = await take();
  const tx = await begin();
  assert.equal((await tx.hold({ jobTokens: [first.token] })).error, null);
  await assert.rejects(ask("QueueService.Settle", { results: [{ token: first.token }] }), { reason: "LEASE_LOST" });
  await tx.end(false);
  const second = await take();
  const finish = ({ token, attempt }: Message) =>
    ask("TransactionService.Transact", {
      topics: [{ topic: "results", records: recordsOf(attempt) }],
      progress: { jobTokens: [token] },
    });
  await assert.rejects(finish(first), { reason: "LEASE_LOST" });
  await finish(second);
  await assert.rejects(finish(second), { reason: "LEASE_LOST" });
  assert.deepEqual(await read("results"), [2]);
  await until("the job is done", async () => (await quire.topic("jobs").queue("takers").describe()).totals.done === 1);
});

test("invalid requests are refused with their reasons, and write nothing that counts", async () => {
  await create("refused");
  const good = { topic: "refused", records: recordsOf(1) };
  const { producerId } = await begin();
  const cases: [string, object, string][] = [
    ["TransactionService.Transact", {}, "INVALID_FIELD"],
    ["TransactionService.Transact", { topics: [good, { ...good, topic: "missing" }] }, "TOPIC_NOT_FOUND"],
    ["TransactionService.Transact", { topics: [good, { ...good, partition: 9 }] }, "PARTITION_NOT_FOUND"],
    ["TransactionService.Transact", { topics: [{ ...good, topic: "$transactions" }] }, "INVALID_NAME"],
    [
      "TransactionService.Transact",
      { topics: [{ topic: "refused", records: [{ job: { idMode: 1 } }] }] },
      "INVALID_FIELD",
    ],
    [
      "TransactionService.Transact",
      { topics: [good], progress: { offsets: [{ group: "g", topic: "refused", offset: 99 }] } },
      "OFFSET_OUT_OF_RANGE",
    ],
    ["TransactionService.RegisterProducer", { timeoutMs: 1 }, "INVALID_FIELD"],
    ["TransactionService.EndTransaction", { producerId, commit: true }, "INVALID_FIELD"],
    ["TransactionService.EndTransaction", { producerId: 2 ** 40 }, "PRODUCER_NOT_FOUND"],
    ["ProduceService.Append", { ...good, transactional: true }, "INVALID_FIELD"],
    ["ProduceService.Append", { ...good, partition: 0, producerId, acks: 1, transactional: true }, "INVALID_FIELD"],
    ["AdminService.DeleteTopic", { name: "$transactions" }, "INVALID_NAME"],
  ];
  for (const [method, request, reason] of cases)
    await assert.rejects(ask(method, request), { reason }, JSON.stringify(request));
  assert.deepEqual(await read("refused"), []);
});

test("Transact names the record or the partition that is too large, and writes nothing", async () => {
  await create("small", "large");
  const small = { topic: "small", records: recordsOf(1, 2) };
  const withLarge = (...sizes: number[]) =>
    ask("TransactionService.Transact", {
      topics: [small, { topic: "large", records: sizes.map((bytes) => ({ value: Buffer.alloc(bytes) })) }],
    });
  await assert.rejects(withLarge(1, 1_500_000), {
    reason: "RECORD_TOO_LARGE",
    message: /topics\[1\]\.records\[1\] is 15000\d\d bytes/,
  });
  await assert.rejects(withLarge(900_000, 900_000, 900_000), {
    reason: "BATCH_TOO_LARGE",
    message: /the 3 records for large\/0 take 27000\d\d bytes; the limit is 2097152 .*RegisterProducer/,
  });
  assert.deepEqual(await read("small", { isolation: "uncommitted" }), []);
});

test("Transact writes a flow only if its jobs name each other", async () => {
  const topic = "linked";
  await quire.topic(topic).create({ partitions: 2 });
  const send = (partition: number, ...links: object[]) => {
    const records = links.map((link) => ({
      value: Buffer.from("1"),
      job: { flow: { flowId: "f", group: "g", ...link } },
    }));
    return ask("TransactionService.Transact", { topics: [{ topic, partition, records }] });
  };
  const parent = { node: 0, children: [{ topic, partition: 0, node: 1 }] };
  const child = { node: 1, parent: { topic, partition: 0, node: 0 } };
  await assert.rejects(send(1, parent, child), /children names node 1 in linked.0, but its record goes to linked.1/);
  await assert.rejects(send(0, parent), /children names node 1, which is missing/);
  await assert.rejects(send(0, child), /parent names node 0, which is missing/);
  await assert.rejects(send(0, parent, { node: 1 }), /records.1..job.flow.parent is not node 0/);
  await assert.rejects(send(0, { node: 0 }, child), /children lacks node 1/);
  await assert.rejects(send(0, parent, child, child), /node is 1 in two records/);
  const { records } = await send(0, child, parent);
  assert.equal(records[0].offset, 0);
});

test("a flow in the shape of BullMQ, a list of flows and a child without a topic are refused with a remedy", async () => {
  const root = { topic: quire.topic("t"), group: "g", value: 0 };
  await assert.rejects(quire.sendFlow({ name: "a", queueName: "t" } as never), /write each job as/);
  await assert.rejects(quire.sendFlow([root] as never), /one flow, not a list/);
  await assert.rejects(quire.sendFlow({ ...root, children: [{ value: 1 }] } as never), /topic is undefined/);
});
