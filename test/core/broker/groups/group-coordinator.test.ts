import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { chooseCoordinator } from "../../../../src/core/broker/groups/choose-coordinator.ts";
import { node } from "../../cluster/examples.ts";
import { Coordinators, type MemberOptions, TestMember } from "./coordinators.ts";

function cluster(partitions = 6): Coordinators {
  const made = new Coordinators();
  made.createTopic("orders", partitions);
  return made;
}
const join = (made: Coordinators, id: string, options: MemberOptions = {}): TestMember =>
  new TestMember(made, id, options).enter();
const heldBy = (members: readonly TestMember[]): number[] => members.map(({ held }) => held.size);
const reasonOf = (member: TestMember): string | undefined => member.ended?.error?.reason;

/** No two members hold the same partition, in any generation. */
function assertDisjoint(members: readonly TestMember[]): void {
  const all = members.flatMap(({ held }) => [...held.keys()]);
  assert.equal(new Set(all).size, all.length, "no partition has two readers");
}

test("new members get their share, and the other partitions keep their owners and generations", async () => {
  const made = cluster();
  const a = join(made, "a");
  await made.clock.advance(200);
  assert.deepEqual([a.entries, a.held.size], [1, 6]);
  const b = join(made, "b");
  await made.clock.advance(200);
  assert.deepEqual(heldBy([a, b]), [3, 3]);
  assertDisjoint([a, b]);
  assert.equal(a.events.filter((event) => event.startsWith("-")).length, 3, "only the necessary partitions moved");
  assert.ok(made.coordinators.get(a.at)?.runner("billing")?.isSettled);
});

test("a rebalance counts when partitions get other owners, and not when a computation changes nothing", async () => {
  const made = cluster();
  const rebalances = (): number => made.metrics.count("quire_group_rebalances_total", {});
  join(made, "a");
  await made.clock.advance(200);
  assert.equal(rebalances(), 1);
  const b = join(made, "b");
  await made.clock.advance(200);
  assert.equal(rebalances(), 2);
  made.createTopic("invoices", 3);
  await made.clock.advance(200);
  assert.equal(rebalances(), 2);
  b.leave();
  await made.clock.advance(200);
  assert.equal(rebalances(), 3);
});

test("a partition gets its next owner only after the present one has released it", async () => {
  const made = cluster(2);
  const a = join(made, "a");
  await made.clock.advance(200);
  a.holdsOn = true;
  const b = join(made, "b");
  await made.clock.advance(1_000);
  assert.deepEqual(
    [heldBy([a, b]), made.owners("orders")],
    [
      [2, 0],
      ["a", "a"],
    ],
  );
  assert.equal(made.coordinators.get(a.at)?.runner("billing")?.isSettled, false);
  a.giveBack();
  await made.clock.advance(200);
  assert.deepEqual(heldBy([a, b]), [1, 1]);
  assertDisjoint([a, b]);
});

test("the partitions of a member that leaves are assigned at once, in one change", async () => {
  const made = cluster();
  const [a, b] = [join(made, "a"), join(made, "b")];
  await made.clock.advance(300);
  const before = made.changes.length;
  a.leave();
  await made.clock.advance(20);
  assert.deepEqual([b.held.size, made.changes.length - before], [6, 1]);
  assert.deepEqual(a.ended, { error: undefined });
});

test("a member that returns within its session timeout keeps its partitions", async () => {
  const made = cluster();
  const [a, b] = [join(made, "a"), join(made, "b")];
  await made.clock.advance(300);
  const [events, changes] = [[...a.events], made.changes.length];
  a.cut();
  await made.clock.advance(9_000);
  b.heartbeat();
  a.enter();
  await made.clock.advance(500);
  assert.deepEqual([a.events, made.changes.length, heldBy([a, b])], [events, changes, [3, 3]]);
});

test("a member that is silent for its session timeout is fenced, and its later messages are ignored", async () => {
  const made = cluster();
  const [a, b] = [join(made, "a"), join(made, "b", { sessionTimeoutMs: 60_000 })];
  await made.clock.advance(300);
  const lastHeard = [...a.held.keys()];
  await made.clock.advance(9_600);
  assert.equal(made.group().members.size, 2, "the session has not ended yet");
  await made.clock.advance(400);
  assert.deepEqual([reasonOf(a), b.held.size], ["MEMBER_FENCED", 6]);
  a.heartbeat();
  a.enter();
  await made.clock.advance(300);
  assertDisjoint([a, b]);
  for (const id of lastHeard)
    if (a.held.has(id))
      assert.ok(a.events.includes(`-${id}@1`), "a fenced member stops, also if it gets the partition again");
});

