import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/client/index.ts";
import type { FakeCluster } from "../../support/fake-cluster.ts";
import { connected, connectTo, gate, until } from "../harness.ts";

/** Returns producer id, epoch and base sequence of each received batch, including repeated ones. */
const sequences = (cluster: FakeCluster): (readonly number[])[] =>
  cluster.received.map(({ batch: { batch } }) => [
    batch?.producerId ?? 0,
    batch?.producerEpoch ?? 0,
    batch?.baseSequence ?? 0,
  ]);

test("records are written once although acknowledgements are lost, and each send returns its own offset", async (context) => {
  const { cluster, quire } = await connected(context, { batchBytes: 1_024 });
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  let batches = 0;
  cluster.onBatch = ({ topic: name }) => {
    batches += 1;
    if (batches % 7 === 3) cluster.elect(name, 0, 1 + (batches % 3), batches % 2 === 0);
    return batches % 5 === 4 ? "append-and-drop" : undefined;
  };
  const values = Array.from({ length: 400 }, (_, at) => `${at} ${"x".repeat(200)}`);
  const sent = await Promise.all(values.map((value) => topic.send(value)));
  assert.ok(batches > 100, `${batches} batches, enough to lose many answers`);
  assert.deepEqual(cluster.values("t"), values);
  assert.deepEqual(
    sent.map(({ offset }) => offset),
    values.map((_, at) => at),
  );
});

test("a client gets one producer id when it first sends, and each partition counts its own sequences", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", 2);
  const topic = quire.topic<string>("t");
  assert.deepEqual(cluster.startedProducers, []);
  await Promise.all(["a", "b", "c"].map((value) => topic.send(value, { partition: 0 })));
  await topic.send("d", { partition: 1 });
  await topic.send("e", { partition: 0 });
  assert.deepEqual(cluster.startedProducers, [""]);
  assert.deepEqual(sequences(cluster), [
    [1, 0, 0],
    [1, 0, 0],
    [1, 0, 3],
  ]);
});

test("with acks none, a client needs no producer id and no sequences", async (context) => {
  const { cluster, quire } = await connected(context, { acks: "none" });
  cluster.createTopic("t");
  await quire.topic("t").send("a");
  assert.deepEqual([cluster.startedProducers, sequences(cluster)], [[], [[0, 0, 0]]]);
});

test("after a batch with an unknown outcome is given up, the next one begins a new epoch", async (context) => {
  const { cluster, quire, clock } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  await topic.send("a");
  cluster.onBatch = () => "drop";
  const givenUp = assert.rejects(topic.send("b"), { reason: "WRITE_OUTCOME_UNKNOWN" });
  await until(() => cluster.received.length > 2, "the batch is sent again");
  clock.stall(30_000);
  await givenUp;
  cluster.onBatch = () => undefined;
  await topic.send("c");
  await topic.send("d");
  assert.deepEqual(cluster.values("t"), ["a", "c", "d"]);
  assert.deepEqual(sequences(cluster).slice(-2), [
    [1, 1, 0],
    [1, 1, 1],
  ]);
});

test("after a partition has forgotten the producer, a batch that was not written is sent again in a new epoch", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  await topic.send("a");
  cluster.forgetProducers();
  await topic.send("b");
  assert.deepEqual(cluster.values("t"), ["a", "b"]);
  assert.deepEqual(sequences(cluster), [
    [1, 0, 0],
    [1, 0, 1],
    [1, 1, 0],
  ]);
});

test("after a partition has forgotten the producer, a batch that may have been written is rejected and not written twice", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  await topic.send("a");
  let faults = 1;
  cluster.onBatch = () => {
    if (faults-- > 0) return "append-and-drop";
    cluster.forgetProducers();
    return undefined;
  };
  await assert.rejects(topic.send("b"), { reason: "WRITE_OUTCOME_UNKNOWN" });
  cluster.onBatch = () => undefined;
  await topic.send("c");
  assert.deepEqual(cluster.values("t"), ["a", "b", "c"]);
});

test("after a batch is refused for good, later batches are still written", async (context) => {
  const { cluster, quire } = await connected(context, { batchBytes: 1_024 });
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  await topic.send("warm");
  let received = 0;
  cluster.onBatch = () => (++received === 1 ? new QuireError("CORRUPT_BATCH", "this one never") : undefined);
  const values = Array.from({ length: 6 }, (_, at) => `${at}${"x".repeat(1_100)}`);
  const outcomes = await Promise.allSettled(values.map((value) => topic.send(value)));
  assert.deepEqual(
    outcomes.map(({ status }) => status),
    ["rejected", ...values.slice(1).map(() => "fulfilled")],
  );
  assert.deepEqual(cluster.values("t"), ["warm", ...values.slice(1)]);
});

test("a client that has used all of its epochs gets a new producer id", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  cluster.epochsPerStart = 2;
  const topic = quire.topic<string>("t");
  for (const value of ["a", "b", "c", "d"]) {
    await topic.send(value);
    cluster.forgetProducers();
  }
  assert.deepEqual(cluster.values("t"), ["a", "b", "c", "d"]);
  assert.deepEqual(cluster.startedProducers, ["", ""]);
});

