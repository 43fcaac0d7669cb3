import assert from "node:assert/strict";
import { test } from "node:test";
import { connected, gate, until } from "../harness.ts";

test("records that wait for a deleted topic are rejected with TOPIC_NOT_FOUND", async (context) => {
  const { cluster, quire, clock } = await connected(
    context,
    { batchBytes: 1_024, stallMs: 100, deliveryTimeoutMs: 6_000 },
    1,
  );
  cluster.createTopic("t");
  cluster.onBatch = () => void cluster.topics.delete("t");
  const topic = quire.topic<string>("t");
  await clock.hurry(
    Promise.all(
      [..."abc"].map((letter) => assert.rejects(topic.send(letter.repeat(1_100)), { reason: "TOPIC_NOT_FOUND" })),
    ),
  );
});

test("a topic that the client has created does not count as deleted while its first record waits for room", async (context) => {
  const { cluster, quire, clock } = await connected(context, { bufferBytesMax: 2 ** 20, silenceMs: 600_000 }, 1);
  const heartbeatAfter = async (delayMs: number): Promise<void> => {
    clock.stall(delayMs);
    await clock.sleep(3 * cluster.broker(1).heartbeatMs);
  };
  await quire.topic("created").create({ partitions: 1 });
  cluster.createTopic("busy");
  await quire.topic("busy").send("first");
  await until(() => cluster.broker(1).watchedTopics?.includes("busy") === true);
  await heartbeatAfter(58_000);

  const slow = gate();
  cluster.onBatch = () => slow.opened.then(() => undefined);
  const sent = Promise.all([
    ...[..."abc"].map((letter) => quire.topic("busy").send(letter.repeat(400_000))),
    quire.topic("created").send("waits"),
  ]);
  await heartbeatAfter(2_000);
  slow.open();
  await sent;
  assert.deepEqual(cluster.values("created"), ["waits"]);
});
