import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { clusterWithTopic, Inbox, leaderOf } from "./support.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

for (const brokers of [1, 3]) {
  test(`with ${brokers} brokers, delayed jobs run exactly when the clock reaches them`, async (t) => {
    const { cluster, topic } = await clusterWithTopic(t, { brokers });
    const startMs = cluster.clock.now();
    const delays = [2, 10 * MINUTE_MS, 365 * DAY_MS];
    const ranAfter: number[] = [];
    await topic.work("workers", () => void ranAfter.push(cluster.clock.now() - startMs));
    for (const delayMs of delays) await topic.send(0, { delayMs });
    cluster.restart(await leaderOf(topic));
    await topic.send(0);

    await cluster.clock.advance(1);
    assert.deepEqual(ranAfter, [0]);
    await cluster.clock.advance(10 * MINUTE_MS - 2);
    assert.deepEqual(ranAfter, [0, 2]);
    await cluster.clock.advance("1 year");
    assert.deepEqual(ranAfter, [0, ...delays]);
  });
}

test("debounced and rescheduled jobs of a limited tenant run exactly at their last time, and a blocked job cannot be promoted", async (t) => {
  const { cluster, topic, quire } = await clusterWithTopic(t);
  const queue = topic.queue("workers");
  const startMs = cluster.clock.now();
  const runs: string[] = [];
  await queue.create({ order: "key", tenantLimits: { concurrency: 1 } });
  for (const value of [1, 2]) await topic.send(value, { key: "k", jobId: "a", debounceMs: MINUTE_MS });
  const sent = await topic.send(3, { key: "k" });
  for (const delayMs of [10, 2 * DAY_MS, DAY_MS]) assert.equal(await queue.reschedule(sent, { delayMs }), true);
  await quire.sendFlow({
    topic,
    group: "workers",
    value: 5,
    jobId: "parent",
    children: [{ topic, group: "workers", value: 4, delayMs: 3 * DAY_MS }],
  });
  await topic.work("workers", (value) => void runs.push(`${value} at ${cluster.clock.now() - startMs}`));
  assert.equal(await queue.promote("parent"), false);
  await cluster.clock.advance(2 * DAY_MS);
  assert.deepEqual(runs, [`2 at ${MINUTE_MS}`, `3 at ${DAY_MS}`]);
});

test("one advance runs a chain of retries, of a worker and of a consumer", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t);
  const attempts = { worker: 0, consumer: 0 };
  const failing = (who: keyof typeof attempts) => (): void => {
    attempts[who] += 1;
    throw new Error("not now");
  };
  const retries = { attempts: 4, delayMsMin: MINUTE_MS / 2, delayMsMax: MINUTE_MS };
  await topic.work("workers", failing("worker"), { retries });
  await topic.consume("consumers", failing("consumer"), { retries, onFailure: "skip", from: "earliest" });
  await topic.send(1);
  await cluster.clock.advance("1 second");
  assert.deepEqual(attempts, { worker: 1, consumer: 1 });
  await cluster.clock.advance("10 minutes");
  assert.deepEqual(attempts, { worker: 4, consumer: 4 });
  assert.equal((await topic.queue("workers").jobs("dead")).length, 1);
});

test("a daily schedule runs once on each day of a week", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t, { now: new Date("2030-01-01T00:00:00Z") });
  const times: string[] = [];
  await topic.work("workers", () => void times.push(new Date(cluster.clock.now()).toISOString()));
  await topic.schedule("daily", 1, { cron: "30 8 * * *", timeZone: "UTC" });
  await cluster.clock.advance("1 week");
  assert.deepEqual(
    times,
    [1, 2, 3, 4, 5, 6, 7].map((day) => `2030-01-0${day}T08:30:00.000Z`),
  );
});

test("retention deletes records when the clock has passed it", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t);
  await topic.update({ settings: { retentionMs: 30 * DAY_MS, segmentAgeMs: DAY_MS } });
  await topic.send(1);
  await cluster.clock.advance("30 days");
  assert.equal((await topic.offsets("earliest")).get(0), 0);
  await cluster.clock.advance("2 days");
  assert.equal((await topic.offsets("earliest")).get(0), 1);
});

