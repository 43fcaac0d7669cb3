import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { silentLogger } from "../../../../../src/base/ports.js";
import { systemRandom } from "../../../../../src/base/system-ports.js";
import { ancestorsOf, type Growth } from "../../../../../src/base/topics/growth.js";
import { ChildWaits, type GrowthRequests } from "../../../../../src/protocols/kafka/state/groups/child-waits.js";
import { withoutPartitions } from "../../../../../src/protocols/kafka/state/groups/classic/consumer-bytes.js";
import { ConsumerMembership } from "../../../../../src/protocols/kafka/state/groups/consumer/consumer-membership.js";
import type { OffsetToCommit } from "../../../../../src/protocols/kafka/state/groups/kafka-groups-port.js";
import type { MembershipHost } from "../../../../../src/protocols/kafka/state/groups/membership.js";
import { StoredGroups } from "../../../../../src/protocols/kafka/state/groups/stored-groups.js";
import { FakeClock } from "../../../../support/fake-clock.js";
import { FakeView } from "../../../../support/fake-view.js";
import { immediateLane } from "../../../../support/immediate-lane.js";
import { defaultKafkaGroupSettings, withoutGrowth } from "./attach-groups.js";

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
  };
  const commit = async (some: readonly OffsetToCommit[]): Promise<void> => {
    for (const { replicaSetId, offset } of some) offsets[partitionOf(replicaSetId)] = offset;
  };
  const host = (): MembershipHost => ({
    ...{ groupId: "g", view, clock, lane: immediateLane, random: systemRandom, logger: silentLogger },
    settings: defaultKafkaGroupSettings,
    checkRoom: () => undefined,
    waits: new ChildWaits({ view, clock, requests, offsetOf: (id) => offsets[partitionOf(id)], commit }),
    save: async (change) => void stored.step({ kind: "members", group: "g", type: "consumer", nowMs: 0, ...change }, 1),
  });
  let membership = new ConsumerMembership(host(), undefined);
  let epoch = 0;
  let partitions: readonly number[] = [];
  const beat = async (): Promise<readonly number[]> => {
    const profile = epoch === 0 ? { topics: ["t"], rebalanceTimeoutMs: 60_000 } : {};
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

test("a new group that begins at the end of a parent gets no offset in the child", async () => {
  const { offsets, beat, after } = setUp(DOUBLED, {});
  assert.deepEqual(await beat(), [0, 1]);
  offsets[0] = 15;
  assert.deepEqual([await after(2), offsets[2]], [[0, 1, 2], undefined]);
});

test("a group that never commits waits 30 seconds for each growth, and a new coordinator takes nothing back", async () => {
  const growths = [
    { from: 1, to: 2, fences: [10] },
    { from: 2, to: 4, fences: [10, 10] },
  ];
  const { beat, after, failOver } = setUp(growths, {});
  await beat();
  assert.deepEqual([await after(29), await after(2), await after(28)], [[0], [0, 1, 2], [0, 1, 2]]);
  assert.deepEqual(await after(3), [0, 1, 2, 3]);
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
