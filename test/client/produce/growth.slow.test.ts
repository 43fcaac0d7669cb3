import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { partitionOfKey } from "../../../src/base/algorithms/murmur2.ts";
import type { Growth } from "../../../src/base/topics/growth.ts";
import { type ConnectOptions, QuireError, text } from "../../../src/client/index.ts";
import { RecordsCursor } from "../../../src/wire/codecs/records-codec.ts";
import { growthMessages } from "../../../src/wire/messages/admin-messages.ts";
import type { ProduceBatch } from "../../../src/wire/messages/messages.ts";
import { startFakeCluster } from "../../support/fake-broker.ts";
import { connectTo, gate, until } from "../harness.ts";

const KEYS = Array.from({ length: 24 }, (_, at) => `key-${at}`);
const partitionOf = (key: string, partitions: number): number => partitionOfKey(Buffer.from(key), partitions);
/** A key that moves from partition 0 to 1 when one partition becomes two. */
const MOVED = KEYS.find((key) => partitionOf(key, 2) === 1) as string;

/** A topic with one partition, whose fences the test writes and records in separate steps. */
async function growingTopic(context: TestContext, options: Partial<ConnectOptions> = {}) {
  const { cluster, stop } = await startFakeCluster(3);
  cluster.createTopic("t");
  const growths: Growth[] = [];
  let fenced = 1;
  const topicMetadata = cluster.topicMetadata.bind(cluster);
  cluster.topicMetadata = (name) => ({ ...topicMetadata(name), growths: growthMessages(growths) });
  const refusalOf = ({ partition, routedBy, batch }: ProduceBatch): QuireError | undefined => {
    const isWritten = cluster
      .partition("t", partition)
      .batches.some(
        ({ producerId, producerEpoch, baseSequence }) =>
          producerId !== 0 && producerEpoch === batch?.producerEpoch && baseSequence === batch.baseSequence,
      );
    return isWritten || routedBy === 0 || routedBy >= fenced
      ? undefined
      : new QuireError("PARTITIONS_ADDED", "t has grown", { details: { topic: "t", partition, partitions: fenced } });
  };
  cluster.onBatch = refusalOf;
  const { quire, clock } = await connectTo(context, { brokers: cluster.addresses, ...options }).finally(() =>
    context.after(stop),
  );
  const topic = quire.topic<string>("t", { serializer: text });
  await topic.send("first");
  const fence = (to: number): void => {
    growths.push({ from: fenced, to, fences: Array(fenced).fill(null) });
    const { partitions = [] } = cluster.topics.get("t") ?? {};
    for (; fenced < to; fenced++) partitions.push({ leader: 1, term: 1, logStart: 0, nextOffset: 0, batches: [] });
    cluster.changed();
  };
  const record = (): void => {
    const growth = growths.pop() as Growth;
    growths.push({ ...growth, fences: growth.fences.map((_, at) => cluster.partition("t", at).nextOffset) });
    cluster.changed();
  };
  /** Resolves when the client has all metadata until now. */
  const learned = (): Promise<unknown> => topic.offsets("latest");
  const refused = (): Promise<void> => {
    const { length } = cluster.received;
    return until(() => cluster.received.length > length + 1, "a refused batch is sent again");
  };
  return { cluster, quire, clock, topic, refusalOf, fence, record, learned, refused };
}

const CLIENTS: Record<string, Partial<ConnectOptions>> = {
  "an idempotent producer": {},
  "a producer without idempotence": { idempotence: false },
  "a producer with acks none": { acks: "none" },
  "a producer with little memory": { bufferBytesMax: 1_048_576 },
};

