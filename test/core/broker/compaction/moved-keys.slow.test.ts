import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import type { TopicSettings } from "../../../../src/client/index.ts";
import { MovedKeys } from "../../../../src/core/broker/compaction/moved-keys.ts";
import { Relatives } from "../../../../src/core/broker/compaction/relatives.ts";
import { LocalView } from "../../../../src/core/cluster/local-view.ts";
import { startTestCluster, type TestClusterOptions } from "../../../../src/testing/index.ts";
import { callUnary } from "../../../../src/wire/call.ts";
import { produceService, transactionService } from "../../../../src/wire/services.ts";
import { Scenario } from "../../../simulation/scenarios/scenario.ts";
import { grow } from "../../../support/growth.ts";
import { keyOf, valuesIn } from "../../../support/keyed-values.ts";

const HOUR_MS = 3_600_000;
/** The partitions of these keys among 1, 2 and 4 are: 0 0 0, 0 1 1, 0 0 2, and 0 1 3. */
const [STAYS, FIRST, SECOND, TWICE] = [keyOf(0, 4), keyOf(1, 4), keyOf(2, 4), keyOf(3, 4)];

async function setUp(context: TestContext, settings: TopicSettings = {}, options: TestClusterOptions = {}) {
  const cluster = await startTestCluster({ seed: 1, brokers: 1, ...options });
  context.after(() => cluster.stop());
  const quire = await cluster.connect();
  const topic = quire.topic<string>("prices");
  await topic.create({
    partitions: 1,
    replicas: 1,
    settings: { cleanup: "compact", tombstoneRetentionMs: HOUR_MS, ...settings },
  });
  /** Lets a descendant compact, its ancestors follow, and the descendant learn of that. */
  const compact = async (ms = 0): Promise<string[]> => {
    await cluster.clock.advance(ms);
    for (let round = 0; round < 5; round++) await cluster.clock.advance(4_000);
    return await valuesIn(topic);
  };
  return { cluster, quire, topic, compact };
}

test("successors and tombstones replace old values across two fences, also when compaction begins afterwards", async (context) => {
  const { topic, compact } = await setUp(context, { cleanup: "delete" });
  const [untouched, deleted] = [keyOf(3, 4, "u"), keyOf(3, 4, "d")];
  for (const key of [STAYS, FIRST, SECOND, TWICE, deleted]) await topic.send("a", { key });
  await topic.send("untouched", { key: untouched });
  await grow(topic, 2);
  for (const key of [FIRST, SECOND, TWICE]) await topic.send("b", { key });
  await grow(topic, 4);
  for (const key of [SECOND, TWICE]) await topic.send("c", { key });
  await topic.sendTombstone(deleted);
  await topic.update({ settings: { cleanup: "compact" } });
  assert.deepEqual(await compact(), ["a untouched", "b", "c", "c -"]);
  assert.deepEqual(await compact(HOUR_MS), ["a untouched", "b", "c", "c"]);
});

test("an open transaction in the parent is replaced once it commits, and one in the child replaces nothing", () =>
  Scenario.run(
    async (scenario, { process, topic: { name }, quire }) => {
      const topic = quire.topic<string>(name);
      const channel = scenario.network.portsOf(process).dial(scenario.brokers[0]?.address ?? "", {});
      const begin = async (partition: number, key: string, value: string) => {
        const { producerId } = await callUnary(channel, transactionService.RegisterProducer, {});
        const records = [{ key: Buffer.from(key), value: Buffer.from(JSON.stringify(value)) }];
        const request = { topic: name, partition, records, producerId, transactional: true };
        const participants = [(await callUnary(channel, produceService.Append, request)).participant];
        return (commit: boolean) =>
          callUnary(channel, transactionService.EndTransaction, { producerId, commit, participants });
      };
      await topic.send("stays", { key: STAYS });
      const endInParent = await begin(0, TWICE, "old");
      await topic.send("a", { key: FIRST });
      await grow(topic, 2);
      await topic.send("new", { key: TWICE });
      await (await begin(1, FIRST, "aborted"))(false);
      const endInChild = await begin(1, FIRST, "b");
      await topic.update({ settings: { cleanup: "compact" } });
      await scenario.sleep(1_000);
      await endInParent(true);
      await scenario.sleep(2_000);
      assert.deepEqual(await valuesIn(topic, [0]), ["stays a", ""]);
      await endInChild(true);
      await scenario.sleep(2_000);
      assert.deepEqual(await valuesIn(topic), ["stays", "new b"]);
    },
    {},
    { flags: { "retention-check-ms": "100ms" } },
  ));

test("a successor replaces nothing before it is older than the lag", async (context) => {
  const { topic, compact } = await setUp(context, { compactionLagMs: HOUR_MS });
  await topic.send("a", { key: FIRST });
  await grow(topic, 2);
  await compact(2 * HOUR_MS);
  await topic.send("b", { key: FIRST });
  assert.deepEqual(await compact(), ["a", "b"]);
  assert.deepEqual(await compact(HOUR_MS), ["", "b"]);
});

