/** Every proposal and read gets exactly one answer, and a true one, whatever happens to its replica. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { assert as assertInvariant } from "../../../src/base/assert.ts";
import { QuireError } from "../../../src/base/errors.ts";
import { nodeId, offset } from "../../../src/base/ids.ts";
import { timing } from "../../../src/base/limits.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { encodeTrimEntry } from "../../../src/core/broker/formats/trim-entry.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import type { Committed } from "../../../src/core/replica/replica-ports.ts";
import { settle } from "../../support/fake-clock.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { batchOf, proposeTo, ReplicaCluster } from "./replica-cluster.ts";

async function clusterOfThree(): Promise<{ cluster: ReplicaCluster; leader: LocalReplica }> {
  const cluster = new ReplicaCluster(3, { w: 2, r: 2 });
  for (let id = 1; id <= 3; id++) await cluster.start(id);
  return { cluster, leader: await cluster.leader() };
}

const reasonOf = (outcome: Committed | Error): string => (outcome instanceof QuireError ? outcome.reason : "committed");

test("the outcome of a proposal is unknown if a snapshot covers its log index", async () => {
  const { cluster, leader: old } = await clusterOfThree();
  cluster.cut(old.replicaId);
  const outcomes: string[] = [];
  old.propose(batchOf("perhaps"), (outcome) => outcomes.push(reasonOf(outcome)));
  const leader = await cluster.leader();
  for (let count = 0; count < 40; count++) await proposeTo(leader, batchOf("x".repeat(500)));
  await proposeTo(leader, { kind: EntryKind.trim, body: encodeTrimEntry(offset(30)) });
  await cluster.until("the beginning of the log was dropped", () => leader.log.logStart.index > 10, 500);
  assert.deepEqual(outcomes, []);
  cluster.heal();
  await cluster.until("the former leader has caught up", () => old.highWatermark === leader.highWatermark);
  assert.ok(old.log.logStart.index > 10, "it got a snapshot");
  assert.deepEqual(outcomes, ["WRITE_OUTCOME_UNKNOWN"]);
});

test("a truncated proposal is not reported as not written while another replica may still commit it", async () => {
  const cluster = new ReplicaCluster(5, { w: 3, r: 3 });
  for (let id = 1; id <= 5; id++) await cluster.start(id);
  const a = await cluster.leader();
  // Sleeping followers would not notice lost messages while their links are up.
  await Promise.all(Array.from({ length: timing.quiesceTicks }, () => a.readIndex()));
  await cluster.until("all replicas have all entries", () =>
    cluster
      .replicas()
      .every(({ log, commitIndex }) => log.lastIndex === a.log.lastIndex && commitIndex === a.commitIndex),
  );
  const [b, ...others] = cluster.replicas().filter((replica) => replica !== a);
  assert.ok(b !== undefined);
  const among = (replicas: readonly LocalReplica[], ...ids: readonly number[]): boolean =>
    ids.every((id) => replicas.some(({ replicaId }) => replicaId === id));
  cluster.isLost = (from, to) => !among([a, b], from, to);
  const outcomes: string[] = [];
  a.propose(batchOf("perhaps"), (outcome) => outcomes.push(reasonOf(outcome)));
  await cluster.until("another replica has the entry", () => b.log.syncedIndex === a.log.lastIndex);
  // The other three elect a leader. At first its entries reach no replica, then only the former leader.
  cluster.isLost = (from, to, { message }) => !among(others, from, to) || message.kind === "append";
  await cluster.until("another replica leads", () => others.some(({ role }) => role === "leader"));
  const c = others.find(({ role }) => role === "leader");
  assert.ok(c !== undefined);
  cluster.isLost = (from, to) => !among([a, c], from, to);
  const appended = a.log.lastIndex;
  await cluster.until("the entry was truncated", () => a.log.termAt(appended) === c.term);
  assert.deepEqual(outcomes, []);
  cluster.kill(c.replicaId);
  cluster.isLost = () => false;
  cluster.cut(a.replicaId);
  await cluster.until("the replica that has the entry leads", () => b.serving);
  assert.equal(b.highWatermark, 1, "the proposal is written");
  await cluster.until("the proposal has an outcome", () => outcomes.length > 0);
  assert.deepEqual(outcomes, ["WRITE_OUTCOME_UNKNOWN"]);
});

test("proposals of a leader that left its replica set get an outcome, although it gets no more messages", async () => {
  const { cluster, leader } = await clusterOfThree();
  const voters = leader.configuration.voters.filter((voter) => voter.replicaId !== leader.replicaId);
  await leader.reconfigure({ voters, learners: [], w: 2, r: 2 });
  const outcomes: string[] = [];
  for (let count = 0; count < 3; count++)
    leader.propose(batchOf("late"), (outcome) => outcomes.push(reasonOf(outcome)));
  await cluster.until("all proposals have an outcome", () => outcomes.length === 3);
  await cluster.until(
    "the former leader needs no ticks",
    () => cluster.managers.get(nodeId(leader.replicaId))?.awake === 0,
  );
});

test("a log that cannot be truncated stops its replica, and the others continue", async () => {
  const { cluster, leader: old } = await clusterOfThree();
  cluster.cut(old.replicaId);
  const outcomes: string[] = [];
  old.propose(batchOf("lost"), (outcome) => outcomes.push(reasonOf(outcome)));
  await cluster.leader();
  old.log.truncate = () => {
    throw new QuireError("LOG_CORRUPT", "it cannot be read here");
  };
  cluster.heal();
  await cluster.until("the replica has stopped", () => old.failure !== undefined);
  assert.equal(old.serving, false);
  assert.equal(cluster.metrics.count("quire_replicas_failed_total", {}), 1);
  assert.equal(cluster.metrics.count("quire_elections_won_total", {}), 2);
  assert.deepEqual(outcomes, ["WRITE_OUTCOME_UNKNOWN"]);
  const outcome = await proposeTo(old, batchOf("more")).catch((error: unknown) => error);
  assert.ok(outcome instanceof QuireError && outcome.reason === "REPLICA_FAILED");
  const leader = await cluster.leader();
  assert.equal((await proposeTo(leader, batchOf("kept"))).replicasOnDisk, 2);
});

test("a stopped replica serves no requests, has answered all earlier ones, and notifies its watchers", async () => {
  const { cluster, leader } = await clusterOfThree();
  const outcomes: string[] = [];
  let woken = 0;
  leader.watch(() => woken++);
  leader.propose(batchOf("a"), (outcome) => outcomes.push(reasonOf(outcome)));
  const read = leader.readIndex();
  const before = woken;
  const stopped = [leader.stop(), leader.stop()];
  await assert.rejects(read, { reason: "SHUTTING_DOWN" });
  await Promise.all(stopped);
  assert.deepEqual(outcomes, ["WRITE_OUTCOME_UNKNOWN"]);
  assert.ok(woken > before && !leader.serving && leader.leader === null && !leader.ticking);
  await cluster.until("another replica serves", () =>
    cluster.replicas().some((replica) => replica !== leader && replica.serving),
  );
});

test("a broken invariant is thrown, and is not a failure of one replica", async () => {
  const { leader } = await clusterOfThree();
  leader.log.append = () => assertInvariant(false, "entries follow each other");
  assert.throws(() => leader.propose(batchOf("a"), () => undefined), { name: "InvariantError" });
  assert.equal(leader.failure, undefined);
});

test("`stop` ends only after term and vote are on disk, where the next replica finds them", async () => {
  const cluster = new ReplicaCluster(1, { w: 1, r: 1 });
  const { saveHardState } = MemoryStore.prototype;
  const held: (() => void)[] = [];
  MemoryStore.prototype.saveHardState = async function (id, hardState) {
    await new Promise<void>((release) => held.push(release));
    await saveHardState.call(this, id, hardState);
  };
  try {
    const replica = await cluster.start(1);
    await cluster.until("the replica votes for itself", () => held.length > 0);
    let hasStopped = false;
    const stopping = replica.stop().then(() => {
      hasStopped = true;
    });
    for (let turns = 0; turns < 10; turns++) await settle();
    assert.equal(hasStopped, false);
    for (const release of held) release();
    await stopping;
  } finally {
    MemoryStore.prototype.saveHardState = saveHardState;
  }
});
