import assert from "node:assert/strict";
import { test } from "node:test";
import { halfProducer } from "../support/half-producer.ts";
import { startRocketmqCluster } from "../support/rocketmq-cluster.ts";

test("the half messages of all leaders are counted and paged, and dead ones are one problem until they are decided", async () => {
  await using mq = await startRocketmqCluster({
    settings: {
      rocketmq: { transactionCheckAfterMs: 5_000, transactionCheckIntervalMs: 100, transactionChecksMax: 1 },
    },
  });
  await mq.quire.topic("orders").create({ partitions: 3 });
  const producer = halfProducer(mq.raw(), "orders");
  const ids = await Promise.all([1, 2, 3, 4, 5, 6, 7].map((value) => producer.send(value)));
  const halves = mq.quire.halfMessages();
  const problems = async () =>
    (await mq.quire.statistics().cluster()).problems.filter(({ kind }) => kind === "HALF_MESSAGES_DEAD");
  await mq.until("all are counted", async () => (await halves.count()).topics[0]?.undecided === 7);
  assert.deepEqual(await problems(), []);

  const first = await halves.list("orders", { pageSize: 4 });
  const second = await halves.list("orders", { pageToken: first.nextPageToken });
  const listed = [...first.messages, ...second.messages].map(({ transactionId }) => transactionId);
  assert.deepEqual([listed, second.nextPageToken], [ids.toSorted(), undefined]);
  await assert.rejects(halves.list("orders", { state: "dead", pageToken: first.nextPageToken }), {
    reason: "INVALID_PAGE_TOKEN",
  });

  await mq.until(
    "all are dead",
    async () => (await problems())[0]?.summary.startsWith("Topic orders has 7 dead") === true,
  );
  for (const id of ids) await halves.discard("orders", id);
  await mq.until("the problem has ended", async () => (await problems()).length === 0);
});
