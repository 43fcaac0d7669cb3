import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.js";
import { silentLogger } from "../../../../src/base/ports.js";
import { systemRandom } from "../../../../src/base/system-ports.js";
import { ConsumerMembership } from "../../../../src/broker/kafka-groups/consumer/consumer-membership.js";
import { defaultKafkaGroupSettings } from "../../../../src/broker/kafka-groups/kafka-groups-port.js";
import type { MembershipHost } from "../../../../src/broker/kafka-groups/membership.js";
import { StoredGroups } from "../../../../src/broker/kafka-groups/stored-groups.js";
import type { ClusterView } from "../../../../src/cluster/view.js";
import { FakeClock } from "../../../support/fake-clock.js";
import { TestGroup } from "./test-group.js";

function setUp() {
  const { topics } = new TestGroup().setTopic("t", 2);
  const [clock, stored] = [new FakeClock(), new StoredGroups()];
  const disk = { outcome: "done" as "done" | "lost" | "full" };
  const host: MembershipHost = {
    ...{ groupId: "g", clock, random: systemRandom, logger: silentLogger, settings: defaultKafkaGroupSettings, checkRoom: () => undefined },
    view: { topic: (name: string) => topics.get(name) } as unknown as ClusterView,
    async save(change) {
      if (disk.outcome === "lost") throw new QuireError("WRITE_OUTCOME_UNKNOWN", "no answer");
      if (disk.outcome === "full") return { refusal: "GROUP_MAX_SIZE_REACHED" };
      stored.step({ kind: "members", group: "g", type: "consumer", nowMs: 0, ...change }, 1);
      return undefined;
    },
  };
  const load = (): ConsumerMembership => new ConsumerMembership(host, stored.groups.get("g")?.membership);
  const membership = load();
  const beat = (memberId: string, epoch: number): ReturnType<ConsumerMembership["heartbeat"]> =>
    membership.heartbeat({
      memberId,
      epoch,
      owned: epoch === 0 ? {} : undefined,
      profile: { topics: ["t"], rebalanceTimeoutMs: 600_000 },
      match: () => assert.fail(),
    });
  return { clock, disk, load, membership, beat };
}

test("after a write with an unknown outcome, the whole group is stored before the next answer", async () => {
  const { disk, load, membership, beat } = setUp();
  await beat("a", 0);
  disk.outcome = "lost";
  await assert.rejects(beat("b", 0), { reason: "WRITE_OUTCOME_UNKNOWN" });
  disk.outcome = "done";
  await beat("a", 1);
  assert.equal(membership.group.members.size, 2);
  assert.deepEqual(load().group, membership.group);
});

test("a change that the coordinator has no room for leaves the group as it was", async () => {
  const { disk, membership, beat } = setUp();
  await beat("a", 0);
  const before = membership.group;
  disk.outcome = "full";
  assert.deepEqual(await beat("b", 0), { refusal: "GROUP_MAX_SIZE_REACHED" });
  assert.equal(membership.group, before);
});

test("a silent member loses its partitions, and can no longer commit", async () => {
  const { clock, load, membership, beat } = setUp();
  await Promise.all([beat("a", 0), beat("b", 0)]);
  const commit = { memberId: "a", instanceId: null, generation: 1, isTransactional: false };
  assert.equal(membership.checkCommit(commit), undefined);
  assert.deepEqual(membership.checkCommit({ ...commit, generation: 2, isTransactional: true }), { refusal: "ILLEGAL_GENERATION" });
  for (let second = 1; second <= 45; second++) {
    assert.equal(membership.group.members.size, 2);
    clock.advance(1_000);
    await beat("b", 2);
  }
  assert.deepEqual(load().group.members.get("b")?.holding.assigned, { t: [0, 1] });
  assert.deepEqual(membership.checkCommit(commit), { refusal: "UNKNOWN_MEMBER_ID" });
});
