import assert from "node:assert/strict";
import { test } from "node:test";
import { kafkaGroupLimits } from "../../../../../src/base/limits.ts";
import { checkJoinRequest } from "../../../../../src/protocols/kafka/state/groups/classic/check-join.ts";
import type { JoinRequest } from "../../../../../src/protocols/kafka/state/groups/classic/classic-port.ts";
import { countHiddenClasses } from "../../../../support/hidden-classes.ts";
import { GroupDriver, joined, joinRequest, protocols, REBALANCE_MS, refusalOf, SESSION_MS } from "./group-driver.ts";

/** Returns a stable group of generation 1, led by the first member. Member `a` has the assignment `for a`. */
function stable(members: Record<string, Partial<JoinRequest>> = { a: {}, b: {} }): GroupDriver {
  const driver = new GroupDriver({ initialDelayMs: 100 });
  const ids = Object.keys(members);
  for (const id of ids) driver.enter(id, members[id]);
  driver.wait(100);
  for (const id of ids) driver.sync(id, Object.fromEntries(ids.map((each) => [each, `for ${each}`])));
  driver.store();
  assert.equal(driver.group.state, "Stable");
  return driver;
}

const STATIC = { a: { instanceId: "A" }, b: { instanceId: "B" } };
const assigned = (assignment: string) => ({ protocolType: "consumer", protocol: "range", assignment });

test("members that start together share the first generation, and only the leader learns about the others", () => {
  const driver = new GroupDriver({ initialDelayMs: 100 });
  const a = driver.enter("a");
  driver.wait(99);
  const b = driver.enter("b");
  driver.wait(99);
  assert.equal(a.answer, undefined);
  driver.wait(1);
  const both = ["a", "b"].map((memberId) => ({ memberId, instanceId: null, metadata: "of range" }));
  const generation = { generation: 1, protocolType: "consumer", protocol: "range", leader: "a", skipAssignment: false };
  assert.deepEqual(a.answer, { ...generation, memberId: "a", members: both });
  assert.deepEqual(b.answer, { ...generation, memberId: "b", members: [] });
});

test("new members postpone the first generation at most until the rebalance timeout", () => {
  const driver = new GroupDriver({ initialDelayMs: 100 });
  const a = driver.enter("a", { rebalanceTimeoutMs: 150 });
  driver.wait(90);
  driver.enter("b");
  driver.wait(60);
  assert.equal(joined(a).members.length, 2);
});

test("no member gets its assignment before it is stored, and a member that the leader forgets gets an empty one", () => {
  const driver = stable();
  driver.rejoin("a");
  driver.rejoin("b");
  const [b, a] = [driver.sync("b", { b: "own wish" }), driver.sync("a", { a: "new" })];
  assert.deepEqual([a.answer, b.answer], [undefined, undefined]);
  driver.store();
  assert.deepEqual([a.answer, b.answer], [assigned("new"), assigned("")]);
});

test("an assignment that cannot be stored is refused, and the group rebalances", () => {
  const driver = new GroupDriver();
  driver.enter("a");
  const a = driver.sync("a", { a: "all" });
  driver.store({ refusal: "COORDINATOR_NOT_AVAILABLE" });
  assert.deepEqual([refusalOf(a), driver.group.state], ["COORDINATOR_NOT_AVAILABLE", "PreparingRebalance"]);
});

test("the late outcome of an earlier generation's write does not make the group stable", () => {
  const driver = new GroupDriver();
  driver.enter("a");
  const first = driver.sync("a", { a: "all" });
  driver.enter("b");
  driver.rejoin("a");
  const b = driver.sync("b");
  driver.store();
  assert.deepEqual(
    [refusalOf(first), b.answer, driver.group.state],
    ["REBALANCE_IN_PROGRESS", undefined, "CompletingRebalance"],
  );
});