for (const [name, options] of Object.entries(CLIENTS)) {
  test(`${name} keeps the order of each key across two growths, and names the final partitions`, async (context) => {
    const { cluster, topic, fence, record, refused } = await growingTopic(context, { batchBytes: 1_024, ...options });
    const padding = "x".repeat(options.bufferBytesMax === undefined ? 50 : 4_000);
    const values = Array.from({ length: 480 }, (_, at) => `${at} ${padding}`);
    const keyAt = (at: number): string => KEYS[at % KEYS.length] as string;
    const send = (from: number) =>
      values.slice(from, from + 160).map((value, at) => topic.send(value, { key: keyAt(from + at) }));
    fence(2);
    const sent = send(0);
    await refused();
    record();
    fence(6);
    sent.push(...send(160));
    await refused();
    record();
    sent.push(...send(320));
    const results = await Promise.all(sent);
    assert.deepEqual(
      results.map(({ partition }) => partition),
      values.map((_, at) => partitionOf(keyAt(at), 6)),
    );
    for (let partition = 0; partition < 6; partition++)
      assert.deepEqual(
        cluster.values("t", partition).flatMap((value = "") => (value === "first" ? [] : Number.parseInt(value, 10))),
        [...values.keys()].filter((at) => results[at]?.partition === partition),
      );
  });
}

test("a key stays behind its unanswered record, although the metadata has the fence", async (context) => {
  const { cluster, topic, refusalOf, fence, record, learned } = await growingTopic(context);
  const answer = gate();
  cluster.onBatch = (batch) => (batch.partition === 0 ? answer.opened.then(() => refusalOf(batch)) : undefined);
  const earlier = topic.send("earlier", { key: MOVED });
  await until(() => cluster.received.length === 2, "the record is sent");
  fence(2);
  cluster.elect("t", 1, 2);
  record();
  await learned();
  const later = topic.send("later", { key: MOVED });
  await topic.send("chosen", { partition: 1 });
  answer.open();
  await Promise.all([earlier, later]);
  assert.deepEqual(cluster.values("t", 1), ["chosen", "earlier", "later"]);
});

test("a batch whose answer is lost is not written again in the child, and the batches behind it move", async (context) => {
  const { cluster, topic, refusalOf, fence, record } = await growingTopic(context, { batchBytes: 1_024 });
  cluster.onBatch = () => {
    cluster.onBatch = refusalOf;
    fence(2);
    queueMicrotask(record);
    return "append-and-drop";
  };
  const values = ["a", "b", "c", "d"].map((letter) => letter.repeat(1_024));
  const results = await Promise.all(values.map((value) => topic.send(value, { key: MOVED })));
  assert.deepEqual(
    results.map(({ partition, offset }) => `${partition}:${offset}`),
    ["0:1", "1:0", "1:1", "1:2"],
  );
  assert.deepEqual([cluster.values("t", 0), cluster.values("t", 1)], [["first", values[0]], values.slice(1)]);
});

test("a batch in doubt stays with the parent, although the metadata has the fence", async (context) => {
  const { cluster, topic, refusalOf, fence, record, learned, refused } = await growingTopic(context);
  cluster.onBatch = () => {
    cluster.onBatch = () => new QuireError("LEADER_UNKNOWN", "no leader yet");
    return "append-and-drop";
  };
  const sent = topic.send("once", { key: MOVED });
  await refused();
  fence(2);
  record();
  await learned();
  await Promise.race([refused(), sent]);
  cluster.onBatch = refusalOf;
  const { partition, offset } = await sent;
  assert.deepEqual([partition, offset], [0, 1]);
  assert.deepEqual([cluster.values("t", 0), cluster.values("t", 1)], [["first", "once"], []]);
});

for (const idempotence of [true, false]) {
  test(`records with a chosen partition or no key stay there in order, with idempotence ${idempotence}`, async (context) => {
    const { cluster, topic, fence, record, refused } = await growingTopic(context, { idempotence, batchBytes: 1_024 });
    fence(2);
    const large = "x".repeat(1_024);
    const sent = [
      topic.send("moves", { key: MOVED }),
      topic.send("chosen", { key: MOVED, partition: 0 }),
      topic.send("keyless"),
      topic.send("moves too", { key: MOVED }),
      topic.send(large, { partition: 0 }),
      topic.send(`${large} later`, { partition: 0 }),
    ];
    await refused();
    record();
    await Promise.all(sent);
    assert.deepEqual(cluster.values("t", 0), ["first", "chosen", "keyless", large, `${large} later`]);
    assert.deepEqual(cluster.values("t", 1), ["moves", "moves too"]);
  });
}

