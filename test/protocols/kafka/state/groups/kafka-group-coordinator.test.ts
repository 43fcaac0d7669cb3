import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../../src/base/errors.ts";
import { type ReplicaSetId, replicaSetId, term } from "../../../../../src/base/ids.ts";
import { kafkaGroupLimits } from "../../../../../src/base/limits.ts";
import { KAFKA_GROUPS_PARTITIONS, KAFKA_GROUPS_TOPIC } from "../../../../../src/base/topics/coordinator-topic.ts";
import { OpenTransactions } from "../../../../../src/core/broker/transactions/participant/open-transactions.ts";
import { ClassicMembership } from "../../../../../src/protocols/kafka/state/groups/classic/classic-membership.ts";
import { kafkaCoordinatorOf } from "../../../../../src/protocols/kafka/state/groups/kafka-groups-port.ts";
import { kafkaGroupsOf } from "../../../../../src/protocols/kafka/state/groups/local-kafka-groups.ts";
import { fixture } from "../../../../core/broker/fixture.ts";
import { settle } from "../../../../support/fake-clock.ts";
import { FakeReplica } from "../../../../support/fake-replica.ts";
import { encodeAssignment, encodeSubscription } from "../../listener/consumer-protocol.ts";
import { attachGroups } from "./attach-groups.ts";
import { joinRequest } from "./group-driver.ts";

const RETENTION_MS = 40_000;
const SESSION_MS = 100 * RETENTION_MS;
const subscription = [{ name: "range", metadata: encodeSubscription({ topics: ["orders"] }, 3).toString("base64") }];

/** A broker that coordinates the group `g`, and knows the topics `orders` and `payments`. */
function coordinating() {
  const deleted = new Set<ReplicaSetId>();
  const kafkaGroupSettings = { initialRebalanceDelayMs: 0, offsetsRetentionMs: RETENTION_MS, sessionTimeoutMs: 45_000 };
  const { clock, view, replicas, dataPlane } = fixture({ isDeleted: (id) => deleted.has(id) });
  attachGroups(dataPlane, kafkaGroupSettings);
  const idOf = (topic: string, partition = 0): ReplicaSetId =>
    view.partition({ topic, partition })?.replicaSetId ?? assert.fail(topic);
  view.addTopic("payments");
  view.addTopic(KAFKA_GROUPS_TOPIC, KAFKA_GROUPS_PARTITIONS);
  const replica = new FakeReplica(idOf(KAFKA_GROUPS_TOPIC, kafkaCoordinatorOf("g").partition));
  replicas.set(replica.replicaSetId, replica);
  const coordinator = () => kafkaGroupsOf(dataPlane).of("g");
  const offsetOf = (topic: string, offset: number) => ({
    replicaSetId: idOf(topic),
    offset,
    leaderEpoch: -1,
    metadata: "",
  });
  const members = () => coordinator().open("g", "classic", ClassicMembership) as ClassicMembership;
  return {
    ...{ clock, view, replica, deleted, idOf, coordinator, offsetOf, members },
    commit: (topic: string, offset: number, group = "g") =>
      coordinator().commitOffsets(group, [offsetOf(topic, offset)]),
    offsets: () =>
      coordinator()
        .offsets("g")
        .map(({ topic, offset }) => `${topic} ${offset}`),
    async pass(ms: number) {
      clock.advance(ms);
      await settle();
    },
    async consumer() {
      const joined = await members().join(joinRequest({ protocols: subscription, sessionTimeoutMs: SESSION_MS }));
      assert.ok(!("refusal" in joined));
      const member = { memberId: joined.memberId, instanceId: null, generation: joined.generation };
      const assignment = encodeAssignment({ assignedPartitions: [{ topic: "orders", partitions: [0] }] }).toString(
        "base64",
      );
      await members().sync({
        ...member,
        protocolType: null,
        protocol: null,
        assignments: new Map([[member.memberId, assignment]]),
      });
      return member;
    },
    lead() {
      Object.assign(replica, { role: "leader", serving: true, term: term(replica.term + 1) });
      view.changed();
    },
  };
}

test("the commits of one turn share an entry, and a commit may go back", async () => {
  const { commit, offsets, replica } = coordinating();
  await Promise.all([commit("orders", 9), commit("payments", 2), commit("orders", 4)]);
  assert.deepEqual([offsets(), replica.frames.length], [["orders 4", "payments 2"], 1]);
});

test("a coordinator that cannot confirm its leadership says so", async () => {
  const { coordinator, replica } = coordinating();
  replica.readIndexFails = new QuireError("NOT_LEADER", "another broker leads");
  await assert.rejects(coordinator().confirm(), { reason: "LEADER_UNKNOWN" });
});

test("the offsets of a deleted topic vanish, and those of a topic that this broker does not know yet are not reported as missing", async () => {
  const { commit, offsets, view, deleted, idOf, coordinator, offsetOf, pass } = coordinating();
  await Promise.all([commit("orders", 1), commit("payments", 2)]);
  deleted.add(idOf("orders"));
  view.removeTopic("orders");
  assert.deepEqual(offsets(), ["payments 2"]);
  await pass(RETENTION_MS / 4);
  assert.equal(coordinator().stored.groups.get("g")?.offsets.size, 1);
  await coordinator().commitOffsets("g", [{ ...offsetOf("payments", 3), replicaSetId: replicaSetId(999) }]);
  assert.throws(offsets, { reason: "NOT_READY" });
});

