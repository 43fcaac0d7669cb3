import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic, Inbox, leaderOf } from "../../../../testing/support.ts";

for (const finder of ["leader", "group"]) {
  test(`a new ${finder} runs the jobs of a key in the order in which they became due`, async (t) => {
    const { cluster, topic } = await clusterWithTopic(t);
    if (finder === "leader") await topic.queue("group").create({ order: "key" });
    await topic.send(6, { key: "a", delayMs: 50_000 });
    await topic.send(4, { key: "a", delayMs: 30_000 });
    await topic.send(2, { key: "a", delayMs: 10_000 });
    await topic.send(1, { key: "a" });
    await cluster.clock.advance("20 seconds");
    await topic.send(3, { key: "a", priority: 5 });
    await cluster.clock.advance("20 seconds");
    await topic.send(5, { key: "a" });
    await cluster.clock.advance("20 seconds");

    if (finder === "leader") cluster.kill(await leaderOf(topic));
    const inbox = new Inbox<number>();
    await topic.work("group", (value) => inbox.add(value), { order: "key" });

    assert.deepEqual(await inbox.first(6), [1, 2, 3, 4, 5, 6]);
  });
}

for (const priority of [0, 5]) {
  test(`a job of priority ${priority} keeps its place behind more due jobs than a new leader admits at once`, async (t) => {
    const { cluster, topic } = await clusterWithTopic(t);
    await topic.queue("group").create({ order: "key" });
    await topic.sendAll(new Array<number>(9_000).fill(0), { job: () => ({ delayMs: 5_000 }) });
    await topic.send(1, { key: "a", delayMs: 10_000 });
    await cluster.clock.advance("20 seconds");
    for (const value of [2, 3]) await topic.send(value, { key: "a", priority });

    cluster.kill(await leaderOf(topic));
    const inbox = new Inbox<number>();
    await topic.work("group", (value) => inbox.add(value), { concurrency: 1_000 });

    assert.deepEqual((await inbox.first(9_003)).filter(Boolean), [1, 2, 3]);
  });
}