test("a compressed record keeps its headers, timestamp and job options when it moves", async (context) => {
  const { cluster, topic, fence, record, refused } = await growingTopic(context, { compression: "gzip" });
  fence(2);
  const stays = KEYS.find((key) => partitionOf(key, 2) === 0);
  const sent = [
    topic.send("x".repeat(1_100), { key: stays, timestampMs: 5_000 }),
    topic.send("job", { jobId: MOVED, priority: 2, timestampMs: 4_000, headers: { trace: "7" } }),
  ];
  await refused();
  const before = cluster.received.at(-1)?.batch as ProduceBatch;
  assert.notEqual(before.batch?.compression, 0);
  record();
  await Promise.all(sent);
  const after = cluster.received.find(({ batch }) => batch.partition === 1)?.batch as ProduceBatch;
  assert.deepEqual(after.jobs, [{ ...before.jobs[0], position: 0 }]);
  assert.deepEqual(cluster.records("t", 1), [{ offset: 0, key: undefined, value: "job", timestampMs: 4_000 }]);
  const cursor = new RecordsCursor(after.batch?.body as Buffer);
  assert.deepEqual(cursor.next() && cursor.headers(), [{ key: "trace", value: Buffer.from("7") }]);
});

test("flush waits for the moved records, and sendAll counts them in their new partitions", async (context) => {
  const { cluster, quire, topic, refusalOf, fence, record, refused } = await growingTopic(context);
  const answer = gate();
  cluster.onBatch = (batch) => (batch.partition === 1 ? answer.opened.then(() => undefined) : refusalOf(batch));
  fence(2);
  const sent = topic.sendAll(["a", "b"], { key: () => MOVED });
  const flushed = quire.flush().then(() => cluster.values("t", 1));
  await refused();
  record();
  await until(() => cluster.received.at(-1)?.batch.partition === 1, "the records have moved");
  answer.open();
  assert.deepEqual(await flushed, ["a", "b"]);
  assert.deepEqual([...(await sent).partitions], [[1, { records: 2, firstOffset: 0, lastOffset: 1 }]]);
});

test("records keep their deadline when they move, and a program never sees PARTITIONS_ADDED", async (context) => {
  const { cluster, clock, topic, refusalOf, fence, record, refused } = await growingTopic(context);
  const down = new QuireError("QUORUM_UNAVAILABLE", "the child has no quorum");
  cluster.onBatch = (batch) => (batch.partition === 1 ? down : refusalOf(batch));
  fence(2);
  const reasonOf = (value: string) => topic.send(value, { key: MOVED }).catch((error: QuireError) => error.reason);
  // An attempt may be in flight at the deadline.
  const isFailure = (reason: unknown, expected: string) => reason === expected || reason === "WRITE_OUTCOME_UNKNOWN";
  const stuck = reasonOf("stuck");
  await refused();
  clock.stall(30_000);
  assert.ok(isFailure(await stuck, "NOT_READY"));
  const moved = reasonOf("moved");
  await refused();
  clock.stall(20_000);
  record();
  await until(() => cluster.received.at(-1)?.batch.partition === 1, "the record has moved");
  assert.ok((cluster.received.at(-1)?.batch.timeoutMs ?? 0) < 10_000);
  clock.stall(10_000);
  assert.ok(isFailure(await moved, "QUORUM_UNAVAILABLE"));
});

test("records without a key avoid the children until the fence is recorded", async (context) => {
  const { topic, fence, record, learned } = await growingTopic(context);
  const partitionsOfSends = async (): Promise<number> => {
    await learned();
    const partitions = new Set<number>();
    for (let at = 0; at < 4; at++) partitions.add((await topic.send("a")).partition);
    return partitions.size;
  };
  fence(2);
  assert.equal(await partitionsOfSends(), 1);
  record();
  assert.equal(await partitionsOfSends(), 2);
});