test("a group keeps the offsets of its subscribed topics while it has members, and for the retention time after they have left", async () => {
  const { commit, offsets, consumer, members, coordinator, pass } = coordinating();
  const member = await consumer();
  await Promise.all([commit("orders", 1), commit("payments", 2)]);
  await pass(RETENTION_MS - 1);
  assert.deepEqual(offsets(), ["orders 1", "payments 2"]);
  await pass(RETENTION_MS + 1);
  assert.deepEqual(offsets(), ["orders 1"]);
  members().leave([member]);
  await pass(0);
  await pass(RETENTION_MS - 1);
  assert.deepEqual(offsets(), ["orders 1"]);
  await pass(1);
  assert.deepEqual([coordinator().list(), coordinator().stored.isEmpty], [[], true]);
});

test("an offset does not expire while a transaction holds another one", async () => {
  const { commit, coordinator, offsetOf, pass } = coordinating();
  await commit("orders", 1);
  await coordinator().holdOffsets({ producerId: 1, epoch: 0 }, "g", [offsetOf("orders", 2)]);
  await pass(2 * RETENTION_MS);
  assert.deepEqual(coordinator().offsets("g"), [
    { topic: "orders", partition: 0, offset: 1, leaderEpoch: -1, metadata: "", isHeld: true },
  ]);
});

test("a lost leadership answers waiting members and stops all timers, and the next leader continues with the stored generation", async () => {
  const { consumer, members, coordinator, replica, clock, lead, pass } = coordinating();
  const member = await consumer();
  await pass(100);
  const waiting = members().join(joinRequest({ protocols: subscription }));
  replica.stepDown(null);
  assert.deepEqual([await waiting, clock.timers], [{ refusal: "NOT_COORDINATOR" }, 0]);
  lead();
  assert.equal(members().heartbeat(member), undefined);
  const { topics, partitions } = coordinator().describe("g")?.members[0] ?? {};
  assert.deepEqual([topics, partitions], [["orders"], [{ topic: "orders", partition: 0 }]]);
});

test("a new leader ends the sessions of dead members without getting a request", async () => {
  const { consumer, coordinator, replica, lead, pass } = coordinating();
  await consumer();
  const { stored } = coordinator();
  replica.stepDown(null);
  lead();
  await pass(SESSION_MS);
  assert.equal(stored.groups.get("g")?.membership?.members.size, 0);
});

test("a member id has only the beginning of a long client id, in whole characters", async () => {
  const joined = await coordinating()
    .members()
    .join(joinRequest({ clientId: `x${"😀".repeat(8_000)}`, takesIdFirst: true }));
  assert.match("memberId" in joined ? (joined.memberId ?? "") : "", /^x😀{99}-/u);
});

test("a group can be deleted only without members", async () => {
  const { consumer, members, commit, coordinator, offsets } = coordinating();
  const member = await consumer();
  await commit("orders", 1);
  assert.deepEqual(await coordinator().deleteGroup("g"), { refusal: "NON_EMPTY_GROUP" });
  members().leave([member]);
  assert.equal(await coordinator().deleteGroup("g"), undefined);
  assert.deepEqual([offsets(), await coordinator().deleteGroup("g")], [[], { refusal: "GROUP_ID_NOT_FOUND" }]);
});

test("a coordinator with the maximum number of groups refuses only new ones", async () => {
  const { commit, coordinator } = coordinating();
  await Promise.all(
    Array.from({ length: kafkaGroupLimits.groupsPerCoordinator }, (_, at) => commit("orders", 1, `group ${at}`)),
  );
  assert.match((await commit("orders", 1))?.message ?? "", /5000 groups, which is the limit/);
  assert.ok("refusal" in coordinator().open("g", "classic", ClassicMembership));
  assert.equal(await commit("orders", 2, "group 7"), undefined);
});

test("an entry does not visit the transactions that earlier entries have opened", async (t) => {
  const { commit, coordinator, offsetOf, replica } = coordinating();
  for (const producerId of [1, 2, 3])
    await coordinator().holdOffsets({ producerId, epoch: 0 }, "g", [offsetOf("orders", 2)]);
  const { all } = replica.machine.stateOf(OpenTransactions);
  const lookUp = t.mock.method(all, "get");
  await commit("payments", 1);
  assert.deepEqual([all.size, lookUp.mock.callCount()], [3, 0]);
});

test("a request for one offset does not visit the others, but is refused while one of their partitions is unknown", async (t) => {
  const { view, coordinator, offsetOf } = coordinating();
  const offsets = view
    .addTopic("wide", 100)
    .assignments.map(({ replicaSetId, partition }) => ({ ...offsetOf("wide", partition), replicaSetId }));
  await coordinator().commitOffsets("g", offsets);
  const fetchOne = () => coordinator().offsets("g", [{ topic: "wide", partition: 7 }]);
  const lookUp = t.mock.method(view, "partitionOf");
  assert.deepEqual([fetchOne().map(({ offset }) => offset), lookUp.mock.callCount()], [[7], 2]);
  await coordinator().commitOffsets("g", [{ ...offsetOf("wide", 3), replicaSetId: replicaSetId(999) }]);
  assert.throws(fetchOne, { reason: "NOT_READY" });
  coordinator().stored.decode(coordinator().stored.encode());
  assert.throws(fetchOne, { reason: "NOT_READY" });
});
