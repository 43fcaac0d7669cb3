import assert from "node:assert/strict";
import { test } from "node:test";
import type { QuireError, ReceivedRecord } from "../../../src/client/index.js";
import { clusterWithTopic } from "../../testing/support.js";
import { withRecords } from "../harness.js";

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
