import assert from "node:assert/strict";
import { test } from "node:test";
import {
  bytes,
  type QuireError,
  type ReadFrom,
  type ReceivedRecord,
  type Topic,
  text,
} from "../../../src/client/index.ts";
import { connected, connectTo, impatient, until, withRecords } from "../harness.ts";

/** Reads `count` values, and calls `each` after each one. */
async function take(
  topic: Topic<string>,
  count: number,
  from: ReadFrom = "earliest",
  each: (taken: number) => void = () => {},
): Promise<string[]> {
  const values: string[] = [];
  for await (const record of topic.read({ from })) {
    values.push(record.value);
    each(values.length);
    if (values.length === count) break;
  }
  return values;
}

const numbered = (count: number, from = 0): string[] => Array.from({ length: count }, (_, at) => `value ${from + at}`);

async function sendEach(topic: Topic<string>, values: readonly string[]): Promise<void> {
  for (const value of values) await topic.send(value);
}

test("a reading can begin at earliest, latest, an offset, offsets by partition, or a time", async (context) => {
  const { cluster, quire, clock } = await connected(context);
  cluster.createTopic("t", 2);
  const topic = quire.topic<string>("t", { serializer: text });
  for (let at = 0; at < 5; at++) await topic.send(`p0 ${at}`, { partition: 0, timestampMs: 1_000 + at });
  for (let at = 0; at < 5; at++) await topic.send(`p1 ${at}`, { partition: 1, timestampMs: 2_000 + at });
  const all = async (from: ReadFrom): Promise<string[]> => {
    const values: string[] = [];
    for await (const { value } of topic.read({ from, to: "latest" })) values.push(value);
    return values.sort();
  };
  assert.equal((await all("earliest")).length, 10);
  assert.deepEqual(await all("latest"), []);
  assert.deepEqual(await all({ offset: 4 }), ["p0 4", "p1 4"]);
  assert.deepEqual(await all({ offsets: { 0: 5, 1: 3 } }), ["p1 3", "p1 4"]);
  await assert.rejects(all({ offsets: { 1: 6 } }), (error: QuireError) => {
    assert.deepEqual(
      [error.reason, error.details["partition"], error.details["latest"]],
      ["OFFSET_OUT_OF_RANGE", 1, 5],
    );
    return true;
  });
  assert.deepEqual(await all(new Date(1_004)), ["p0 4", "p1 0", "p1 1", "p1 2", "p1 3", "p1 4"]);
  assert.deepEqual(await all({ timestampMs: 2_003 }), ["p1 3", "p1 4"]);
  assert.deepEqual(
    [...(await topic.offsets("latest"))],
    [
      [0, 5],
      [1, 5],
    ],
  );
  assert.deepEqual([...(await topic.offsets("latest", { partitions: [1] }))], [[1, 5]]);
  await assert.rejects(clock.hurry(topic.offsets("latest", { partitions: [2] })), { reason: "PARTITION_NOT_FOUND" });
  await assert.rejects(topic.offsets("latest", { partitions: [] }), { reason: "INVALID_SETTING" });
});

test("a reading can have chosen partitions and end offsets", async (context) => {
  const { cluster, quire, clock } = await connected(context);
  cluster.createTopic("t", 3);
  const topic = quire.topic<string>("t", { serializer: text });
  for (let at = 0; at < 30; at++) await topic.send(`${at}`, { partition: at % 3 });
  const offsets: [number, number][] = [];
  for await (const record of topic.read({ partitions: [1], to: { offset: 4 } }))
    offsets.push([record.partition, record.offset]);
  assert.deepEqual(offsets, [
    [1, 0],
    [1, 1],
    [1, 2],
    [1, 3],
  ]);
  for (const wrong of [{ partitions: [] }, { from: 5 }, { from: null }, { from: "newest" }, { to: 5 }, { to: null }])
    assert.throws(() => topic.read(wrong as never), { reason: "INVALID_SETTING" });
  for (const wrong of [
    new Date("?"),
    { timestampMs: Number.NaN },
    { timestampMs: "5" },
    "newest",
    5,
    null,
    undefined,
  ]) {
    await assert.rejects(topic.offsets(wrong as never), { reason: "INVALID_SETTING" });
    await assert.rejects(quire.groups().reset("g", { topics: ["t"], to: wrong as never }), {
      reason: "INVALID_SETTING",
    });
  }
  await assert.rejects(clock.hurry(topic.read({ partitions: [3] }).started()), { reason: "PARTITION_NOT_FOUND" });
});

