/** Retained messages outlive their records, their leader and their replicas. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { KIB, MIB } from "../../../../../src/base/limits.ts";
import { compactedOffset } from "../../../../../src/core/broker/readable-range.ts";
import { retainedLimits } from "../../../../../src/protocols/mqtt/state/retained/retained-limits.ts";
import { DAY_MS, MINUTE_MS, numbers, SECOND_MS } from "../../../../simulation/scenarios/scenario.ts";
import { RetainedCluster } from "./retained-cluster.ts";

/** Leaders then examine records only when a request or a removal needs them. */
function stopFollowing(context: TestContext): void {
  const { lingerMs } = retainedLimits;
  Object.assign(retainedLimits, { lingerMs: DAY_MS });
  context.after(() => Object.assign(retainedLimits, { lingerMs }));
}

async function fill(cluster: RetainedCluster, bytes: number): Promise<void> {
  for (const _ of numbers(bytes / (256 * KIB)))
    await cluster.send([`filler=${"x".repeat(256 * KIB)}`], { headers: {} });
}

const messages = (count: number, bytes: number): string[] =>
  numbers(count).map((n) => `a/${n + 1_000}=${String(n).padEnd(bytes, ".")}`);

async function assertRests(cluster: RetainedCluster): Promise<void> {
  const revision = (): number => Math.max(...cluster.states().map(({ progress }) => progress.revision));
  await cluster.scenario.sleep(MINUTE_MS / 2);
  const before = revision();
  await cluster.scenario.sleep(MINUTE_MS);
  assert.equal(revision(), before, "one copy does not cause the next");
}

test("a trim and a failover lose no message that was not examined yet", (context) =>
  RetainedCluster.run(async (cluster) => {
    stopFollowing(context);
    await cluster.send(["a=1", "b=1"]);
    assert.equal(await cluster.quire.topic("mqtt").trim(0, 2), 2);
    await cluster.send(["b=", "c=2"]);
    await cluster.crash(cluster.leader());
    assert.deepEqual(await cluster.subscribe(), ["a=1", "c=2"]);
  }));

test("retention frees the disk, and the messages survive it, a restart of all brokers, and the move to a new broker", (context) =>
  RetainedCluster.run(
    async (cluster) => {
      const { scenario, quire } = cluster;
      stopFollowing(context);
      const sent = messages(300, KIB);
      await cluster.send(sent);
      for (const _ of numbers(3)) {
        await fill(cluster, 3 * MIB);
        await scenario.until(() => cluster.replicas().every(({ log }) => log.bytes < MIB));
      }
      await assertRests(cluster);
      await cluster.crash(...scenario.brokers);
      assert.deepEqual(await cluster.subscribe(), sent);

      scenario.join(4, { through: 1 });
      await scenario.sleep(3 * SECOND_MS);
      await quire.admin.removeBroker(3, { successor: 4 });
      await scenario.until(() => scenario.removed.includes(3));
      await quire.topic("mqtt").transferLeader(0, 4);
      assert.deepEqual([await cluster.subscribe(), (await cluster.retained.usage()).count], [sent, 300]);
    },
    { settings: { segmentBytes: MIB, segmentAgeMs: 2 * SECOND_MS, retentionMs: SECOND_MS } },
  ));

test("compaction frees the disk, and an unretained record replaces no retained message", (context) =>
  RetainedCluster.run(
    async (cluster) => {
      stopFollowing(context);
      const sent = messages(100, KIB);
      await cluster.send(sent);
      for (const _ of numbers(2)) {
        await cluster.send(messages(100, 1), { headers: {} });
        await fill(cluster, 3 * MIB);
        await cluster.scenario.until(() =>
          cluster
            .replicas()
            .every((replica) => compactedOffset(replica) === replica.highWatermark && replica.log.bytes < MIB),
        );
      }
      await assertRests(cluster);
      assert.deepEqual(await cluster.subscribe(), sent);
    },
    { settings: { cleanup: "compact", segmentBytes: MIB } },
  ));
