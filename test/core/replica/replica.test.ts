import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { nodeId, offset, replicaId } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { encodeTrimEntry } from "../../../src/core/broker/formats/trim-entry.ts";
import type { Committed, ReplicaEnvelope } from "../../../src/core/replica/replica-ports.ts";
import { batchOf, proposeTo, ReplicaCluster, SET, visible } from "./replica-cluster.ts";

async function clusterOf(nodes: number, quorum: { w: number; r: number }): Promise<ReplicaCluster> {
  const cluster = new ReplicaCluster(nodes, quorum);
  for (let id = 1; id <= nodes; id++) await cluster.start(id);
  return cluster;
}

test("an acknowledged record is on W disks and can be read from every replica, in order", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const leader = await cluster.leader();
  const outcomes = await Promise.all(["a", "b", "c"].map((text) => proposeTo(leader, batchOf(text, 2))));
  assert.deepEqual(
    outcomes.map((outcome) => outcome.baseOffset),
    [0, 2, 4],
  );
  assert.ok(outcomes.every((outcome) => outcome.replicasOnDisk >= 2));
  await cluster.until("all replicas have applied the records", () =>
    cluster.replicas().every((replica) => replica.highWatermark === 6),
  );
  for (const replica of cluster.replicas()) assert.deepEqual(await visible(replica), ["a", "b", "c"]);
});

test("a leader that is cut off from its followers acknowledges nothing, and its proposals fail afterwards", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const old = await cluster.leader();
  cluster.cut(old.replicaId);
  const outcomes: (Committed | Error)[] = [];
  old.propose(batchOf("lost"), (outcome) => outcomes.push(outcome));
  const leader = await cluster.leader();
  assert.notEqual(leader.replicaId, old.replicaId);
  await proposeTo(leader, batchOf("kept"));
  assert.ok(!outcomes.some((outcome) => !(outcome instanceof Error)));
  cluster.heal();
  await cluster.until("the former leader has the records of the new one", () => old.highWatermark === 1);
  assert.deepEqual(await visible(old), ["kept"]);
  assert.equal(outcomes.length, 1);
  assert.ok(outcomes[0] instanceof QuireError && ["NOT_LEADER", "WRITE_OUTCOME_UNKNOWN"].includes(outcomes[0].reason));
});

test("a broken connection starts an election before the election timeout", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const leader = await cluster.leader();
  await proposeTo(leader, batchOf("a"));
  const killedMs = cluster.clock.monotonicMs();
  cluster.kill(leader.replicaId);
  await cluster.leader();
  assert.ok(cluster.clock.monotonicMs() - killedMs < 500, `${cluster.clock.monotonicMs() - killedMs} ms`);
});

test("an idle replica set needs no ticks on any broker, and a proposal wakes it", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const leader = await cluster.leader();
  await proposeTo(leader, batchOf("a"));
  await cluster.until("no replica needs ticks", () =>
    cluster.managers.values().every((manager) => manager.awake === 0),
  );
  assert.equal(cluster.clock.timers, 0);
  await proposeTo(leader, batchOf("b"));
  await cluster.until("all replicas have the record", () =>
    cluster.replicas().every((replica) => replica.highWatermark === 2),
  );
});

test("sleeping followers replace a leader whose broker is down", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const leader = await cluster.leader();
  await cluster.until("no replica needs ticks", () =>
    cluster.managers.values().every((manager) => manager.awake === 0),
  );
  cluster.kill(leader.replicaId);
  const next = await cluster.leader();
  assert.notEqual(next.replicaId, leader.replicaId);
});

test("a leader that is elected while a broker is down lets the replica set sleep, and wakes it when the broker returns", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const away = (await cluster.leader()).replicaId;
  cluster.kill(away);
  await proposeTo(await cluster.leader(), batchOf("a"));
  await cluster.until("no replica needs ticks", () =>
    cluster.managers.values().every((manager) => manager.awake === 0),
  );
  const back = await cluster.start(away);
  await cluster.until("the returned replica has the record", () => back.highWatermark === 1);
});

