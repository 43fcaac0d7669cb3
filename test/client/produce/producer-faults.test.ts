import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/client/index.ts";
import { startFakeCluster } from "../../support/fake-broker.ts";
import { connected, connectTo, gate, impatient, until } from "../harness.ts";

/** Removes repeated values. */
const withoutRepeats = (values: readonly (string | undefined)[]): (string | undefined)[] => [...new Set(values)];

test("records of a key keep their order and none is lost while leaders change and connections break", async (context) => {
  const { cluster, quire } = await connected(context, { batchBytes: 1_024 });
  cluster.createTopic("t", 3);
  const topic = quire.topic<string>("t");
  let batches = 0;
  cluster.onBatch = ({ topic: name, partition }) => {
    batches += 1;
    if (batches % 40 === 7) cluster.elect(name, partition, 1 + (batches % 3), batches % 80 === 7);
    if (batches % 40 === 17) return "append-and-drop";
    if (batches % 40 === 27) return "drop";
    if (batches % 40 === 37) return new QuireError("NOT_READY", "just elected");
    return undefined;
  };
  let acknowledged = 0;
  const sent = new Map<string, string[]>();
  const sends: Promise<void>[] = [];
  for (let at = 0; at < 4_000; at++) {
    const key = `key ${at % 10}`;
    const value = `${key} value ${at}`;
    sent.getOrInsert(key, []).push(value);
    sends.push(
      topic.send(value, { key }).then(() => {
        acknowledged += 1;
      }),
    );
    if (at % 20 === 0) await new Promise((resolve) => setImmediate(resolve));
  }
  await Promise.all(sends);
  assert.ok(batches > 100, `${batches} batches are enough for every fault`);
  assert.equal(acknowledged, 4_000);
  const log = [0, 1, 2].flatMap((partition) => cluster.records("t", partition));
  for (const [key, values] of sent) {
    const written = log.filter((record) => record.key === key).map((record) => record.value);
    assert.deepEqual(withoutRepeats(written), values, key);
  }
});

test("a producer goes to the leader that a broker names, without a pause", async (context) => {
  const { cluster, quire } = await connected(context, { retryDelayMsMin: 5_000, retryDelayMsMax: 5_000 });
  cluster.createTopic("t");
  const topic = quire.topic("t");
  await topic.send("before");
  cluster.elect("t", 0, 2, true);
  await topic.send("after");
  assert.deepEqual(
    cluster.received.map(({ nodeId }) => nodeId),
    [1, 1, 2],
  );
  assert.deepEqual(cluster.values("t"), ["before", "after"]);
});

test("without idempotence, records are sent again after a lost connection and can be written twice", async (context) => {
  const { cluster, quire } = await connected(context, { idempotence: false });
  cluster.createTopic("t");
  const topic = quire.topic("t");
  await topic.send("a");
  let faults = 1;
  cluster.onBatch = () => (faults-- > 0 ? "append-and-drop" : undefined);
  await topic.send("b");
  assert.deepEqual(cluster.values("t"), ["a", "b", "b"]);
});

test("with retryUnknown: false, records are rejected after a lost connection and written at most once", async (context) => {
  const { cluster, quire } = await connected(context, { idempotence: false, retryUnknown: false });
  cluster.createTopic("t");
  const topic = quire.topic("t");
  await topic.send("a");
  let faults = 1;
  cluster.onBatch = () => (faults-- > 0 ? "append-and-drop" : undefined);
  await assert.rejects(topic.send("b"), { reason: "WRITE_OUTCOME_UNKNOWN" });
  await topic.send("c");
  assert.deepEqual(cluster.values("t"), ["a", "b", "c"]);
});

test("the outcome is unknown if gRPC drops an answer because of its size", async (context) => {
  const { cluster, quire } = await connected(context, { idempotence: false, retryUnknown: false });
  cluster.createTopic("t");
  let faults = 1;
  cluster.onBatch = () => (faults-- > 0 ? "append-and-exhaust" : undefined);
  await assert.rejects(quire.topic("t").send("a"), { reason: "WRITE_OUTCOME_UNKNOWN" });
  assert.deepEqual(cluster.values("t"), ["a"]);
});

test("records go to the next leader if the former one is paused and was also the watched broker", async (context) => {
  const { cluster, stop } = await startFakeCluster();
  // Silent streams are detected too late for this test. Only the missing answer shows the fault.
  const { quire } = await connectTo(context, {
    brokers: cluster.addresses.slice(0, 1),
    stallMs: 100,
    silenceMs: 60_000,
  });
  context.after(stop);
  cluster.createTopic("t");
  const topic = quire.topic("t");
  await topic.send("before");
  cluster.broker(1).proxy.freeze();
  const sent = topic.send("during");
  await new Promise((resolve) => setTimeout(resolve, 20));
  cluster.elect("t", 0, 2);
  await sent;
  assert.ok(cluster.values("t").includes("during"));
  cluster.broker(1).proxy.restore();
  await topic.send("after");
  assert.deepEqual(withoutRepeats(cluster.values("t")), ["before", "during", "after"]);
});

