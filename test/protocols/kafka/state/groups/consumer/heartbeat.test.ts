import assert from "node:assert/strict";
import { test } from "node:test";
import { AWAY, LEAVE, NO_HOLDING } from "../../../../../../src/protocols/kafka/state/groups/consumer/consumer-group.ts";
import { type Accepted, mayCommit } from "../../../../../../src/protocols/kafka/state/groups/consumer/heartbeat.ts";
import { MemberDeadlines } from "../../../../../../src/protocols/kafka/state/groups/consumer/member-deadlines.ts";
import { TestGroup } from "./test-group.ts";

const answer = ({ epoch, assigned }: Accepted): unknown[] => [epoch, assigned];

/** Member `a` holds both partitions in epoch 1, and `b` has joined in epoch 2. */
function twoMembers(): TestGroup {
  const group = new TestGroup().setTopic("t", 2);
  assert.deepEqual(answer(group.join("a")), [1, { t: [0, 1] }]);
  assert.deepEqual(answer(group.join("b")), [2, {}]);
  return group;
}

test("a partition gets its new owner only after the former owner has released it", () => {
  const group = twoMembers();
  assert.deepEqual(answer(group.beat("a", 1)), [1, { t: [0] }]);
  assert.deepEqual(answer(group.beat("a", 1, { owned: { t: [0, 1] } })), [1, undefined]);
  assert.equal(group.beat("b", 2).isWaiting, true);
  assert.deepEqual(answer(group.beat("a", 1, { owned: { t: [0] } })), [2, { t: [0] }]);
  assert.deepEqual(answer(group.beat("b", 2)), [2, { t: [1] }]);
});

test("the heartbeats of a stable group change nothing, even if they repeat all fields", () => {
  const group = new TestGroup().setTopic("t", 2);
  group.join("a", { pattern: "t" });
  const before = group.state;
  assert.deepEqual(answer(group.beat("a", 1)), [1, undefined]);
  assert.deepEqual(
    answer(group.beat("a", 1, { topics: ["t"], pattern: "t", rebalanceTimeoutMs: 1_000, owned: { t: [0, 1] } })),
    [1, { t: [0, 1] }],
  );
  assert.equal(group.state, before);
});

test("a member that missed answers continues with its former epoch, unless it claims partitions of others", () => {
  const group = twoMembers();
  group.beat("a", 1, { owned: { t: [0] } });
  group.join("c", { topics: [] });
  assert.deepEqual(answer(group.beat("a", 1, { owned: { t: [0] } })), [3, { t: [0] }]);
  assert.deepEqual(answer(group.beat("a", 1, { owned: { t: [0] } })), [3, { t: [0] }]);
  assert.equal(group.refusal("a", 1, { owned: { t: [0, 1] } }), "FENCED_MEMBER_EPOCH");
  assert.equal(group.refusal("a", 1), "FENCED_MEMBER_EPOCH");
  assert.equal(group.refusal("a", 4, { owned: {} }), "FENCED_MEMBER_EPOCH");
  assert.equal(group.refusal("stranger", 3), "UNKNOWN_MEMBER_ID");
});

test("a static member returns to its partitions without a new epoch, and fences its former instance", () => {
  const group = new TestGroup().setTopic("t", 2);
  group.join("a", { instanceId: "i" });
  assert.equal(group.refusal("a2", 0, { instanceId: "i", owned: {} }), "UNRELEASED_INSTANCE_ID");
  assert.deepEqual(answer(group.beat("a", AWAY, { instanceId: "i" })), [AWAY, undefined]);
  assert.deepEqual(answer(group.join("a2", { instanceId: "i" })), [1, { t: [0, 1] }]);
  assert.equal(group.refusal("a", 1, { instanceId: "i" }), "FENCED_INSTANCE_ID");
  assert.equal(group.refusal("a", LEAVE, { instanceId: "i" }), "FENCED_INSTANCE_ID");
  assert.deepEqual([...group.state.members.keys()], ["a2"]);
});

test("a static member that is away keeps its share, and holds up no other member", () => {
  const group = new TestGroup().setTopic("t", 2);
  group.join("a", { instanceId: "i" });
  group.beat("a", AWAY, { instanceId: "i" });
  assert.deepEqual(answer(group.join("b")), [2, { t: [1] }]);
});

test("a member follows topics that appear, grow, vanish and return", () => {
  const group = new TestGroup();
  assert.deepEqual(answer(group.join("a")), [1, {}]);
  assert.deepEqual(answer(group.setTopic("t", 1).beat("a", 1)), [2, { t: [0] }]);
  assert.deepEqual(answer(group.setTopic("t", 2).beat("a", 2)), [3, { t: [0, 1] }]);
  group.topics.delete("t");
  assert.deepEqual(answer(group.setTopic("t", 1, "new").beat("a", 3)), [3, {}]);
  assert.deepEqual(answer(group.beat("a", 3, { owned: {} })), [4, { new: [0] }]);
});

test("a pattern gives a member only the topics that its own user may see", () => {
  const group = new TestGroup().setTopic("secret", 2).setTopic("sales", 2);
  assert.deepEqual(group.join("a", { topics: [], pattern: "s", user: "guest" }).assigned, { sales: [0, 1] });
  assert.deepEqual(group.join("b", { topics: [], pattern: "s", user: "root" }).assigned, { secret: [0, 1] });
  group.beat("b", LEAVE);
  assert.deepEqual(group.state.members.get("a")?.target, { sales: [0, 1] });
  assert.equal(group.state.matches.size, 1);
});

test("the range assignor gives partitions with the same number to the same member", () => {
  const group = new TestGroup().setTopic("t", 3).setTopic("u", 3);
  for (const memberId of ["b", "a"]) group.join(memberId, { topics: ["t", "u"], assignor: "range" });
  assert.deepEqual(group.state.members.get("a")?.target, { t: [0, 1], u: [0, 1] });
});

test("a former epoch may commit only while the member has lost no partition since", () => {
  const group = twoMembers();
  const epochs = (): number[] =>
    [-1, 0, 1, 2, 3, 4].filter((epoch) => mayCommit(group.state.members.get("a")?.holding ?? NO_HOLDING, epoch));
  group.beat("a", 1);
  assert.deepEqual(epochs(), [1]);
  group.beat("a", 1, { owned: { t: [0] } });
  assert.deepEqual(epochs(), [2]);
  group.join("c", { topics: [] });
  group.beat("a", 2);
  assert.deepEqual(epochs(), [2, 3]);
});

test("a member is overdue if it is silent, or if it keeps revoked partitions although it sends heartbeats", () => {
  const group = twoMembers();
  const deadlines = new MemberDeadlines();
  const overdue = (nowMs: number): unknown => deadlines.overdue(group.state, { nowMs, sessionTimeoutMs: 5_000 });
  assert.deepEqual(overdue(100_000), []);
  assert.deepEqual(overdue(103_000), []);
  group.beat("a", 1);
  assert.deepEqual(overdue(103_500), []);
  deadlines.heard("a", 104_400);
  assert.deepEqual(overdue(104_499), []);
  assert.deepEqual(overdue(104_500), [{ memberId: "a", timeout: "rebalance" }]);
  group.beat("a", 1, { owned: { t: [0] } });
  assert.deepEqual(overdue(105_000), [{ memberId: "b", timeout: "session" }]);
});
