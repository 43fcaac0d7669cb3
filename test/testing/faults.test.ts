import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { Topic } from "../../src/client/index.ts";
import type { TestCluster } from "../../src/testing/index.ts";
import { clusterWithTopic, Inbox, leaderOf } from "./support.ts";

async function valuesOf(topic: Topic<number>): Promise<number[]> {
  const values: number[] = [];
  for await (const { value } of topic.read({ from: "earliest", to: "latest" })) values.push(value);
  return values;
}

const others = (broker: number): number[] => [1, 2, 3].filter((other) => other !== broker);

const FAULTS: Record<string, (cluster: TestCluster, leader: number) => void> = {
  killed: (cluster, leader) => cluster.kill(leader),
  paused: (cluster, leader) => cluster.pause(leader),
  "cut off": (cluster, leader) => cluster.partition([leader], others(leader)),
};

for (const [name, fault] of Object.entries(FAULTS)) {
  test(`a consumer and a worker continue when the leader is ${name}`, async (t) => {
    const { cluster, topic } = await clusterWithTopic(t);
    const [consumed, worked] = [new Inbox<number>(), new Inbox<number>()];
    await topic.consume("consumers", ({ value }) => consumed.add(value), { from: "earliest" });
    await topic.work("workers", (value) => worked.add(value), { strict: true });
    await topic.send(1);
    await cluster.clock.advance(0);
    const leader = await leaderOf(topic);
    const beforeMs = cluster.clock.now();

    fault(cluster, leader);
    await topic.send(2);

    assert.deepEqual(await consumed.first(2), [1, 2]);
    assert.deepEqual(await worked.first(2), [1, 2]);
    assert.notEqual(await leaderOf(topic), leader);
    assert.equal(cluster.clock.now(), beforeMs, "the failover has not waited for real time");
  });
}

test("records survive the restart of all brokers", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t);
  await topic.send(1);
  for (const broker of [1, 2, 3]) cluster.kill(broker);
  for (const broker of [1, 2, 3]) cluster.restart(broker);
  await topic.send(2);
  assert.deepEqual(await valuesOf(topic), [1, 2]);
});

test("a send without a quorum waits for `resume` and `heal`", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t);
  await topic.send(1);
  cluster.partition([1], [2], [3]);
  cluster.pause(1);
  const outcomes = new Inbox<number>();
  void topic.send(2).then(({ offset }) => outcomes.add(offset));
  await sleep(50);
  assert.deepEqual(outcomes.values, []);
  cluster.resume(1);
  cluster.heal();
  assert.deepEqual(await outcomes.first(1), [1]);
});

test("a send without a quorum fails when the clock advances", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t, { brokers: 1 });
  await topic.send(1);
  cluster.pause(1);
  const rejected = assert.rejects(topic.send(2), { reason: "WRITE_OUTCOME_UNKNOWN" });
  await cluster.clock.advance("1 minute");
  await rejected;
});

test("transactions, tables and compression work across a failover", async (t) => {
  const { cluster, quire, topic } = await clusterWithTopic(t);
  const doubles = quire.topic<number>("doubles");
  await doubles.create({ settings: { cleanup: "compact" } });
  const table = await doubles.table();
  const changes = new Inbox<string>();
  table.onChange(({ key }) => changes.add(key));
  await topic.consume("doubling", ({ value }, { tx }) => tx.send(doubles, 2 * value, { key: `of ${value}` }), {
    transactional: true,
    from: "earliest",
  });
  await quire.transaction((tx) => tx.send(topic, 1));
  cluster.kill(await leaderOf(topic));
  const compressing = await cluster.connect({ compression: "gzip" });
  await compressing.topic("numbers").send(2, { headers: { padding: "x".repeat(2_000) } });
  await changes.first(2);
  assert.deepEqual(Object.fromEntries(table.entries()), { "of 1": 2, "of 2": 4 });
});