test("a key that its producer has put into both partitions stays in both", async (context) => {
  const { topic, compact } = await setUp(context);
  await topic.send("stays", { key: STAYS });
  await topic.send("before", { key: TWICE });
  await grow(topic, 4);
  await topic.send("other", { key: STAYS, partition: 1 });
  await topic.send("other", { key: TWICE, partition: 1 });
  await topic.send("after the fence", { key: SECOND, partition: 0 });
  await topic.send("moved", { key: SECOND });
  assert.deepEqual(await compact(), ["stays before after the fence", "other other", "moved", ""]);
});

test("a key that a plain addition has brought back keeps its latest record", async (context) => {
  const { topic, compact } = await setUp(context, { cleanup: "delete" });
  const key = keyOf(3, 6);
  await topic.send("a", { key });
  await grow(topic, 2);
  await topic.send("b", { key });
  await topic.update({ partitions: 3 });
  await topic.send("c", { key, partition: 0 });
  await grow(topic, 6);
  await topic.update({ settings: { cleanup: "compact" } });
  assert.equal((await compact())[0], "c");
});

for (const cleanup of ["compact", "compact-delete"] as const) {
  test(`with ${cleanup}, a child keeps a tombstone while its parent is down`, async (context) => {
    const settings = { cleanup, retentionMs: HOUR_MS, segmentAgeMs: HOUR_MS };
    const { cluster, topic, compact } = await setUp(context, settings, { brokers: 3 });
    await topic.send("a", { key: FIRST });
    await grow(topic, 2);
    const [parent = 0, child] = (await topic.partitions()).map(({ leader }) => leader);
    assert.notEqual(parent, child);
    await topic.sendTombstone(FIRST);
    cluster.kill(parent);
    for (let round = 0; round < 3; round++) await cluster.clock.advance(2 * HOUR_MS);
    const kept: boolean[] = [];
    for await (const { isTombstone } of topic.read({ partitions: [1], to: "latest" })) kept.push(isTombstone);
    assert.deepEqual(kept, [true]);
    cluster.restart(parent);
    assert.deepEqual(await compact(), ["", cleanup === "compact" ? "-" : ""]);
    assert.deepEqual(await compact(HOUR_MS), ["", ""]);
  });
}

test("a parent makes no passes for the unread keys of a child that is down", async (context) => {
  const { cluster, topic, compact } = await setUp(context, {}, { brokers: 3 });
  const reads = context.mock.method(MovedKeys.prototype, "read", async () => {});
  await topic.send("a", { key: FIRST });
  await grow(topic, 2);
  await topic.send("b", { key: FIRST });
  await compact();
  cluster.kill((await topic.partitions())[1]?.leader ?? 0);
  await cluster.clock.advance(20_000);
  const count = reads.mock.callCount();
  await cluster.clock.advance(20_000);
  assert.equal(reads.mock.callCount(), count);
});

test("a parent makes no passes while a child cannot read its keys, and continues when it can", async (context) => {
  const { topic, compact } = await setUp(context);
  const reads = context.mock.method(MovedKeys.prototype, "read");
  const outage = context.mock.method(Relatives.prototype, "successors", async () => {
    throw new QuireError("STORE_UNAVAILABLE", "the store is down");
  });
  await topic.send("a", { key: FIRST });
  await grow(topic, 2);
  await topic.send("b", { key: FIRST });
  await compact(60_000);
  const count = reads.mock.callCount();
  assert.deepEqual([await compact(60_000), reads.mock.callCount()], [["a", "b"], count]);
  outage.mock.restore();
  assert.deepEqual(await compact(20_000), ["", "b"]);
});

test("after a forced recovery, a parent reads the offsets of its child again, because they may have other keys", async (context) => {
  const { topic, compact } = await setUp(context);
  await topic.send("a", { key: FIRST });
  await grow(topic, 2);
  await topic.send("b", { key: FIRST });
  // As if the child had had another record at this offset, and then lost it.
  const lost = context.mock.method(Relatives.prototype, "successors", async () => ({ hashes: [], next: 1 }));
  await compact();
  lost.mock.restore();
  assert.deepEqual(await compact(HOUR_MS), ["a", "b"]);
  context.mock.getter(LocalView.prototype, "recoveries", () => 1);
  assert.deepEqual(await compact(HOUR_MS), ["", "b"]);
});

test("more successors than fit into the memory take several passes, and the last moved key ends the reading", async (context) => {
  const { topic, compact } = await setUp(context);
  const { read } = MovedKeys.prototype;
  const reads = context.mock.method(
    MovedKeys.prototype,
    "read",
    function (this: MovedKeys, ...[end, , secret]: Parameters<typeof read>) {
      return read.call(this, end, 50, secret);
    },
  );
  const keys = Array.from({ length: 10 }, (_, n) => keyOf(1, 2, `${n}-`));
  await Promise.all(keys.map((key) => topic.send("a", { key })));
  await grow(topic, 2);
  await Promise.all(keys.map((key) => topic.send("b", { key })));
  assert.equal((await compact())[0], "");
  const count = reads.mock.callCount();
  assert.ok(count >= 4);
  await topic.send("c", { key: FIRST });
  await compact();
  assert.equal(reads.mock.callCount(), count);
});