test("records go to the next leader if the former one and the watched broker are cut off together", async (context) => {
  const { cluster, quire } = await connected(context, impatient, 5);
  cluster.createTopic("t");
  const topic = quire.topic("t");
  await topic.send("before");
  cluster.cutOff(
    ...cluster.brokers
      .filter((broker) => broker.nodeId === 1 || broker.metadataStreams > 0)
      .map((broker) => broker.nodeId),
  );
  cluster.elect("t", 0, cluster.brokers.find((broker) => broker.staleMetadata === undefined)?.nodeId ?? 0);
  await topic.send("during");
  assert.deepEqual(cluster.values("t"), ["before", "during"]);
});

test("a new leader gets no batches before the former one has answered", async (context) => {
  const { cluster, quire } = await connected(context, { batchBytes: 1_024 });
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  await topic.send("warm");
  const barrier = gate();
  cluster.onBatch = async (_, { nodeId }) => {
    if (nodeId === 1) await barrier.opened;
    return undefined;
  };
  const long = "x".repeat(1_100);
  const sends = [topic.send(`a${long}`)];
  await until(() => cluster.received.length === 2, "the first batch is in flight");
  cluster.elect("t", 0, 2);
  sends.push(topic.send(`b${long}`), topic.send(`c${long}`));
  await new Promise((resolve) => setTimeout(resolve, 50));
  assert.equal(cluster.received.length, 2);
  barrier.open();
  await Promise.all(sends);
  assert.deepEqual(
    cluster.values("t").map((value) => value?.slice(0, 1)),
    ["w", "a", "b", "c"],
  );
});

test("records that wait for a dead leader go to the next one", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic("t");
  await topic.send("before");
  cluster.broker(1).proxy.kill();
  const sent = [topic.send("x"), topic.send("y")];
  await new Promise((resolve) => setTimeout(resolve, 50));
  cluster.elect("t", 0, 3);
  await Promise.all(sent);
  assert.deepEqual(cluster.values("t"), ["before", "x", "y"]);
});

test("a broker that knows runs writes nothing after a refused batch, so all are written in order", async (context) => {
  const { cluster, quire } = await connected(context, { batchBytes: 1_024 });
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  await topic.send("warm");
  let received = 0;
  cluster.onBatch = () => (++received === 1 ? new QuireError("DISK_FULL", "no room for this one") : undefined);
  const values = Array.from({ length: 5 }, (_, at) => `${at}${"x".repeat(1_100)}`);
  await Promise.all(values.map((value) => topic.send(value)));
  assert.deepEqual(cluster.values("t"), ["warm", ...values]);
});

test("if a broker ignores runs, a batch that was overtaken is rejected and not written out of order", async (context) => {
  const { cluster, quire } = await connected(context, { batchBytes: 1_024, idempotence: false });
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  await topic.send("warm");
  cluster.acceptsAfterRefusal = true;
  const barrier = gate();
  let received = 0;
  cluster.onBatch = async () => {
    received += 1;
    const refuse = received === 1;
    await barrier.opened;
    return refuse ? new QuireError("DISK_FULL", "no room for this one") : undefined;
  };
  const big = "x".repeat(1_100);
  const outcomes = Promise.allSettled([topic.send(`1${big}`), topic.send(`2${big}`), topic.send(`3${big}`)]);
  await until(() => cluster.received.length === 2, "the first batch is in flight");
  barrier.open();
  const [first, second, third] = await outcomes;
  assert.equal(first?.status, "rejected");
  assert.equal(((first as PromiseRejectedResult).reason as QuireError).reason, "OUT_OF_ORDER_SEQUENCE");
  assert.equal(second?.status, "fulfilled");
  assert.equal(third?.status, "fulfilled");
  assert.deepEqual(
    cluster.values("t").map((value) => value?.slice(0, 1)),
    ["w", "2", "3"],
  );
});

test("batches keep their order through several refusals in a row", async (context) => {
  const { cluster, quire } = await connected(context, { batchBytes: 1_024 });
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  let refusals = 3;
  cluster.onBatch = () => (refusals-- > 0 ? new QuireError("NOT_READY", "just elected") : undefined);
  const values = Array.from({ length: 20 }, (_, at) => `${at} ${"x".repeat(600)}`);
  await Promise.all(values.map((value) => topic.send(value)));
  assert.deepEqual(cluster.values("t"), values);
});

test("a send is rejected at its deadline if there is no leader", async (context) => {
  const { cluster, quire } = await connected(context, { deliveryTimeoutMs: 300 });
  cluster.createTopic("t");
  cluster.elect("t", 0, 0);
  await assert.rejects(quire.topic("t").send("x"), { reason: "LEADER_UNKNOWN" });
});

test("a send without an answer is rejected at its deadline, with an unknown outcome", async (context) => {
  const { cluster, quire, clock } = await connected(context, { deliveryTimeoutMs: 5_000 });
  cluster.createTopic("t");
  cluster.onBatch = () => "append-only";
  const rejected = assert.rejects(quire.topic("t").send("x"), { reason: "WRITE_OUTCOME_UNKNOWN" });
  await until(() => cluster.received.length === 1, "the batch is in flight");
  clock.stall(5_000);
  await rejected;
});

test("a request states its time limit", async (context) => {
  const { cluster, quire } = await connected(context, { deliveryTimeoutMs: 60_000, requestTimeoutMs: 30_000 });
  cluster.createTopic("t");
  await quire.topic("t").send("x");
  assert.equal(cluster.received[0]?.batch.timeoutMs, 30_000);
});
