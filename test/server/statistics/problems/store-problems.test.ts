import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../src/base/ids.ts";
import { MIB } from "../../../../src/base/limits.ts";
import { hasShortLog } from "../../../../src/server/statistics/has-short-log.ts";
import { freeSpace, stopGrowth } from "../../../../src/server/statistics/problems/retention-advice.ts";
import { ObservedCluster, sized } from "./observed-cluster.ts";

const counts = { requests: 10, failedRequests: 0, cacheHits: 0, cacheMisses: 0 };
const store = { counts, uploadAfterMs: 600_000, failure: "", failingMs: 0, damaged: [] };
const topics = (lag = {}, bytes = 600 * MIB) => [
  { ...sized("orders", bytes), leaders: 2, tier: { storedBytes: 1e12, objects: 9, lagBytes: 1, lagMs: 0, ...lag } },
];
const kindsIn = (cluster: ObservedCluster): string[] => cluster.after(1).map(({ kind }) => kind);

function tieredCluster(): ObservedCluster {
  const cluster = new ObservedCluster();
  const topic = cluster.view.topic("orders") ?? assert.fail();
  Object.assign(topic, { settings: { ...topic.settings, tiered: true } });
  for (const broker of [1, 2, 3]) cluster.report(broker, { store, topics: topics() });
  assert.deepEqual(kindsIn(cluster), []);
  return cluster;
}

test("late uploads are a problem of their own only while the store works", () => {
  const cluster = tieredCluster();
  cluster.report(1, { topics: topics({ lagMs: 1_199_000 }) });
  assert.deepEqual(kindsIn(cluster), []);
  cluster.report(1, { topics: topics({ lagMs: 1_200_000 }) });
  assert.deepEqual(kindsIn(cluster), ["STORE_BEHIND"]);
  for (const broker of [1, 2]) cluster.report(broker, { store: { ...store, failure: "refused", failingMs: 15_000 } });
  assert.deepEqual(kindsIn(cluster), ["STORE_FAILING"]);
});

test("damage, a leader without a store, and a store that fails only readers are problems", () => {
  const cluster = tieredCluster();
  cluster.report(1, {
    store: { ...store, damaged: [{ topic: "orders", partition: 3, key: "a/b", startOffset: 5, endOffset: 9 }] },
  });
  cluster.report(2, { store: null });
  cluster.report(3, { store: { ...store, counts: { ...counts, requests: 15, failedRequests: 5 } } });
  assert.deepEqual(kindsIn(cluster), ["STORE_DAMAGED", "STORE_MISSING", "STORE_FAILING"]);
  assert.match(cluster.after(1)[0]?.summary ?? "", /a\/b, with offsets 5 to 8 of orders\/3/);
});

test("the advice for a full disk does not delete the history in the store", () => {
  const cluster = tieredCluster();
  for (const advise of [freeSpace, stopGrowth])
    assert.match(advise("orders", cluster.snapshot()), /orders --local-retention-size 150MiB`/);
  for (const broker of [1, 2]) cluster.report(broker, { topics: topics({ lagBytes: 600 * MIB }) });
  assert.match(freeSpace("orders", cluster.snapshot()), /quire doctor/);
});

test("only a broker with much less than the leader has a short log", () => {
  const cluster = tieredCluster();
  cluster.report(2, { topics: topics({}, MIB) });
  const isShort = (broker: number) =>
    hasShortLog(cluster.snapshot(), "orders", { leader: nodeId(1), preferred: nodeId(broker) });
  assert.deepEqual([2, 3].map(isShort), [true, false]);
});