test("a member that must take an id first is waited for until its session timeout, and never becomes a member without using it", () => {
  const driver = stable();
  assert.deepEqual(driver.enter("c", { takesIdFirst: true }).answer, { refusal: "MEMBER_ID_REQUIRED", memberId: "c" });
  driver.enter("d", { takesIdFirst: true });
  assert.equal(driver.group.state, "Stable");
  const [a] = [driver.rejoin("a"), driver.rejoin("b"), driver.rejoin("c")];
  driver.wait(SESSION_MS - 1);
  assert.equal(a.answer, undefined);
  driver.wait(1);
  assert.deepEqual(driver.memberIds, ["a", "b", "c"]);
  assert.equal(joined(a).generation, 2);
  assert.equal(refusalOf(driver.rejoin("d")), "UNKNOWN_MEMBER_ID");
});

test("the protocol that most members prefer among the common ones is chosen, and a member without a common one is refused", () => {
  const { a, b, c } = {
    a: protocols("own", "range", "sticky"),
    b: protocols("sticky", "range"),
    c: protocols("other", "sticky", "range"),
  };
  const driver = stable({ a: { protocols: a }, b: { protocols: b }, c: { protocols: c } });
  assert.equal(driver.group.protocol, "sticky");
  assert.equal(refusalOf(driver.enter("d", { protocols: protocols("own", "other") })), "INCONSISTENT_GROUP_PROTOCOL");
  assert.equal(refusalOf(driver.enter("d", { protocolType: "connect", protocols: b })), "INCONSISTENT_GROUP_PROTOCOL");
  assert.equal(driver.group.state, "Stable");
});

test("an empty group is stored, and accepts another protocol type", () => {
  const driver = stable({ a: {} });
  assert.equal(driver.leave("a"), undefined);
  driver.store();
  assert.deepEqual([driver.group.state, driver.stored?.generation, driver.stored?.members], ["Empty", 2, []]);
  const b = driver.enter("b", { protocolType: "connect", protocols: protocols("sessioned") });
  driver.wait(100);
  assert.deepEqual([joined(b).protocolType, joined(b).protocol, joined(b).generation], ["connect", "sessioned", 3]);
});

test("an unchanged follower joins again without a rebalance; the leader, or a member with new metadata, starts one", () => {
  const driver = stable();
  assert.equal(joined(driver.rejoin("b")).generation, 1);
  assert.deepEqual(driver.sync("b").answer, assigned("for b"));
  // A cooperative member reports the partitions that it has given up in this way.
  driver.rejoin("b", { protocols: [{ name: "range", metadata: "owns less" }] });
  assert.equal(driver.heartbeat("a"), "REBALANCE_IN_PROGRESS");
  assert.equal(joined(driver.rejoin("a")).members[1]?.metadata, "owns less");
  const other = stable();
  other.rejoin("a");
  assert.equal(other.heartbeat("b"), "REBALANCE_IN_PROGRESS");
});

test("a member without heartbeats is removed at its session timeout, and another member leads", () => {
  const driver = stable();
  driver.wait(SESSION_MS - 1, ["b"]);
  assert.equal(driver.group.state, "Stable");
  driver.wait(1);
  assert.deepEqual([driver.heartbeat("a"), driver.heartbeat("b")], ["UNKNOWN_MEMBER_ID", "REBALANCE_IN_PROGRESS"]);
  assert.equal(joined(driver.rejoin("b")).leader, "b");
});

test("the time for which the broker was blocked does not count against sessions", () => {
  const { group } = stable();
  group.tick(3 * SESSION_MS, 3 * SESSION_MS);
  assert.equal(group.state, "Stable");
});

test("a member that sends heartbeats but does not join is removed at the rebalance timeout, while a waiting member needs no heartbeats", () => {
  const driver = stable();
  const a = driver.rejoin("a");
  driver.wait(REBALANCE_MS - 1, ["b"]);
  assert.equal(a.answer, undefined);
  driver.wait(1, ["b"]);
  assert.deepEqual([joined(a).generation, driver.memberIds], [2, ["a"]]);
});

