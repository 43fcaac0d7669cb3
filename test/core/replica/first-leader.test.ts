import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaSetId } from "../../../src/base/ids.ts";
import { timing } from "../../../src/base/limits.ts";
import { settle } from "../../support/fake-clock.ts";
import { ReplicaCluster } from "./replica-cluster.ts";

async function passTime(cluster: ReplicaCluster, ticks: number): Promise<void> {
  for (let tick = 0; tick < ticks; tick++) {
    cluster.clock.advance(timing.tickMs);
    await settle();
  }
}

test("the first voter becomes the first leader of a new replica set, even if the others started seconds earlier", async () => {
  const cluster = new ReplicaCluster(3, { w: 2, r: 2 });
  await cluster.start(3);
  await cluster.start(2);
  await passTime(cluster, 4 * timing.electionTicks);
  assert.deepEqual(
    cluster.replicas().map(({ role }) => role),
    ["follower", "follower"],
  );
  await cluster.start(1);
  assert.equal((await cluster.leader()).replicaId, 1);
});

test("without the first voter, another replica leads a new replica set several election timeouts later", async () => {
  const cluster = new ReplicaCluster(3, { w: 2, r: 2 });
  await cluster.start(2);
  await cluster.start(3);
  const beginMs = cluster.clock.monotonicMs();
  await cluster.leader();
  assert.ok(cluster.clock.monotonicMs() - beginMs <= 10 * timing.electionTicks * timing.tickMs);
});

test("the others do not wait for a first voter whose broker is down", async () => {
  const cluster = new ReplicaCluster(3, { w: 2, r: 2 });
  await cluster.start(2);
  await cluster.start(3);
  const beginMs = cluster.clock.monotonicMs();
  cluster.kill(1);
  await cluster.leader();
  assert.ok(
    cluster.clock.monotonicMs() - beginMs < timing.electionTicks * timing.tickMs,
    "the election starts after a few ticks",
  );
});

test("in an existing replica set nobody waits for the first voter", async () => {
  const cluster = new ReplicaCluster(3, { w: 2, r: 2 });
  for (const id of [1, 2, 3]) await cluster.start(id);
  await cluster.leader();
  for (const id of [1, 2, 3]) cluster.kill(id);
  for (const id of [2, 3]) await cluster.start(id);
  const beginMs = cluster.clock.monotonicMs();
  await cluster.leader();
  assert.ok(
    cluster.clock.monotonicMs() - beginMs < timing.electionTicks * timing.tickMs,
    "the election starts after a few ticks",
  );
});

test("the first leader serves without a tick, also if the others learn of the replica set after its pre-vote", async () => {
  const cluster = new ReplicaCluster(3, { w: 2, r: 2 });
  for (const id of [1, 2, 3]) await cluster.start(id);
  const set = replicaSetId(2);
  const first = await cluster.startSet(1, set);
  await settle();
  assert.equal(first.role, "pre-candidate");
  await cluster.startSet(2, set);
  await cluster.untilQuiet();
  assert.ok(first.serving);
});