test("followers replace a leader whose heartbeat to sleep arrives after its link has broken", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const away = (await cluster.leader()).replicaId;
  const late: ReplicaEnvelope[] = [];
  cluster.isLost = (_from, _to, envelope) =>
    envelope.message.kind === "heartbeat" && envelope.message.quiesce && late.push(envelope) > 0;
  await cluster.until("the leader sleeps", () => late.length === 2);
  cluster.kill(away);
  for (const envelope of late) cluster.managers.get(nodeId(envelope.to))?.receive(nodeId(away), envelope);
  assert.notEqual((await cluster.leader()).replicaId, away);
});

test("a replica set sleeps although a follower's reply arrives after its link has broken", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const leader = await cluster.leader();
  const away = replicaId((leader.replicaId % 3) + 1);
  cluster.kill(away);
  const message = { kind: "heartbeat-reply", term: leader.term, round: 0 } as const;
  cluster.managers
    .get(nodeId(leader.replicaId))
    ?.receive(nodeId(away), { replicaSetId: SET, from: away, to: leader.replicaId, message });
  await cluster.until("no replica needs ticks", () =>
    cluster.managers.values().every((manager) => manager.awake === 0),
  );
});

test("a replica set sleeps while a broker that has never connected is missing, and wakes when that broker starts", async () => {
  const cluster = new ReplicaCluster(3, { w: 2, r: 2 });
  for (const id of [1, 2]) await cluster.start(id);
  await proposeTo(await cluster.leader(), batchOf("a"));
  await cluster.until("no replica needs ticks", () =>
    cluster.managers.values().every((manager) => manager.awake === 0),
  );
  const late = await cluster.start(3);
  await cluster.until("the late replica has the record", () => late.highWatermark === 1);
});

test("reads fail if W but not R voters are up, and the replica set then sleeps", async () => {
  const cluster = await clusterOf(3, { w: 1, r: 3 });
  const leader = await cluster.leader();
  const away = (leader.replicaId % 3) + 1;
  cluster.kill(away);
  const reasons: string[] = [];
  for (let count = 0; count < 3; count++) leader.readIndex().catch((error: QuireError) => reasons.push(error.reason));
  await cluster.until("the reads have failed", () => reasons.length === 3, 30_000);
  assert.deepEqual(new Set(reasons), new Set(["QUORUM_UNAVAILABLE"]));
  await cluster.until("no replica needs ticks", () =>
    cluster.managers.values().every((manager) => manager.awake === 0),
  );
  await cluster.start(away);
  let isConfirmed = false;
  const read = leader.readIndex().then(() => {
    isConfirmed = true;
  });
  await cluster.until("a new read is confirmed", () => isConfirmed);
  await read;
});

test("sleeping followers replace a leader that no longer claims its leadership, although its broker is alive", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const leader = await cluster.leader();
  await cluster.until("no replica needs ticks", () =>
    cluster.managers.values().every((manager) => manager.awake === 0),
  );
  leader.fail(new Error("the disk broke"));
  const from = nodeId(leader.replicaId);
  for (const [id, manager] of cluster.managers)
    if (id !== from) manager.onLeadershipClaims(from, [{ replicaSetId: SET, term: leader.term, leads: false }], false);
  await cluster.until("another replica leads", () =>
    cluster.replicas().some((replica) => replica.serving && replica.replicaId !== leader.replicaId),
  );
  const outcome = await proposeTo(leader, batchOf("a")).catch((error: unknown) => error);
  assert.ok(outcome instanceof QuireError && outcome.reason === "REPLICA_FAILED");
});

