import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, replicaId, term } from "../../../src/base/ids.ts";
import { installingKey } from "../../../src/core/replica/snapshots.ts";
import { SeededRandom } from "../consensus/seeded-random.ts";
import { type Broker, FaultyCluster, SET, turn } from "./faulty-cluster.ts";

/** Starts the broker. Returns where its log begins, and whether an unfinished installation is still marked. */
async function open(cluster: FaultyCluster, broker: Broker): Promise<{ logStart: number; marked: boolean }> {
  await cluster.start(broker);
  const { log } = cluster.replicas()[0] ?? assert.fail("the replica runs");
  return { logStart: log.logStart.index, marked: ((await broker.disk.get(installingKey(SET)))?.length ?? 0) > 0 };
}

test("an interrupted installation is finished, and stays finished after a power loss", async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const initial = { voters: [], learners: [], w: 1, r: 1 };
    const logSettings = { segmentBytes: 1_000, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 1 } as const;
    const cluster = new FaultyCluster({
      random: new SeededRandom(seed),
      nodes: 1,
      initial,
      cutPolicy: "records",
      cacheBytes: 0,
      logSettings,
    });
    const broker = cluster.brokers[0] ?? assert.fail("the cluster has one broker");
    await cluster.start(broker);
    // The process ends after it has saved the snapshot, in some runs while it empties the log.
    const start = { index: logIndex(40), term: term(3), nextOffset: offset(70) };
    await broker.disk.put(installingKey(SET), Buffer.from(JSON.stringify(start)));
    await broker.disk.saveSnapshot(SET, { ...start, configuration: initial, state: Buffer.alloc(0) }, []);
    const { log } = cluster.replicas()[0] ?? assert.fail("the replica runs");
    void log.reset(start, start.nextOffset).catch(() => undefined);
    for (let turns = seed % 10; turns > 0; turns--) await turn();
    await cluster.crash(broker, { power: false });
    assert.deepEqual(await open(cluster, broker), { logStart: 40, marked: false }, `seed ${seed}`);
    await cluster.crash(broker, { power: true });
    assert.deepEqual(await open(cluster, broker), { logStart: 40, marked: false }, `seed ${seed}, after a power loss`);
    assert.equal(cluster.replicas()[0]?.replicaId, replicaId(1));
    await cluster.stop(broker);
  }
});
