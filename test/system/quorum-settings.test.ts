import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { QuireError, type Topic } from "../../src/client/index.js";
import { CheckedLoad } from "./checked-load.js";
import { TestCluster, until } from "./test-cluster.js";

async function startCluster(): Promise<TestCluster> {
  const cluster = await TestCluster.start();
  await cluster.untilComplete();
  return cluster;
}

async function valuesOf(topic: Topic<string>): Promise<(string | null)[]> {
  const values: (string | null)[] = [];
  for await (const record of topic.read({ to: "latest" })) values.push(record.value);
  return values;
}

/**
 * Returns the number of replica sets whose last change, according to the logs of their leaders, was to this W and R.
 */
function setsChangedTo(cluster: TestCluster, quorums: string): number {
  const lines = cluster.brokers.flatMap(({ nodeId }) => cluster.logOf(nodeId).filter(({ msg }) => msg === "changed the members of a replica set"));
  lines.sort((a, b) => (String(a["time"]) < String(b["time"]) ? -1 : 1));
  const last = new Map(lines.map((line) => [line["replicaSetId"], String(line["to"])]));
  return [...last.values()].filter((to) => to.endsWith(quorums)).length;
}

const leaderOf = async (topic: Topic<string>): Promise<number> => (await topic.partitions())[0]?.leader ?? 1;
const others = (nodeId: number): number[] => [1, 2, 3].filter((other) => other !== nodeId);

test("with W=3, no record is acknowledged or read while one of three brokers is down, and service returns with it", async () => {
  await using cluster = await startCluster();
  const patient = (await cluster.connect()).topic<string>("all-three");
  await patient.create({ replicas: 3, writeQuorum: 3, readQuorum: 2 });
  await patient.send("before");
  const topic = (await cluster.connect({ deliveryTimeoutMs: 1_500 })).topic<string>("all-three");
  const [down = 0] = others(await leaderOf(topic));
  await cluster.kill(down);
  for (const outcome of await Promise.allSettled(["one", "two", "three"].map((value) => topic.send(value)))) {
    assert.equal(outcome.status, "rejected", "there is no acknowledgement without W replicas");
    // On a busy machine, the time may end before the client has a connection, the topic or a producer id.
    const reasons = ["WRITE_OUTCOME_UNKNOWN", "LEADER_UNKNOWN", "BROKER_UNREACHABLE", "DEADLINE"];
    assert.ok(outcome.reason instanceof QuireError && reasons.includes(outcome.reason.reason), String(outcome.reason));
  }
  // A leader that does not reach W replicas steps down, and none that could not commit is elected. So no broker knows
  // the latest offset. A broker waits for a leader until just before the deadline, so its refusal can arrive too late.
  await until("the leader has stepped down", async () => {
    const read = await valuesOf(topic).catch((error: QuireError) => error);
    if (read instanceof Error) assert.ok(["LEADER_UNKNOWN", "QUORUM_UNAVAILABLE", "DEADLINE"].includes(read.reason), String(read));
    else assert.deepEqual(read, ["before"]);
    return read instanceof Error;
  });
  await cluster.broker(down).start();
  await patient.send("after");
  const values = await valuesOf(patient);
  // An unacknowledged record may exist, but only once and in order.
  assert.deepEqual(
    values,
    ["before", "one", "two", "three", "after"].filter((value) => values.includes(value)),
  );
  assert.ok(values.includes("before") && values.includes("after"));
});

test("changing W from 2 to 3 and back under load loses no acknowledged record", async () => {
  await using cluster = await startCluster();
  const quire = await cluster.connect({ deliveryTimeoutMs: 60_000 });
  const topic = quire.topic<Uint8Array>("changing");
  await topic.create({ partitions: 4, replicas: 3 });
  await using load = new CheckedLoad(topic);
  await load.untilAcknowledged("with W=2");
  for (let round = 0; round < 2; round++) {
    assert.equal((await topic.update({ writeQuorum: 3 })).writeQuorum, 3);
    await until("all partitions use W=3", () => setsChangedTo(cluster, "W=3 R=2") === 4);
    await load.untilAcknowledged("with W=3");
    await topic.update({ writeQuorum: 2 });
    await until("all partitions use W=2", () => setsChangedTo(cluster, "W=2 R=2") === 4);
  }
  await assert.rejects(topic.update({ writeQuorum: 1 }), { reason: "INVALID_QUORUM" });
  // If a partition still used W=3, its records would wait for this broker.
  await cluster.kill(2);
  await load.untilAcknowledged("by two of three");
  await load.stop();
  await load.check();
});

test("acks=leader waits only for the leader's disk, acks=none for no disk, and acks=quorum for a quorum", async () => {
  await using cluster = await startCluster();
  const create = (await cluster.connect()).topic<string>("weaker");
  await create.create({ replicas: 3 });
  const topicWith = async (acks: "quorum" | "leader" | "none"): Promise<Topic<string>> =>
    (await cluster.connect({ acks, deliveryTimeoutMs: 30_000 })).topic<string>("weaker");
  const [quorum, leader, none] = [await topicWith("quorum"), await topicWith("leader"), await topicWith("none")];
  for (const topic of [quorum, leader, none]) await topic.send("first");
  // Without its followers, the leader steps down after about a second. If a busy machine takes longer for the sends, they are repeated.
  await until("the leader answers while its followers are paused", async () => {
    const followers = others(await leaderOf(create));
    for (const nodeId of followers) cluster.broker(nodeId).signal("SIGSTOP");
    const answered: string[] = [];
    const send = async (topic: Topic<string>, value: string): Promise<number> => {
      const { offset } = await topic.send(value);
      answered.push(value);
      return offset;
    };
    const byQuorum = send(quorum, "by a quorum");
    const byNobody = send(none, "by nobody");
    const byLeader = byNobody.then(() => send(leader, "by the leader"));
    await Promise.race([byLeader, sleep(2_000, undefined, { ref: false })]);
    assert.ok(!answered.includes("by a quorum"), "there is no acknowledgement without a quorum");
    const isAnswered = answered.includes("by the leader");
    for (const nodeId of followers) cluster.broker(nodeId).signal("SIGCONT");
    assert.deepEqual([await byNobody, (await byLeader) > 0, (await byQuorum) > 0], [-1, true, true]);
    return isAnswered;
  });
  const values = await valuesOf(create);
  // A record may be repeated, because clients retry after an unknown outcome.
  assert.ok(values.includes("by a quorum"), String(values));
});

test("a topic with deferred fsync survives the death of all processes, because the machine continues", async () => {
  await using cluster = await startCluster();
  const quire = await cluster.connect({ deliveryTimeoutMs: 60_000 });
  const topic = quire.topic<Uint8Array>("unsynced");
  const { settings } = await topic.create({ partitions: 4, replicas: 3, settings: { flush: "interval", flushIntervalMs: 60_000 } });
  assert.deepEqual([settings.flush, settings.flushIntervalMs], ["interval", 60_000]);
  await using load = new CheckedLoad(topic);
  await load.untilAcknowledged("before the kill", 500);
  await Promise.all(cluster.brokers.map(({ nodeId }) => cluster.kill(nodeId)));
  await Promise.all(cluster.brokers.map((broker) => broker.start()));
  await cluster.untilComplete();
  await load.untilAcknowledged("after it");
  await load.stop();
  await load.check();
});
