import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId, type ReplicaSetId, replicaId, replicaSetId } from "../../../src/base/ids.ts";
import { timing } from "../../../src/base/limits.ts";
import type { ReplicaEnvelope } from "../../../src/core/replica/replica-ports.ts";
import { batchOf, proposeTo, ReplicaCluster } from "./replica-cluster.ts";

/** Three brokers with many sleeping replica sets, all led by broker 1. */
class Fixture {
  readonly cluster = new ReplicaCluster(3, { w: 2, r: 2 });
  readonly sets: ReplicaSetId[] = [];
  /** The messages since the last call of `tick`. */
  sent: ReplicaEnvelope[] = [];
  /** The broker whose messages are lost. */
  silent = 0;

  static async with(count: number): Promise<Fixture> {
    const fixture = new Fixture();
    const { cluster, sets } = fixture;
    cluster.isLost = (from, to, envelope) =>
      fixture.sent.push(envelope) > 0 && [from, to].includes(fixture.silent as never);
    for (const id of [1, 2, 3]) await cluster.start(id);
    for (let set = 1; set <= count; set++) sets.push(replicaSetId(set));
    for (const id of [3, 2, 1]) await Promise.all(sets.map((set) => cluster.startSet(id, set)));
    await fixture.untilAsleep();
    return fixture;
  }

  async tick(): Promise<void> {
    this.sent = [];
    this.cluster.clock.advance(timing.tickMs);
    await this.cluster.untilQuiet();
  }

  untilAsleep(): Promise<void> {
    return this.cluster.until("all sleep", () => this.cluster.managers.values().every(({ awake }) => awake === 0));
  }

  /** The number of replica sets that have sent a message of this kind. */
  setsWith(kind: ReplicaEnvelope["message"]["kind"]): number {
    return new Set(this.sent.filter(({ message }) => message.kind === kind).map((each) => each.replicaSetId)).size;
  }

  isLedElsewhere = (set: ReplicaSetId): boolean => [2, 3].some((id) => this.cluster.replica(id, set).serving);
}

test("one record to a sleeping replica set costs six messages until it sleeps again", async () => {
  const fixture = await Fixture.with(1);
  fixture.sent = [];
  const written = proposeTo(fixture.cluster.replica(1), batchOf("a"));
  await fixture.untilAsleep();
  await written;
  assert.deepEqual(
    fixture.sent.map(({ message }) => message.kind),
    ["append", "append", "append-reply", "append-reply", "heartbeat", "heartbeat"],
  );
});

test("after a failure, written and sought replica sets elect first, and idle ones follow at a bounded pace", async () => {
  const fixture = await Fixture.with(600);
  const { cluster, sets } = fixture;
  const written = sets.slice(200, 450);
  await Promise.all(written.map((set) => proposeTo(cluster.replica(1, set), batchOf("a"))));
  await fixture.untilAsleep();
  cluster.kill(1);
  await cluster.untilQuiet();
  for (let tick = 0; tick <= timing.suspicionTicks; tick++) await fixture.tick();
  assert.ok(written.every(fixture.isLedElsewhere));
  const sought = sets.findLast((set) => !fixture.isLedElsewhere(set));
  assert.ok(sought !== undefined, "idle ones still wait");
  cluster.manager(3).seekLeader(sought);
  await cluster.untilQuiet();
  assert.ok(fixture.isLedElsewhere(sought), "it does not even wait for a tick");
  for (let tick = 0; !sets.every(fixture.isLedElsewhere); tick++) {
    assert.ok(tick < 40, "all elect within two seconds");
    await fixture.tick();
    assert.ok(fixture.setsWith("pre-vote") <= 64, `${fixture.setsWith("pre-vote")} campaigns in one tick`);
  }
  await fixture.untilAsleep();
});

test("without a quorum, only a few replica sets campaign at a time", async () => {
  const fixture = await Fixture.with(100);
  fixture.cluster.kill(1);
  fixture.cluster.kill(2);
  const campaigned = new Set<ReplicaSetId>();
  for (let tick = 0; tick < 3 * timing.electionTicks; tick++) {
    await fixture.tick();
    for (const { replicaSetId } of fixture.sent) campaigned.add(replicaSetId);
    assert.ok(campaigned.size <= 32 * (1 + Math.floor(tick / 10)), `${campaigned.size} after ${tick} ticks`);
  }
  assert.equal(campaigned.size, 100, "none is starved");
});