test("a reading from latest gets every record that is sent after it has started", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  await topic.send("before");
  const reader = topic.read({ from: "latest" });
  await reader.started();
  await topic.send("after");
  for await (const record of reader) {
    assert.equal(record.value, "after");
    break;
  }
});

test("each record comes once and in order while leaders change, connections break and streams are silent", async (context) => {
  const { cluster, quire, clock } = await connected(context, impatient);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  const values = numbered(300);
  const sending = sendEach(topic, values);
  const read = await take(topic, 300, "earliest", (taken) => {
    if (taken % 100 === 20) cluster.elect("t", 0, 1 + ((cluster.partition("t", 0).leader + 1) % 3), taken === 120);
    if (taken % 100 === 50) cluster.broker(cluster.partition("t", 0).leader).proxy.drop();
    if (taken % 100 !== 80) return;
    const leader = cluster.broker(cluster.partition("t", 0).leader);
    leader.isSilent = true;
    clock.after(300, () => {
      leader.isSilent = false;
    });
  });
  await sending;
  // A record that was sent when a connection broke can be in the log twice, so the log is the reference.
  assert.deepEqual(read, cluster.values("t").slice(0, 300));
});

test("batches that a broker repeats are not read again", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  cluster.broker(1).sendsDuplicates = true;
  const topic = quire.topic<string>("t", { serializer: text });
  await sendEach(topic, numbered(20));
  let sending: Promise<void> | undefined;
  const sendMore = (taken: number): void => {
    if (taken !== 20) return;
    cluster.broker(1).proxy.drop();
    sending = sendEach(topic, numbered(5, 20));
  };
  const read = await take(topic, 25, "earliest", sendMore);
  // A record can be read before its acknowledgement arrives. Closing the client would then reject its send.
  await sending;
  assert.deepEqual(read.slice(0, 21), numbered(21));
  assert.deepEqual(
    [...new Set(read)].length >= 24,
    true,
    "a record that was sent when the connection broke can be there twice",
  );
});

test("a reading continues at the next leader if the former one and the watched broker are cut off together", async (context) => {
  const { cluster, quire } = await connected(context, impatient, 5);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  await topic.send("before");
  const reading = take(topic, 2);
  await until(() => cluster.broker(1).subscribeStreams > 0, "the leader is read");
  cluster.cutOff(
    ...cluster.brokers
      .filter((broker) => broker.nodeId === 1 || broker.metadataStreams > 0)
      .map((broker) => broker.nodeId),
  );
  const next = cluster.brokers.find((broker) => broker.staleMetadata === undefined)?.nodeId ?? 0;
  cluster.elect("t", 0, next);
  const { quire: other } = await connectTo(context, { brokers: [cluster.broker(next).address] });
  await other.topic<string>("t", { serializer: text }).send("during");
  assert.deepEqual(await reading, ["before", "during"]);
});

test("a silent stream is opened again, and reading continues at the next record", async (context) => {
  const { cluster, quire } = await connected(context, impatient);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  await sendEach(topic, numbered(5));
  const leader = cluster.broker(1);
  let sending: Promise<void> | undefined;
  const read = await take(topic, 10, "earliest", (taken) => {
    if (taken !== 5) return;
    leader.isSilent = true;
    sending = sendEach(topic, numbered(5, 5));
    const { subscribeStreams } = leader;
    void until(() => leader.subscribeStreams > subscribeStreams, "the stream is opened again").then(() => {
      leader.isSilent = false;
    });
  });
  await sending;
  assert.deepEqual(read, numbered(10));
});

test("a stream with heartbeats stays open without records", async (context) => {
  const { cluster, quire, clock } = await connected(context, { silenceMs: 250 });
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  const reader = topic.read();
  await reader.started();
  await clock.sleep(500);
  await topic.send("x");
  for await (const record of reader) {
    assert.equal(record.value, "x");
    break;
  }
  assert.equal(cluster.broker(1).subscribeStreams, 1);
});