test("the partitions of a member without a stream are assigned after its session timeout", async () => {
  const made = cluster();
  const [a, b] = [join(made, "a", { sessionTimeoutMs: 1_000 }), join(made, "b", { sessionTimeoutMs: 60_000 })];
  await made.clock.advance(300);
  a.cut();
  await made.clock.advance(1_100);
  assert.equal(b.held.size, 6);
});

test("after the death of the coordinator, members enter elsewhere and no partition moves", async () => {
  const made = cluster();
  const members = ["a", "b", "c"].map((id) => join(made, id));
  await made.clock.advance(300);
  const events = members.map((member) => [...member.events]);
  const former = members[0]?.at ?? 0;
  made.kill(former, members);
  const [next] = made.views.keys();
  for (const member of members) member.enter(next);
  await made.clock.advance(500);
  assert.deepEqual(
    members.map((member) => member.events),
    events,
  );
  assert.notEqual(made.group().coordinator, former);
  members[0]?.leave();
  await made.clock.advance(100);
  assert.deepEqual(heldBy(members.slice(1)), [3, 3], "the new coordinator assigns partitions");
});

test("members that die together with their coordinator are removed by the controller", async () => {
  const made = cluster();
  const a = join(made, "a", { sessionTimeoutMs: 1_000 });
  await made.clock.advance(300);
  made.kill(a.at, [a]);
  await made.clock.advance(3_500);
  assert.equal(made.group().members.size, 0);
  assert.ok(made.group().emptySinceMs > 0);
});

test("a broker that stops hands its groups over and names the new coordinator", async () => {
  const made = cluster();
  const [a, b] = [join(made, "a"), join(made, "b")];
  await made.clock.advance(300);
  const events = [...a.events];
  const former = a.at;
  const closing = made.coordinators.get(former)?.close();
  await made.clock.advance(100);
  await closing;
  assert.deepEqual([reasonOf(a), reasonOf(b)], ["NOT_COORDINATOR", "NOT_COORDINATOR"]);
  const successor = made.group().coordinator;
  assert.equal(Number(a.ended?.error?.details["coordinatorNodeId"]), successor);
  assert.equal(chooseCoordinator(made.views.get(former) as never, "billing", undefined, node(former)), successor);
  for (const member of [a, b]) member.enter(successor);
  await made.clock.advance(300);
  assert.deepEqual(a.events, events);
});

test("of two brokers that both coordinate a group, one prevails, and the other sends its members there", async () => {
  const made = cluster();
  const a = join(made, "a");
  await made.clock.advance(300);
  const former = a.at;
  for (const [id, view] of made.views) if (id !== former) view.onPeerDown(node(former));
  const other = made.views.keys().find((id) => id !== former) ?? 0;
  const b = new TestMember(made, "b");
  b.enter(other);
  await made.clock.advance(500);
  assert.equal(made.group().coordinator, b.at);
  assert.equal(reasonOf(a), "NOT_COORDINATOR");
  a.enter(b.at);
  await made.clock.advance(500);
  assert.deepEqual(heldBy([a, b]), [3, 3]);
  assertDisjoint([a, b]);
});

test("a thousand members that join at once cause few changes, and each gets its share", async () => {
  const made = cluster(1_000);
  const members = Array.from({ length: 1_000 }, (_, i) => join(made, `m${i}`));
  await made.clock.advance(1_000);
  assert.deepEqual([...new Set(heldBy(members))], [1]);
  assert.ok(made.changes.length <= 6, `${made.changes.length} changes`);
  assert.ok(
    members.every((member) => member.events.length === 1),
    "no partition moved twice",
  );
  const changes = made.changes.length;
  const late = join(made, "late");
  await made.clock.advance(1_000);
  assert.equal(late.held.size, 0, "no partition moves for a surplus member");
  members[5]?.leave();
  await made.clock.advance(50);
  assert.deepEqual([late.held.size, made.changes.length - changes], [1, 2]);
  assert.ok(members.filter((_, i) => i !== 5).every((member) => member.events.length === 1));
});

test("members that join one after the other are collected, so that no partition moves twice", async () => {
  const made = cluster(20);
  const members: TestMember[] = [];
  for (let i = 0; i < 20; i++) {
    members.push(join(made, `m${i}`));
    await made.clock.advance(10);
  }
  await made.clock.advance(500);
  assert.deepEqual([...new Set(heldBy(members))], [1]);
  assert.ok(members.every((member) => member.events.length === 1));
});

test("a partition that is moving keeps its next owner when others join", async () => {
  const made = cluster(12);
  const a = join(made, "a");
  await made.clock.advance(300);
  a.holdsOn = true;
  const b = join(made, "b");
  await made.clock.advance(300);
  const runner = made.coordinators.get(a.at)?.runner("billing");
  const promised = [...(runner?.target ?? [])].filter(([, owner]) => owner === "b").map(([id]) => id);
  const c = join(made, "c");
  await made.clock.advance(300);
  const kept = promised.filter((id) => runner?.target?.get(id) === "b");
  assert.deepEqual(
    [promised.length, kept.length],
    [6, 4],
    "only the share of the third member gets another next owner",
  );
  a.giveBack();
  await made.clock.advance(300);
  assert.deepEqual(heldBy([a, b, c]), [4, 4, 4]);
});

