import assert from "node:assert/strict";
import { test } from "node:test";
import type { QuireError, ReceivedRecord } from "../../../src/client/index.ts";
import { clusterWithTopic } from "../../testing/support.ts";
import { withRecords } from "../harness.ts";

for (const isReplaced of [false, true]) {
  test(`a reader whose leader is down throws when the topic is ${isReplaced ? "replaced by one without its partition" : "deleted"}`, async (context) => {
    const { cluster, quire } = await clusterWithTopic(context);
    const topic = quire.topic<number>("t");
    await topic.create({ partitions: 2, replicas: 1 });
    await topic.send(1, { partition: 1 });
    const records = topic.read({ partitions: [1] })[Symbol.asyncIterator]();
    await records.next();
    let reason = "";
    records.next().catch((error: QuireError) => (reason = error.reason));
    cluster.kill((await topic.partitions())[1]?.leader ?? 0);
    await topic.delete();
    if (isReplaced) await topic.create({ partitions: 1, replicas: 1 });
    for (let seconds = 0; seconds < 10 && reason === ""; seconds++) await cluster.clock.advance("1 second");
    assert.equal(reason, "TOPIC_NOT_FOUND");
  });
}

test("a loop over records gets no further record of its batch after an abort or close", async (context) => {
  const { topic } = await withRecords(context, 1, 10);
  const offsets: number[] = [];
  const loop = async (reader: AsyncIterable<ReceivedRecord<string>>, end: () => unknown): Promise<void> => {
    for await (const { offset } of reader) {
      offsets.push(offset);
      end();
    }
  };
  const abort = new AbortController();
  await assert.rejects(
    loop(topic.read({ signal: abort.signal }), () => abort.abort()),
    { name: "AbortError" },
  );
  const reader = topic.read();
  await loop(reader, () => reader.close());
  assert.deepEqual(offsets, [0, 0]);
});

test("a reader that has never reached its leader throws when the topic is replaced by one without its partition", async (context) => {
  const { cluster, quire } = await clusterWithTopic(context);
  const topic = quire.topic<number>("t");
  await topic.create({ partitions: 2, replicas: 1 });
  cluster.kill((await topic.partitions())[1]?.leader ?? 0);
  const reader = topic.read({ partitions: [1] });
  await reader.started();
  let reason = "";
  const records = reader[Symbol.asyncIterator]();
  records.next().catch((error: QuireError) => (reason = error.reason));
  await topic.delete();
  await topic.create({ partitions: 1, replicas: 1 });
  for (let seconds = 0; seconds < 10 && reason === ""; seconds++) await cluster.clock.advance("1 second");
  assert.equal(reason, "TOPIC_NOT_FOUND");
});

for (const hasFormer of [false, true]) {
  test(`a reader waits for its leader although a broker that is cut off ${hasFormer ? "shows a former, smaller topic" : "lacks the topic"}`, async (context) => {
    const { cluster, quire } = await clusterWithTopic(context);
    const topic = quire.topic<number>("t");
    if (hasFormer) await topic.create({ partitions: 1 });
    await cluster.clock.advance("1 second");
    cluster.partition([1], [2, 3]);
    await cluster.clock.advance("10 seconds");
    if (hasFormer) await topic.delete();
    await topic.create({ partitions: 2, replicas: 1 });
    await topic.send(1, { partition: 1 });
    const records = topic.read({ partitions: [1] })[Symbol.asyncIterator]();
    await records.next();
    const next = records.next().catch((error: QuireError) => error);
    await cluster.clock.advance("1 second");
    for (const broker of [2, 3]) cluster.kill(broker);
    for (let seconds = 0; seconds < 6; seconds++) await cluster.clock.advance("1 second");
    cluster.heal();
    for (const broker of [2, 3]) cluster.restart(broker);
    await cluster.clock.advance("10 seconds");
    await topic.send(2, { partition: 1 });
    const outcome = await next;
    assert.equal(outcome instanceof Error ? outcome.reason : outcome.value?.value, 2);
  });
}
