import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { silentLogger } from "../../../../../src/base/ports.ts";
import { systemRandom } from "../../../../../src/base/system-ports.ts";
import { ancestorsOf, type Growth } from "../../../../../src/base/topics/growth.ts";
import { ChildWaits, type GrowthRequests } from "../../../../../src/protocols/kafka/state/groups/child-waits.ts";
import { ClassicMembership } from "../../../../../src/protocols/kafka/state/groups/classic/classic-membership.ts";
import { withoutPartitions } from "../../../../../src/protocols/kafka/state/groups/classic/consumer-bytes.ts";
import { ConsumerMembership } from "../../../../../src/protocols/kafka/state/groups/consumer/consumer-membership.ts";
import type { OffsetToCommit } from "../../../../../src/protocols/kafka/state/groups/kafka-groups-port.ts";
import type { MembershipHost } from "../../../../../src/protocols/kafka/state/groups/membership.ts";
import { StoredGroups } from "../../../../../src/protocols/kafka/state/groups/stored-groups.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";
import { FakeView } from "../../../../support/fake-view.ts";
import { immediateLane } from "../../../../support/immediate-lane.ts";
import { defaultKafkaGroupSettings, withoutGrowth, withoutOffsets } from "./attach-groups.ts";

const FIRST_OFFSET = 3;

/** A group of the consumer protocol with one member, in a topic that has grown. */
function setUp(growths: readonly Growth[], committed: Readonly<Record<number, number>>) {
  const [view, clock, stored] = [new FakeView(1), new FakeClock(), new StoredGroups()];
  const topic = view.addTopic("t", growths.at(-1)?.to, { growths });
  const partitionOf = (id: number): number => topic.assignments.findIndex(({ replicaSetId }) => replicaSetId === id);
  const offsets = { ...committed };
  const requests: GrowthRequests = {
    ...withoutGrowth,
    findWaits: async (children, offsetOf) =>
      children.map((child) =>
        ancestorsOf(topic, child.partition).find(
          ({ partition, fence }) => (offsetOf({ topic: "t", partition }) ?? 0) < (fence ?? Number.POSITIVE_INFINITY),
        ),
      ),
    firstOffsets: async (children) => children.map(() => FIRST_OFFSET),
    catchUp: async () => false,
  };
  const commit = async (some: readonly OffsetToCommit[]): Promise<void> => {
    for (const { replicaSetId, offset } of some) offsets[partitionOf(replicaSetId)] = offset;
  };
  const host = (): MembershipHost => ({
    ...{ groupId: "g", view, clock, lane: immediateLane, random: systemRandom, logger: silentLogger },
    settings: defaultKafkaGroupSettings,
    checkRoom: () => undefined,
    waits: new ChildWaits({
      ...withoutOffsets,
      view,
      clock,
      requests,
      offsetOf: (id) => offsets[partitionOf(id)],
      commit,
    }),
    save: async (change) => void stored.step({ kind: "members", group: "g", type: "consumer", nowMs: 0, ...change }, 1),
  });
  let membership = new ConsumerMembership(host(), undefined);
  let epoch = 0;
  let partitions: readonly number[] = [];
  const beat = async (topics?: string[]): Promise<readonly number[]> => {
    const profile = epoch === 0 ? { topics: ["t"], rebalanceTimeoutMs: 60_000 } : { ...(topics && { topics }) };
    const owned = partitions.length === 0 ? {} : { [topic.topicId]: partitions };
    const answer = await membership.heartbeat({ memberId: "m", epoch, owned, profile, match: () => assert.fail() });
    assert.ok(!("refusal" in answer));
    epoch = answer.epoch;
    if (answer.assigned !== undefined) partitions = answer.assigned[topic.topicId] ?? [];
    return partitions;
  };
  return {
    offsets,
    beat,
    host,
    clock,
    commit(partition: number, offset: number): void {
      membership.waits.beforeCommit();
      offsets[partition] = offset;
    },
    /** Returns the member's partitions after this time, with a heartbeat every second. */
    async after(seconds: number): Promise<readonly number[]> {
      for (let second = 0; second < seconds; second++) {
        clock.advance(1_000);
        await beat();
        await setImmediate();
      }
      return partitions;
    },
    async leave(): Promise<void> {
      await membership.leave([{ memberId: "m", instanceId: null }]);
      [epoch, partitions] = [0, []];
    },
    failOver(): void {
      membership.close();
      membership = new ConsumerMembership(host(), stored.groups.get("g")?.membership);
    },
  };
}

const DOUBLED = [{ from: 2, to: 4, fences: [10, 20] }];

test("a child is assigned when the group has committed its parent's fence, and begins at its first record", async () => {
  const { offsets, beat, after } = setUp(DOUBLED, { 0: 10, 1: 19 });
  assert.deepEqual(await beat(), [0, 1, 2]);
  assert.deepEqual([offsets[2], offsets[3]], [FIRST_OFFSET, FIRST_OFFSET]);
  assert.deepEqual(await after(60), [0, 1, 2]);
  offsets[1] = 20;
  assert.deepEqual(await after(2), [0, 1, 2, 3]);
});