test("a broker sends no more than readAheadBytes until the program takes records", async (context) => {
  const { cluster, quire } = await connected(context, { readAheadBytes: 65_536 });
  cluster.createTopic("t");
  const topic = quire.topic<Uint8Array>("t", { serializer: bytes });
  for (let at = 0; at < 60; at++) await topic.send(new Uint8Array(10_000).fill(at));
  const received: number[] = [];
  for await (const record of topic.read({ to: "latest" })) {
    received.push(record.value[0] ?? -1);
    if (received.length > 1) continue;
    await new Promise((resolve) => setTimeout(resolve, 100));
    const { sentBytes } = cluster.broker(1);
    assert.ok(sentBytes <= 65_536 + 10_100, `${sentBytes} bytes were sent to a consumer that took one record`);
  }
  assert.deepEqual(
    received,
    Array.from({ length: 60 }, (_, at) => at),
  );
});

test("the memory stays bounded if the program takes no records and the stream breaks again and again", async (context) => {
  const { cluster, quire, clock } = await connected(context, { readAheadBytes: 65_536 });
  cluster.createTopic("t");
  const topic = quire.topic<Uint8Array>("t", { serializer: bytes });
  for (let at = 0; at < 100; at++) await topic.send(new Uint8Array(10_000));
  let read = 0;
  for await (const _ of topic.read({ to: "latest" })) {
    read += 1;
    if (read > 1) continue;
    // Bytes that a break destroys on their way are rightly sent again, so the first stream may deliver all of its own.
    await until(() => cluster.broker(1).sentBytes >= 65_536, "the credit is used");
    await clock.sleep(100);
    for (let breaks = 0; breaks < 8; breaks++) {
      await clock.sleep(30);
      cluster.broker(1).proxy.drop();
    }
    const { sentBytes } = cluster.broker(1);
    assert.ok(sentBytes < 3 * 65_536, `${sentBytes} bytes were sent through all streams`);
  }
  assert.equal(read, 100);
});

test("closing the reader or the client ends a reading, and aborting its signal makes it throw", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  await topic.send("x");
  const drain = async (reader: AsyncIterable<ReceivedRecord<string>>, each: () => unknown): Promise<number> => {
    let count = 0;
    for await (const _ of reader) {
      count += 1;
      setTimeout(() => void each(), 20);
    }
    return count;
  };
  const closing = topic.read();
  assert.equal(await drain(closing, () => closing.close()), 1);
  const abort = new AbortController();
  await assert.rejects(
    drain(topic.read({ signal: abort.signal }), () => abort.abort(new Error("enough"))),
    { message: "enough" },
  );
  assert.equal(await drain(topic.read(), () => quire.close()), 1);
});

test("a reader of a missing topic ends when it is closed or aborted", async (context) => {
  const { quire, clock } = await connected(context);
  const topic = quire.topic<string>("nowhere");
  await assert.rejects(clock.hurry(topic.read().started()), { reason: "TOPIC_NOT_FOUND" });
  const reader = topic.read();
  setTimeout(() => void reader.close(), 20);
  for await (const _ of reader) assert.fail("the topic has no records");
  await assert.rejects(topic.read({ signal: AbortSignal.timeout(20) }).started(), { name: "TimeoutError" });
});

test("reading a deleted offset is an error, unless outOfRange says where to continue", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  await sendEach(topic, numbered(10));
  cluster.partition("t", 0).logStart = 4;
  await assert.rejects(take(topic, 1, { offset: 1 }), { reason: "OFFSET_OUT_OF_RANGE" });
  for await (const record of topic.read({ from: { offset: 1 }, outOfRange: "earliest" })) {
    assert.equal(record.offset, 4);
    break;
  }
  assert.deepEqual(await take(topic, 1, "earliest"), ["value 4"]);
});

test("a reader that never catches up with one partition still throws the error of another", async (context) => {
  const { cluster, topic } = await withRecords(context, 2, 1);
  for (const value of numbered(5)) await topic.send(value, { partition: 0 });
  cluster.partition("t", 1).logStart = 1;
  cluster.elect("t", 1, cluster.partition("t", 0).leader);
  await assert.rejects(
    async () => {
      for await (const { offset } of topic.read({ from: { offset: 0 } })) {
        if (offset === 100) break;
        await topic.send("more", { partition: 0 });
      }
    },
    { reason: "OFFSET_OUT_OF_RANGE" },
  );
});