test("a leader that sends heartbeats but no assignment is removed at the rebalance timeout", () => {
  const driver = stable();
  driver.rejoin("a");
  driver.rejoin("b");
  const b = driver.sync("b");
  driver.wait(REBALANCE_MS, ["a"]);
  assert.deepEqual([refusalOf(b), driver.memberIds], ["REBALANCE_IN_PROGRESS", ["b"]]);
});

test("a static member that restarts keeps its assignment without a rebalance, and fences its former process", () => {
  const driver = stable(STATIC);
  const b2 = driver.enter("b2", { instanceId: "B", takesIdFirst: true });
  assert.equal(b2.answer, undefined);
  driver.store();
  assert.deepEqual(
    [joined(b2).generation, joined(b2).skipAssignment, driver.sync("b2").answer],
    [1, false, assigned("for b")],
  );
  assert.equal(driver.heartbeat("a"), undefined);
  assert.equal(driver.heartbeat("b", { instanceId: "B" }), "FENCED_INSTANCE_ID");
  assert.equal(refusalOf(driver.rejoin("b", { instanceId: "B" })), "FENCED_INSTANCE_ID");
  assert.equal(driver.leave("b", "B"), "FENCED_INSTANCE_ID");
  assert.equal(new GroupDriver({ saved: driver.stored }).heartbeat("b2", { instanceId: "B" }), undefined);
});

test("a static member whose new id was lost with its coordinator may join again, while a former process stays fenced", () => {
  const driver = stable(STATIC);
  driver.rejoin("a", STATIC.a);
  assert.equal(joined(driver.enter("b2", STATIC.b)).generation, 2);
  const next = new GroupDriver({ saved: driver.stored });
  assert.equal(next.heartbeat("b2", { instanceId: "B", generation: 2 }), "UNKNOWN_MEMBER_ID");
  assert.equal(refusalOf(next.rejoin("b2", STATIC.b)), "UNKNOWN_MEMBER_ID");
  assert.equal(next.heartbeat("a0", STATIC.a), "FENCED_INSTANCE_ID");
  assert.equal(next.heartbeat("a", STATIC.a), undefined);
  assert.equal(refusalOf(next.rejoin("a0", STATIC.a)), "FENCED_INSTANCE_ID");
});

test("after a failover, a group still admits a member that shares only a protocol which was not chosen", () => {
  const both = { protocols: protocols("range", "sticky") };
  const next = new GroupDriver({ saved: stable({ a: both }).stored });
  const b = next.enter("b", { protocols: protocols("sticky") });
  next.rejoin("a", both);
  assert.equal(joined(b).protocol, "sticky");
});

test("a static leader that restarts is told to skip the assignment, or is not told that it leads if it cannot skip", () => {
  const driver = stable(STATIC);
  const a2 = driver.enter("a2", { instanceId: "A" });
  driver.store();
  assert.deepEqual([joined(a2).leader, joined(a2).skipAssignment, joined(a2).members.length], ["a2", true, 2]);
  const a3 = driver.enter("a3", { instanceId: "A", canSkipAssignment: false });
  driver.store();
  assert.deepEqual([joined(a3).leader, joined(a3).skipAssignment, joined(a3).members.length], ["a2", false, 0]);
});

test("a static member that misses a rebalance stays in the group, until an administrator removes it by its instance id", () => {
  const driver = stable({ a: { instanceId: "A", sessionTimeoutMs: 10 * REBALANCE_MS }, b: {} });
  const c = driver.enter("c");
  driver.rejoin("b");
  driver.wait(REBALANCE_MS);
  assert.deepEqual([joined(c).leader, driver.memberIds], ["b", ["a", "b", "c"]]);
  assert.deepEqual(
    [driver.leave("", "A"), driver.leave("", "A"), driver.memberIds],
    [undefined, "UNKNOWN_MEMBER_ID", ["b", "c"]],
  );
});