test("created, grown and deleted topics change the assignment, also by pattern", async () => {
  const made = cluster(2);
  const a = join(made, "a", { pattern: "or*" });
  await made.clock.advance(300);
  made.createTopic("order-lines", 3);
  made.createTopic("audit", 3);
  await made.clock.advance(100);
  assert.equal(a.held.size, 5);
  made.growTopic("orders", 2);
  await made.clock.advance(100);
  assert.equal(a.held.size, 7);
  made.deleteTopic("order-lines");
  await made.clock.advance(100);
  assert.deepEqual([a.held.size, made.group().owners.size, made.group().topics], [4, 4, ["orders", "order-lines"]]);
});

test("a member with the instance id of another one replaces it at once, and nothing else moves", async () => {
  const made = cluster();
  const [a, b] = [join(made, "a", { instanceId: "i" }), join(made, "b")];
  await made.clock.advance(300);
  const had = [...a.held.keys()];
  const events = [...b.events];
  const next = join(made, "a2", { instanceId: "i" });
  await made.clock.advance(100);
  assert.deepEqual([[...next.held.keys()], reasonOf(a), b.events], [had, "MEMBER_FENCED", events]);
});

test("a second stream of a member replaces the first", async () => {
  const made = cluster();
  const a = join(made, "a");
  await made.clock.advance(300);
  const again = join(made, "a");
  await made.clock.advance(100);
  assert.deepEqual([reasonOf(a), again.held.size], ["MEMBER_FENCED", 6]);
  assert.equal(made.changes.at(-1)?.left, undefined);
});

test("a member with another strategy than the group's is refused", async () => {
  const made = cluster();
  const a = join(made, "a", { strategy: "range" });
  await made.clock.advance(300);
  assert.throws(
    () => join(made, "b", { strategy: "sticky" }),
    (error) => error instanceof QuireError && error.reason === "INCONSISTENT_GROUP",
  );
  join(made, "c");
  await made.clock.advance(300);
  assert.deepEqual([made.group().strategy, made.group().members.size, a.held.size], ["range", 2, 3]);
});

test("a group reaches its target assignment although changes are refused or unanswered", async () => {
  const made = cluster();
  made.failures.push(
    new QuireError("LEADER_UNKNOWN", "an election"),
    new QuireError("WRITE_OUTCOME_UNKNOWN", "no answer"),
    new QuireError("CONFLICT", "behind"),
  );
  const [a, b] = [join(made, "a"), join(made, "b")];
  await made.clock.advance(3_000);
  assert.deepEqual(heldBy([a, b]), [3, 3]);
  made.failures.push(new QuireError("QUOTA_EXCEEDED", "too many"));
  const c = join(made, "c");
  await made.clock.advance(2_000);
  assert.deepEqual([reasonOf(c), made.group().members.size, heldBy([a, b])], ["QUOTA_EXCEEDED", 2, [3, 3]]);
});

test("a broker that was held up gives its members time to send heartbeats", async () => {
  const made = cluster();
  const a = join(made, "a", { sessionTimeoutMs: 1_000 });
  await made.clock.advance(300);
  a.heartbeat();
  made.clock.jump(30_000);
  await made.clock.advance(10);
  a.heartbeat();
  await made.clock.advance(500);
  assert.deepEqual([a.ended, a.held.size], [undefined, 6]);
});

test("a group without changes writes nothing", async () => {
  const made = cluster();
  const members = ["a", "b"].map((id) => join(made, id));
  await made.clock.advance(300);
  const changes = made.changes.length;
  for (let i = 0; i < 20; i++) {
    for (const member of members) member.heartbeat();
    await made.clock.advance(3_000);
  }
  assert.deepEqual([made.changes.length, heldBy(members)], [changes, [3, 3]]);
});

test("a broker that was held up reads the waiting heartbeats before it ends a session", async () => {
  for (const heldMs of [9_700, 10_100, 30_000]) {
    const made = cluster();
    const a = join(made, "a");
    await made.clock.advance(300);
    made.clock.jump(heldMs);
    await made.clock.advance(20);
    a.heartbeat();
    await made.clock.advance(5_000);
    assert.deepEqual([a.ended, a.held.size], [undefined, 6], `held up for ${heldMs} ms`);
    await made.clock.advance(5_100);
    assert.equal(reasonOf(a), "MEMBER_FENCED");
  }
});