test("a follower that was down gets the entries that it missed, and a snapshot for those that were dropped", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const leader = await cluster.leader();
  const away = cluster.replicas().find((replica) => replica !== leader)?.replicaId ?? replicaId(0);
  cluster.kill(away);
  const text = "x".repeat(500);
  for (let count = 0; count < 40; count++) await proposeTo(leader, batchOf(text));
  await proposeTo(leader, { kind: EntryKind.trim, body: encodeTrimEntry(offset(30)) });
  await cluster.until("the beginning of the log was dropped", () => leader.log.logStart.index > 0);
  assert.equal(leader.logStartOffset, 30);
  assert.ok(leader.log.startOffset <= 30 && leader.log.startOffset > 0);
  const back = await cluster.start(away);
  await cluster.until("the follower has caught up", () => back.highWatermark === 40);
  assert.equal(back.logStartOffset, 30);
  // The follower has every record that the leader has kept.
  assert.equal(back.log.startOffset, leader.log.startOffset);
  assert.deepEqual((await visible(back)).length, 40 - leader.log.startOffset);
});

test("a linearizable read sees everything that was acknowledged before it, and followers refuse such reads", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const leader = await cluster.leader();
  const { index } = await proposeTo(leader, batchOf("a"));
  assert.ok((await leader.readIndex()) >= index);
  const follower = cluster.replicas().find((replica) => replica !== leader);
  await assert.rejects(follower?.readIndex() ?? Promise.resolve(), { reason: "NOT_LEADER" });
});

test("a leadership transfer takes less than an election timeout", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const leader = await cluster.leader();
  await proposeTo(leader, batchOf("a"));
  const target = cluster.replicas().find((replica) => replica !== leader);
  assert.ok(target !== undefined);
  const transfer = leader.transfer(target.replicaId);
  await cluster.until("the target leads", () => target.serving, 1_000);
  assert.equal(await transfer, true);
});

test("after a change of W, entries need the new W", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const leader = await cluster.leader();
  const { voters } = leader.configuration;
  await leader.reconfigure({ voters, learners: [], w: 3, r: 2 });
  await cluster.until(
    "the new configuration is in force",
    () => leader.configuration.incoming === undefined && leader.configuration.w === 3,
  );
  assert.equal((await proposeTo(leader, batchOf("a"))).replicasOnDisk, 3);
  await assert.rejects(leader.reconfigure({ voters, learners: [], w: 1, r: 2 }), { reason: "INVALID_QUORUM" });
});

test("the newest snapshot shows whether a replica is the sole voter, because it decides whether a damaged log is replaced", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const leader = await cluster.leader();
  const { voters } = leader.configuration;
  const self = voters.filter((voter) => voter.replicaId === leader.replicaId);
  const sole = { voters: self, learners: voters.filter((voter) => !self.includes(voter)), w: 1, r: 1 };
  for (const target of [sole, { voters, learners: [], w: 2, r: 2 }]) {
    await leader.reconfigure(target);
    await cluster.until(
      "the change is applied",
      () => leader.configuration.incoming === undefined && leader.appliedIndex === leader.log.lastIndex,
    );
    await proposeTo(leader, batchOf("a"));
    const [newest] = (await cluster.stores.get(nodeId(leader.replicaId))?.snapshots(SET)) ?? [];
    assert.equal(newest?.configuration.voters.length, target.voters.length);
  }
});

test("a replica set sleeps after a learner was added on a broker that is down, and wakes when that broker starts", async () => {
  const cluster = await clusterOf(3, { w: 2, r: 2 });
  const leader = await cluster.leader();
  await proposeTo(leader, batchOf("a"));
  await leader.reconfigure({ ...leader.configuration, learners: [{ replicaId: replicaId(4), nodeId: nodeId(4) }] });
  await cluster.until("no replica needs ticks", () =>
    cluster.managers.values().every((manager) => manager.awake === 0),
  );
  const late = await cluster.start(4);
  await cluster.until("the learner has the record", () => late.highWatermark === 1);
});