test("a group that has become empty is stored again until a busy coordinator accepts the write", () => {
  const driver = stable({ a: {} });
  driver.leave("a");
  for (const refusal of [
    { refusal: "COORDINATOR_NOT_AVAILABLE" },
    { refusal: "COORDINATOR_NOT_AVAILABLE" },
    undefined,
  ] as const) {
    assert.equal(driver.saves.length, 1);
    driver.store(refusal);
    driver.wait(SESSION_MS);
  }
  assert.deepEqual([driver.stored?.members, driver.saves], [[], []]);
});

test("only a member of the current generation commits, and not between joining and getting its assignment", () => {
  const driver = stable();
  const commit = (memberId: string, generation: number, isTransactional = false) =>
    driver.group.checkCommit({ memberId, instanceId: null, generation, isTransactional }, driver.nowMs)?.refusal;
  assert.deepEqual(
    [commit("a", 1), commit("a", 0), commit("x", 1), commit("", -1)],
    [undefined, "ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID", "UNKNOWN_MEMBER_ID"],
  );
  assert.equal(commit("", -1, true), undefined);
  driver.rejoin("a");
  assert.equal(commit("b", 1), undefined);
  driver.rejoin("b");
  assert.deepEqual(
    [commit("b", 1), commit("b", 2), commit("b", 2, true)],
    ["ILLEGAL_GENERATION", "REBALANCE_IN_PROGRESS", undefined],
  );
  assert.deepEqual(
    [refusalOf(driver.sync("b", {}, 1)), driver.heartbeat("b", { generation: 1 })],
    ["ILLEGAL_GENERATION", "ILLEGAL_GENERATION"],
  );
});

test("a group refuses members and assignments beyond its limits, and stays as it was", () => {
  const driver = stable();
  const huge = "x".repeat(kafkaGroupLimits.memberBytesPerGroup);
  assert.equal(
    refusalOf(driver.enter("c", { protocols: [{ name: "range", metadata: huge }] })),
    "GROUP_MAX_SIZE_REACHED",
  );
  for (let count = 2; count < kafkaGroupLimits.membersPerGroup; count++)
    driver.enter(`m${count}`, { takesIdFirst: true });
  assert.equal(refusalOf(driver.enter("c")), "GROUP_MAX_SIZE_REACHED");
  assert.equal(driver.group.state, "Stable");
  const other = new GroupDriver();
  other.enter("a");
  assert.deepEqual([refusalOf(other.sync("a", { a: huge })), other.saves], ["GROUP_MAX_SIZE_REACHED", []]);
});

test("a request with a wrong session timeout, without protocols or with an overlong name is refused", () => {
  const changes = [
    {},
    { sessionTimeoutMs: 1 },
    { sessionTimeoutMs: 2 ** 31 - 1 },
    { protocols: [] },
    { protocolType: "" },
    { instanceId: "é".repeat(513) },
  ];
  assert.deepEqual(
    changes.map((change) => checkJoinRequest(joinRequest(change))?.refusal),
    [
      undefined,
      "INVALID_SESSION_TIMEOUT",
      "INVALID_SESSION_TIMEOUT",
      "INCONSISTENT_GROUP_PROTOCOL",
      "INCONSISTENT_GROUP_PROTOCOL",
      "INVALID_REQUEST",
    ],
  );
});

test("the members that a new coordinator loads keep their fields, and share their hidden classes", () => {
  const { members: [first = assert.fail()] = [], ...head } = stable().stored ?? assert.fail();
  const members = Array.from({ length: 100 }, (_, at) => ({ ...first, memberId: `m${at}` }));
  const loaded = new GroupDriver({ saved: { ...head, members } }).group.roster.all();
  assert.deepEqual(
    loaded.map(({ profile, assignment }) => ({ ...profile, assignment })),
    members,
  );
  assert.deepEqual([loaded, loaded.map(({ profile }) => profile)].map(countHiddenClasses), [1, 1]);
});