test("a handler that waits for real time keeps its lease and its time limit, also while the clock advances", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t);
  const results = new Inbox<string>();
  const options = { leaseMs: 1_000, timeoutMs: 1_000 };
  await topic.work(
    "workers",
    (_, job) =>
      sleep(50).then(
        () => void job.settled.then((verdict) => results.add(`${job.attempt} ${job.signal.aborted} ${verdict}`)),
      ),
    options,
  );
  await topic.send(1);
  await cluster.clock.advance(500);
  assert.deepEqual(await results.first(1), ["1 false accepted"]);
});

test("the time limit of a handler passes with the clock", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t);
  const signals: AbortSignal[] = [];
  await topic.work("workers", (_, { signal }) => new Promise(() => signals.push(signal)), {
    timeoutMs: 10 * MINUTE_MS,
    retries: { attempts: 1 },
  });
  await topic.send(1);
  await cluster.clock.advance("9 minutes");
  assert.equal(signals[0]?.aborted, false);
  await cluster.clock.advance("1 minute");
  assert.equal(signals[0]?.aborted, true);
});

test("the clock of an idle cluster follows real time", async (t) => {
  const { topic } = await clusterWithTopic(t);
  const ran = new Inbox<number>();
  await topic.work("workers", (value) => ran.add(value));
  await topic.send(1, { delayMs: 30 });
  assert.deepEqual(await ran.first(1), [1]);
});

test("a cluster works while the timers of node:test are fake", async (t) => {
  t.mock.timers.enable();
  const { cluster, topic } = await clusterWithTopic(t);
  cluster.pause(await leaderOf(topic));
  assert.equal((await topic.send(1)).offset, 0);
});

test("the rate of a queue group follows the clock", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t);
  let count = 0;
  await topic.work("workers", () => void count++, { limits: { rate: 2, ratePeriodMs: MINUTE_MS } });
  await topic.sendAll(Array.from({ length: 20 }, () => 0));
  await cluster.clock.advance("1 second");
  assert.equal(count, 1);
  await cluster.clock.advance("5 minutes");
  assert.equal(count, 11);
});

test("within one advance, a parent goes on when its child expires or its child's topic is deleted, and is forgotten a day later", async (t) => {
  const { cluster, quire, topic } = await clusterWithTopic(t);
  const startMs = cluster.clock.now();
  const parts = quire.topic("parts");
  await parts.create({ partitions: 1 });
  await parts.queue("run").create();
  const runs: string[] = [];
  await topic.work("add", (value) =>
    value === 0 ? parts.delete() : runs.push(`${value} at ${Math.round((cluster.clock.now() - startMs) / MINUTE_MS)}`),
  );
  const child = { topic: parts, group: "run", value: 0, onFailure: "ignore" } as const;
  const sent = await quire.sendFlow({
    topic,
    group: "add",
    value: 1,
    children: [{ ...child, expiresAt: new Date(startMs + 10 * MINUTE_MS) }],
  });
  await quire.sendFlow({ topic, group: "add", value: 2, children: [child] });
  await topic.send(0, { delayMs: 20 * MINUTE_MS });
  await cluster.clock.advance("2 days");
  assert.deepEqual([runs, await topic.queue("add").flow(sent)], [["1 at 10", "2 at 20"], undefined]);
});

for (const expires of [true, false]) {
  test(`an idle consumer group ${expires ? "expires with the clock if the test sets its lifetime" : "outlasts a leap of the clock"}`, async (t) => {
    const { cluster, quire, topic } = await clusterWithTopic(t, {
      brokers: 1,
      settings: expires ? { "groups.expireMs": "7d" } : {},
    });
    await topic.send(1);
    const consumer = await topic.consume("readers", () => {});
    await cluster.clock.advance(0);
    await consumer.close();
    await cluster.clock.advance("6 days");
    assert.equal((await quire.groups().list()).length, 1);
    await cluster.clock.advance("2 days");
    assert.equal((await quire.groups().list()).length, expires ? 0 : 1);
  });
}