test("a reading includes new partitions, and throws when the topic is deleted", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", 1);
  const topic = quire.topic<string>("t", { serializer: text });
  await topic.send("0");
  const read: string[] = [];
  let sending: Promise<unknown> | undefined;
  await assert.rejects(
    async () => {
      for await (const record of topic.read()) {
        read.push(`${record.partition}:${record.value}`);
        if (read.length === 1) {
          cluster.topics.get("t")?.partitions.push({ leader: 2, term: 1, logStart: 0, nextOffset: 0, batches: [] });
          cluster.changed();
          sending = new Promise((resolve) => setTimeout(resolve, 50)).then(() => topic.send("1", { partition: 1 }));
        } else {
          await sending;
          await topic.delete();
        }
      }
    },
    { reason: "TOPIC_NOT_FOUND" },
  );
  assert.deepEqual(read, ["0:0", "1:1"]);
});

test("batches have only the records between the start and end offsets", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  await topic.sendAll(numbered(100));
  const values: string[] = [];
  for await (const batch of topic.read({ from: { offset: 42 }, to: { offset: 90 } }).batches()) {
    assert.equal(batch.size, batch.to - batch.from);
    for (const record of batch) values.push(record.value);
  }
  assert.deepEqual(values, numbered(48, 42));
});

test("a batch with a wrong checksum is refused", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  await topic.send("x");
  cluster.partition("t", 0).batches[0]?.body.fill(7);
  await assert.rejects(take(topic, 1), (error: QuireError) => error.reason === "CORRUPT_BATCH");
});

test("a reader refuses wrong options and a second iteration", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic("t");
  assert.throws(() => topic.read({ form: "earliest" } as object), /did you mean from/);
  assert.throws(() => topic.read({ from: "first" as "earliest" }), /earliest/);
  assert.throws(() => topic.read({ from: { offset: -1 } }), /whole numbers/);
  for (const from of [{ offset: undefined }, { timestampMs: undefined }, { offsets: undefined }])
    assert.throws(() => topic.read({ from } as object), { reason: "INVALID_SETTING" });
  for (const offsets of [await topic.offsets("latest"), 5]) {
    assert.throws(() => topic.read({ from: { offsets } } as object), /Object.fromEntries/);
    assert.throws(() => topic.read({ to: { offsets } } as object), /Object.fromEntries/);
  }
  const reader = topic.read({ to: "latest" });
  for await (const _ of reader) assert.fail("the topic has no records");
  await assert.rejects(reader[Symbol.asyncIterator]().next(), { reason: "UNSUPPORTED" });
});

test("the metadata watch moves to another broker when its own is dead or silent", async (context) => {
  const { cluster, quire } = await connected(context, impatient);
  const watched = (): number => cluster.brokers.reduce((sum, broker) => sum + broker.metadataStreams, 0);
  const first = cluster.brokers.find((broker) => broker.metadataStreams > 0);
  first?.proxy.kill();
  await until(() => watched() >= 2, "another broker is watched");
  cluster.createTopic("t");
  const second = cluster.brokers.find((broker) => broker !== first && broker.metadataStreams > 0);
  second?.proxy.freeze();
  await until(() => watched() >= 3, "a third broker is watched");
  second?.proxy.restore();
  first?.proxy.restore();
  assert.equal((await quire.topic("t").partitions()).length, 1);
});

test("a reader finds the next leader long before silenceMs if the broker that hangs also sends its metadata", async (context) => {
  const { cluster, quire } = await connected(context, { stallMs: 100, silenceMs: 600_000 });
  const hanging = cluster.brokers.find((broker) => broker.metadataStreams > 0) ?? assert.fail();
  cluster.createTopic("t");
  cluster.elect("t", 0, hanging.nodeId);
  const { quire: writer } = await connectTo(context, { brokers: cluster.addresses });
  for (const value of ["a", "b"]) await writer.topic<string>("t", { serializer: text }).send(value);
  await writer.close();
  // The second record appears only after the first broker hangs.
  const partition = cluster.partition("t", 0);
  const held = partition.batches.splice(1);
  partition.nextOffset = 1;
  const values: string[] = [];
  const reading = take(quire.topic<string>("t", { serializer: text }), 2, "earliest", (taken) => {
    if (taken > 1) return;
    hanging.proxy.freeze();
    partition.batches.push(...held);
    partition.nextOffset = 2;
    cluster.elect("t", 0, (hanging.nodeId % 3) + 1);
  });
  void reading.then((all) => values.push(...all));
  await until(() => values.length === 2, "the second record");
  hanging.proxy.restore();
  assert.deepEqual(values, ["a", "b"]);
});