test("a named producer that renews its epochs is not fenced by the refusal of a batch with an earlier one", async (context) => {
  const { cluster, quire } = await connected(context, { producer: "billing-1" });
  cluster.createTopic("t", 2);
  cluster.epochsPerStart = 1;
  const topic = quire.topic<string>("t");
  await topic.send("a", { partition: 0 });
  const [arrived, renewed] = [gate(), gate()];
  cluster.onBatch = async () => {
    cluster.onBatch = () => undefined;
    arrived.open();
    await renewed.opened;
    return new QuireError("PRODUCER_FENCED", "the name has a newer epoch");
  };
  const refused = assert.rejects(topic.send("b", { partition: 1 }), { reason: "WRITE_OUTCOME_UNKNOWN" });
  await arrived.opened;
  cluster.forgetProducers();
  await topic.send("c", { partition: 0 });
  renewed.open();
  await refused;
  await topic.send("d", { partition: 1 });
  assert.deepEqual(cluster.startedProducers, ["billing-1", "billing-1"]);
});

test("a named producer fences the earlier one, whose sends are all rejected from then on", async (context) => {
  const { cluster, quire: former } = await connected(context, { producer: "billing-1" });
  cluster.createTopic("t");
  await former.topic<string>("t").send("a");
  const { quire: next } = await connectTo(context, { brokers: cluster.addresses, producer: "billing-1" });
  await next.topic<string>("t").send("b");
  await assert.rejects(former.topic<string>("t").send("c"), { reason: "PRODUCER_FENCED" });
  const received = cluster.received.length;
  await assert.rejects(former.topic<string>("t").send("d"), { reason: "PRODUCER_FENCED" });
  assert.equal(cluster.received.length, received, "a fenced client sends nothing more");
  await next.topic<string>("t").send("e");
  assert.deepEqual(cluster.values("t"), ["a", "b", "e"]);
});

test("if the cluster refuses a producer id, sends are rejected with its reason, and the next one asks again", async (context) => {
  const { cluster, quire } = await connected(context, { producer: "billing-1", deliveryTimeoutMs: 300 });
  cluster.createTopic("t");
  cluster.onInitProducer = () => new QuireError("UNSUPPORTED", "refused");
  await assert.rejects(quire.topic("t").send("a"), { reason: "UNSUPPORTED" });
  cluster.onInitProducer = () => new QuireError("QUOTA_EXCEEDED", "too many names");
  await assert.rejects(quire.topic("t").send("b"), { reason: "QUOTA_EXCEEDED" });
  cluster.onInitProducer = () => undefined;
  await quire.topic("t").send("c");
  assert.deepEqual(cluster.values("t"), ["c"]);
});

test("several batches in flight keep their order and sequences through refusals", async (context) => {
  const { cluster, quire } = await connected(context, { batchBytes: 1_024 });
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  await topic.send("warm");
  let received = 0;
  cluster.onBatch = () => {
    received += 1;
    if (received % 6 === 2) return new QuireError("NOT_READY", "just elected");
    return received % 9 === 5 ? "drop" : undefined;
  };
  const values = Array.from({ length: 60 }, (_, at) => `${at} ${"x".repeat(1_100)}`);
  await Promise.all(values.map((value) => topic.send(value)));
  await until(() => cluster.values("t").length === 61, "all records are written");
  assert.deepEqual(cluster.values("t"), ["warm", ...values]);
  assert.ok(
    sequences(cluster).every(([, epoch]) => epoch === 0),
    "no epoch was lost",
  );
});

test("a batch with an unknown outcome gets its offset although a later batch is acknowledged first", async (context) => {
  const { cluster, quire } = await connected(context, { batchBytes: 1_024 });
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  await topic.send("warm");
  cluster.acceptsAfterRefusal = true;
  cluster.onBatch = ({ batch }) => {
    cluster.onBatch = () => undefined;
    if (batch !== null) cluster.append("t", 0, batch);
    return new QuireError("WRITE_OUTCOME_UNKNOWN", "not committed in time");
  };
  const values = ["a", "b", "c"].map((letter) => letter.repeat(1_100));
  const offsets = await Promise.all(values.map(async (value) => (await topic.send(value)).offset));
  assert.deepEqual(offsets, [1, 2, 3]);
  assert.deepEqual(cluster.values("t"), ["warm", ...values]);
});

test("batches that were never written get new sequences after the one before them has found a gap", async (context) => {
  const { cluster, quire } = await connected(context, { batchBytes: 1_024 });
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  await topic.send("warm");
  cluster.forgetProducers();
  cluster.onBatch = () => {
    cluster.onBatch = () => undefined;
    return new QuireError("STALE_TERM", "the partition has had an election");
  };
  const values = [..."abcdefg"].map((letter) => letter.repeat(1_100));
  await Promise.all(values.map((value) => topic.send(value)));
  assert.deepEqual(cluster.values("t"), ["warm", ...values]);
});