test("the description of a wait follows the commits since the last check", async () => {
  const clock = new FakeClock();
  const view = new FakeView(1);
  const growths = [
    { from: 1, to: 2, fences: [200] },
    { from: 2, to: 4, fences: [300, 50] },
  ];
  const ids = view.addTopic("t", 4, { growths }).assignments.map(({ replicaSetId }) => replicaSetId);
  const offsets = [193, 0, 0, 0];
  const findWaits = async () => [1, 2, 3].map(() => ({ partition: 0, offset: 200, remaining: 7 }));
  const requests = { ...withoutGrowth, findWaits };
  const waits = new ChildWaits({
    ...withoutOffsets,
    view,
    clock,
    requests,
    offsetOf: (id) => offsets[ids.indexOf(id)],
  });
  await waits.check(["t"], { owned: () => [] });
  const waitOf = (child: number) => waits.waitOf(ids[child] ?? assert.fail());
  offsets[0] = 198;
  assert.deepEqual(waitOf(1), { partition: 0, offset: 200, remaining: 2 });
  offsets[0] = 212;
  assert.deepEqual([waitOf(1), waitOf(3)], [undefined, { partition: 1, offset: 50 }]);
});

test("a new group that begins at the end of a parent gets no offset in the child", async () => {
  const { offsets, beat, after } = setUp(DOUBLED, {});
  assert.deepEqual(await beat(), [0, 1, 2, 3]);
  offsets[0] = 15;
  assert.deepEqual([await after(2), offsets[2]], [[0, 1, 2, 3], undefined]);
});

test("a group that began at the end of a child does not get its past after a restart", async () => {
  const { offsets, beat, after, commit, leave, failOver } = setUp(DOUBLED, {});
  await beat();
  commit(0, 15);
  assert.deepEqual(await after(2), [0, 1, 2, 3]);
  await leave();
  failOver();
  assert.deepEqual([await beat(), offsets[2], offsets[3]], [[0, 1, 2, 3], -1, -1]);
});

test("a group whose first commit is before the fence begins at the child's first record", async () => {
  const { offsets, beat, commit, leave, failOver } = setUp(DOUBLED, {});
  await beat();
  commit(0, 9);
  await leave();
  failOver();
  assert.deepEqual([await beat(), offsets[2]], [[0, 1, 3], FIRST_OFFSET]);
});

test("a group without offsets that is older than a child gets it at once, and begins at its first record", async () => {
  const { offsets, host } = setUp(DOUBLED, {});
  const { waits } = host();
  await waits.check(["t"], { owned: () => [0, 1].map((partition) => ({ topic: "t", partition })) });
  assert.deepEqual([waits.isHeld({ topic: "t", partition: 2 }), offsets[2]], [false, FIRST_OFFSET]);
});

test("a group that has found nothing to commit in an idle parent begins at the child's first record", async () => {
  const { offsets, beat } = setUp(DOUBLED, { 0: 10 });
  assert.deepEqual([await beat(), offsets[3]], [[0, 1, 2, 3], FIRST_OFFSET]);
});

test("a group waits again in a topic that it had left", async () => {
  const { offsets, beat, after } = setUp(DOUBLED, { 0: 10, 1: 20 });
  await beat();
  await beat(["other"]);
  assert.deepEqual(await after(2), []);
  offsets[0] = 0;
  assert.deepEqual(await beat(["t"]), [0, 1, 3]);
});

test("a classic group repeats an assignment with a partition about which the coordinator cannot learn", async () => {
  const { host, clock } = setUp(DOUBLED, {});
  const membership = new ClassicMembership(host(), undefined);
  const joining = membership.join({
    ...{ memberId: "", instanceId: null, clientId: "c", clientHost: "h", protocolType: "consumer" },
    ...{ sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000, takesIdFirst: false, canSkipAssignment: false },
    protocols: [{ name: "range", metadata: "" }],
  });
  clock.advance(1_000);
  const joined = await joining;
  assert.ok(!("refusal" in joined));
  const { memberId, generation } = joined;
  const sync = (partition: number) => {
    const hex = `0000 00000001 000174 00000001 0000000${partition} ffffffff`.replaceAll(" ", "");
    const assignments = new Map([[memberId, Buffer.from(hex, "hex").toString("base64")]]);
    return membership.sync({ memberId, generation, instanceId: null, protocolType: null, protocol: null, assignments });
  };
  assert.deepEqual(await sync(4), { refusal: "REBALANCE_IN_PROGRESS" });
  assert.ok("assignment" in (await sync(0)));
});

test("a new coordinator takes no child back from its owner", async () => {
  const { offsets, beat, after, failOver } = setUp(DOUBLED, { 0: 10, 1: 20 });
  assert.deepEqual(await beat(), [0, 1, 2, 3]);
  offsets[0] = 0;
  failOver();
  assert.deepEqual(await after(3), [0, 1, 2, 3]);
});

test("a group waits again after a reset of its offsets", async () => {
  const { offsets, beat, leave } = setUp(DOUBLED, { 0: 10, 1: 20 });
  assert.deepEqual(await beat(), [0, 1, 2, 3]);
  await leave();
  offsets[0] = 0;
  assert.deepEqual(await beat(), [0, 1, 3]);
});

test("an assignment without a partition keeps its version, its other topics and its user data", () => {
  const assignment = (ofFirst: string): string =>
    Buffer.from(
      `0003 00000002 000161 ${ofFirst} 000162 00000001 00000002 00000002 beef`.replaceAll(" ", ""),
      "hex",
    ).toString("base64");
  const isRemoved = ({ topic, partition }: { topic: string; partition: number }) => topic === "a" && partition === 2;
  assert.equal(withoutPartitions(assignment("00000002 00000002 00000001"), isRemoved), assignment("00000001 00000001"));
  assert.equal(withoutPartitions("AAAA", isRemoved), "AAAA");
});
