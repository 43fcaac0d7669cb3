/** Compaction together with the features that read the same records. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { Topic } from "../../src/client/index.ts";
import { startMemoryCluster } from "../support/memory-cluster.ts";
import { GROUP, numbers, sorted } from "./queue-workload.ts";

const { cluster, quire, until, untilQueue } = await startMemoryCluster();
after(() => cluster.stop());

async function create(name: string): Promise<Topic<number>> {
  const topic = quire.topic<number>(name);
  await topic.create({ partitions: 1, settings: { cleanup: "compact" } });
  return topic;
}

async function read(topic: Topic<number>): Promise<number[]> {
  const offsets: number[] = [];
  for await (const { offset } of topic.read({ to: "latest" })) offsets.push(offset);
  return offsets;
}

const untilLeft = (topic: Topic<number>, offsets: readonly number[]): Promise<void> =>
  until(`${topic.name} has only its latest records`, async () => (await read(topic)).join() === offsets.join());

/** Every second record has the same key. Each value is the record's offset. Returns the offsets that remain. */
async function sendAlternating(topic: Topic<number>, count: number): Promise<number[]> {
  await Promise.all(numbers(count).map((at) => topic.send(at, { key: at % 2 === 0 ? "even" : `${at}` })));
  return numbers(count).filter((at) => at % 2 === 1 || at === count - 2);
}

test("a queue group and a consumer group that begin after compaction get the remaining records, and then have no lag", async () => {
  const topic = await create("late");
  const left = await sendAlternating(topic, 3_000);
  await untilLeft(topic, left);
  const jobs: number[] = [];
  await using _worker = await topic.work(GROUP, (value) => void jobs.push(value), {
    from: "earliest",
    concurrency: 100,
  });
  const { totals } = await untilQueue(
    topic.queue(GROUP),
    ({ waiting, running, totals }) => waiting + running === 0 && totals.done > 0,
  );
  assert.deepEqual([sorted(jobs), totals.done, totals.deadLettered], [left, left.length, 0]);

  const consumed: number[] = [];
  await using _consumer = await topic.consume("readers", ({ value }) => void consumed.push(value), {
    from: "earliest",
  });
  await until("the group has no lag", async () => (await quire.groups().describe("readers")).partitions[0]?.lag === 0);
  assert.deepEqual(consumed, left);
});

test("unfinished and delayed jobs run although later records have replaced them, also after a restart of all brokers", async () => {
  const topic = await create("jobs");
  const queue = topic.queue(GROUP);
  await queue.create();
  await topic.send(0, { key: "a", delayMs: 3_600_000 });
  await topic.send(1, { key: "a", priority: 1 });
  await topic.send(2, { key: "a" });
  await topic.send(3, { key: "a" });
  await untilLeft(topic, [3]);
  for (const broker of [1, 2, 3]) cluster.restart(broker);
  assert.deepEqual(await read(topic), [3]);
  const jobs: number[] = [];
  await using _worker = await topic.work(GROUP, (value) => void jobs.push(value));
  await untilQueue(queue, ({ totals, delayed }) => totals.done === 3 && delayed === 1);
  assert.deepEqual(sorted(jobs), [1, 2, 3]);
  await topic.send(4, { key: "a" });
  await untilLeft(topic, [4]);
  const delayed = await queue.jobs("delayed");
  assert.deepEqual(
    delayed.map(({ valuePreview = [] }) => Buffer.from(valuePreview).toString()),
    ["0"],
  );
});