test("a broker that was silent for a moment keeps the leaderships whose elections have not begun", async () => {
  const fixture = await Fixture.with(300);
  const { cluster, sets } = fixture;
  fixture.silent = 1;
  for (const id of [2, 3]) cluster.manager(id).peerDown(nodeId(1));
  await cluster.untilQuiet();
  for (let tick = 0; tick < timing.suspicionTicks; tick++) await fixture.tick();
  fixture.silent = 0;
  const claims = sets.map((set) => ({ replicaSetId: set, term: cluster.replica(1, set).term, leads: true }));
  const kept = sets.filter((set) => [2, 3].every((id) => cluster.replica(id, set).leader?.nodeId === 1));
  for (const id of [2, 3]) {
    cluster.manager(id).peerUp(nodeId(1));
    cluster.manager(id).onLeadershipClaims(nodeId(1), claims, true);
  }
  await fixture.untilAsleep();
  assert.ok(kept.length >= 100);
  assert.deepEqual(kept.filter(fixture.isLedElsewhere), []);
});

test("sleeping leaders send nothing when a follower's broker fails, and probe it a few at a time on its return", async () => {
  const fixture = await Fixture.with(300);
  const { cluster, sets } = fixture;
  const [written, moved] = [cluster.replica(1, replicaSetId(299)), cluster.replica(1, replicaSetId(300))];
  cluster.manager(1).peerDown(nodeId(3));
  await fixture.tick();
  assert.deepEqual([fixture.sent, cluster.manager(1).awake], [[], 0]);
  cluster.manager(1).peerUp(nodeId(3));
  await cluster.untilQuiet();
  assert.equal(fixture.setsWith("append"), 64);
  await proposeTo(written, batchOf("a"));
  const transferred = moved.transfer(replicaId(3));
  await cluster.untilQuiet();
  assert.equal(written.matchOf(replicaId(3)), written.log.lastIndex, "a leader with a request does not wait");
  assert.ok(await transferred);
  await fixture.untilAsleep();
  for (const set of sets.slice(0, -1))
    assert.equal(cluster.replica(1, set).matchOf(replicaId(3)), cluster.replica(1, set).log.lastIndex);
});

test("many awake leaders send fewer heartbeats, but enough for their followers", async () => {
  const fixture = await Fixture.with(600);
  const { cluster, sets } = fixture;
  // The silent follower keeps the leaders awake.
  fixture.silent = 3;
  await Promise.all(sets.map((set) => proposeTo(cluster.replica(1, set), batchOf("a"))));
  let heartbeats = 0;
  for (let tick = 0; tick < 16; tick++) {
    await fixture.tick();
    heartbeats += fixture.sent.filter(({ to, message }) => to === 2 && message.kind === "heartbeat").length;
  }
  assert.equal(heartbeats, 2 * sets.length, "one in eight ticks instead of one in two");
});

test("while brokers open their replicas, only the replica sets for which clients wait campaign", async () => {
  const fixture = await Fixture.with(100);
  const { cluster, sets } = fixture;
  const finish: (() => void)[] = [];
  for (const id of [2, 3]) void cluster.manager(id).whileOpening(() => new Promise((done) => finish.push(done)));
  cluster.kill(1);
  for (let tick = 0; tick < 2 * timing.electionTicks; tick++) {
    await fixture.tick();
    assert.deepEqual(fixture.sent, []);
  }
  cluster.manager(3).seekLeader(replicaSetId(50));
  await cluster.untilQuiet();
  assert.deepEqual(sets.filter(fixture.isLedElsewhere), [50]);
  for (const done of finish) done();
  await cluster.until("all have a leader", () => sets.every(fixture.isLedElsewhere));
});

test("idle elections do not outrun a broker that has not answered their leaders", async () => {
  const fixture = await Fixture.with(300);
  const { cluster, sets } = fixture;
  // Broker 1 returns at once, without any open replica but the first.
  cluster.kill(1);
  await cluster.untilQuiet();
  fixture.silent = 1;
  await cluster.start(1);
  for (let tick = 0; tick < timing.electionTicks / 2; tick++) await fixture.tick();
  const led = sets.filter(fixture.isLedElsewhere).length;
  assert.ok(led >= 32 && led <= 64, `${led} leaders send heartbeats in vain`);
  await cluster.until("all have a leader", () => sets.every(fixture.isLedElsewhere));
});
