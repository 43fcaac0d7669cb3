import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { QuireError } from "../../../../../../src/base/errors.ts";
import { kafkaGroupLimits } from "../../../../../../src/base/limits.ts";
import { silentLogger } from "../../../../../../src/base/ports.ts";
import { systemRandom } from "../../../../../../src/base/system-ports.ts";
import type { ClusterView } from "../../../../../../src/core/cluster/view.ts";
import { ChildWaits } from "../../../../../../src/protocols/kafka/state/groups/child-waits.ts";
import { AWAY, LEAVE, NO_HOLDING } from "../../../../../../src/protocols/kafka/state/groups/consumer/consumer-group.ts";
import { ConsumerMembership } from "../../../../../../src/protocols/kafka/state/groups/consumer/consumer-membership.ts";
import type { MembershipHost } from "../../../../../../src/protocols/kafka/state/groups/membership.ts";
import { StoredGroups } from "../../../../../../src/protocols/kafka/state/groups/stored-groups.ts";
import { FakeClock } from "../../../../../support/fake-clock.ts";
import * as fc from "../../../../../support/fast-check.ts";
import { immediateLane } from "../../../../../support/immediate-lane.ts";
import { defaultKafkaGroupSettings, withoutOffsets } from "../attach-groups.ts";
import { type Beat, TestGroup } from "./test-group.ts";

function setUp() {
  const { topics } = new TestGroup().setTopic("t", 2);
  const [clock, stored] = [new FakeClock(), new StoredGroups()];
  const disk = { outcome: "done" as "done" | "lost" | "full", writes: 0 };
  const view = { topic: (name: string) => topics.get(name) } as unknown as ClusterView;
  const host: MembershipHost = {
    ...{
      groupId: "g",
      clock,
      lane: immediateLane,
      random: systemRandom,
      logger: silentLogger,
      settings: defaultKafkaGroupSettings,
      checkRoom: () => undefined,
    },
    view,
    waits: new ChildWaits({ ...withoutOffsets, view, clock }),
    async save(change) {
      disk.writes += 1;
      if (disk.outcome === "lost") throw new QuireError("WRITE_OUTCOME_UNKNOWN", "no answer");
      if (disk.outcome === "full") return { refusal: "GROUP_MAX_SIZE_REACHED" };
      stored.step({ kind: "members", group: "g", type: "consumer", nowMs: 0, ...change }, 1);
      return undefined;
    },
  };
  const load = (): ConsumerMembership => new ConsumerMembership(host, stored.groups.get("g")?.membership);
  const membership = load();
  const beat = (
    memberId: string,
    epoch: number,
    { owned, ...profile }: Beat = {},
  ): ReturnType<ConsumerMembership["heartbeat"]> =>
    membership.heartbeat({
      memberId,
      epoch,
      owned: epoch === 0 ? {} : owned,
      profile: { topics: ["t"], rebalanceTimeoutMs: 600_000, ...profile },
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
  await beat("a", 0);
  await beat("b", 0);
  const commit = { memberId: "a", instanceId: null, generation: 1, isTransactional: false };
  assert.equal(membership.checkCommit(commit), undefined);
  assert.deepEqual(membership.checkCommit({ ...commit, generation: 2, isTransactional: true }), {
    refusal: "ILLEGAL_GENERATION",
  });
  for (let second = 1; second <= 45; second++) {
    assert.equal(membership.group.members.size, 2);
    clock.advance(1_000);
    await beat("b", 2);
  }
  assert.deepEqual(load().group.members.get("b")?.holding.assigned, { t: [0, 1] });
  assert.deepEqual(membership.checkCommit(commit), { refusal: "UNKNOWN_MEMBER_ID" });
});

test("the time for which the broker was blocked counts neither against a session nor against a revocation", async () => {
  const { clock, membership, beat } = setUp();
  const pass = async (seconds: number): Promise<number> => {
    for (let second = 0; second < seconds; second++) {
      clock.advance(1_000);
      await setImmediate();
    }
    return membership.group.members.size;
  };
  await beat("a", 0, { rebalanceTimeoutMs: 10_000 });
  await beat("b", 0);
  await beat("a", 1, { rebalanceTimeoutMs: 10_000 });
  await pass(1);
  clock.stall(60_000);
  assert.deepEqual([await pass(5), await pass(10), await pass(30)], [2, 1, 0]);
  assert.equal(clock.timers, 0);
});

const codesOf = async (answers: readonly ReturnType<ConsumerMembership["heartbeat"]>[]): Promise<string[]> =>
  (await Promise.all(answers)).map((answer) => ("refusal" in answer ? answer.refusal : "ok"));

test("members that join or leave together share one assignment and one write", async () => {
  const { disk, membership, beat } = setUp();
  const memberIds = Array.from({ length: 50 }, (_, at) => `m${at}`);
  await Promise.all(memberIds.map((memberId) => beat(memberId, 0)));
  assert.deepEqual([membership.state, membership.group.epoch, disk.writes], ["Stable", 1, 1]);
  await Promise.all(memberIds.map((memberId) => beat(memberId, LEAVE)));
  assert.deepEqual([membership.state, membership.group.epoch, disk.writes], ["Empty", 2, 2]);
});

test("a refusal does not affect the other heartbeats of its turn", async () => {
  const { load, beat } = setUp();
  const huge = { clientId: "x".repeat(kafkaGroupLimits.memberBytesPerGroup) };
  const codes = await codesOf([beat("a", 0), beat("b", 0, huge), beat("c", 5), beat("d", 0)]);
  assert.deepEqual(codes, ["ok", "GROUP_MAX_SIZE_REACHED", "UNKNOWN_MEMBER_ID", "ok"]);
  assert.deepEqual([...load().group.members.keys()], ["a", "d"]);
});

test("only the first of two simultaneous processes gets the place of a static member", async () => {
  const { beat } = setUp();
  const profile = { instanceId: "i" };
  const codes = await codesOf([
    beat("a", 0, profile),
    beat("a", AWAY, profile),
    beat("b", 0, profile),
    beat("c", 0, profile),
  ]);
  assert.deepEqual(codes, ["ok", "ok", "ok", "UNRELEASED_INSTANCE_ID"]);
});

test("after any simultaneous heartbeats, each partition has one target and at most one holder", async () => {
  const step = fc.tuple(
    fc.constantFrom("a", "b", "static 1", "static 2"),
    fc.constantFrom(0, 0, LEAVE, AWAY, undefined, undefined),
  );
  const property = fc.property(fc.array(fc.array(step), { minLength: 10 }), async (rounds) => {
    const { load, membership, beat } = setUp();
    const send = ([memberId, epoch]: readonly [string, number | undefined]) => {
      const { holding = NO_HOLDING } = membership.group.members.get(memberId) ?? {};
      return beat(memberId, epoch ?? holding.epoch, {
        owned: holding.assigned,
        instanceId: memberId.startsWith("static") ? "i" : "",
      });
    };
    for (const round of rounds) {
      await Promise.all(round.map(send));
      const members = [...membership.group.members.values()];
      const held = members
        .flatMap(({ holding }) => [holding.assigned, holding.revoked])
        .flatMap((set) => set["t"] ?? []);
      assert.equal(new Set(held).size, held.length);
      assert.deepEqual(members.flatMap(({ target }) => target["t"] ?? []).sort(), members.length === 0 ? [] : [0, 1]);
      assert.deepEqual(load().group, membership.group);
    }
  });
  await fc.assert(property, { seed: 848 });
});
