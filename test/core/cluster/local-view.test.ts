import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { LocalView, type LocalViewOptions } from "../../../src/core/cluster/local-view.ts";
import { MetadataMachine } from "../../../src/core/cluster/metadata/metadata-machine.ts";
import type { Replica } from "../../../src/core/replica/replica-ports.ts";
import { founding, id, node, spec, term } from "./examples.ts";
import { ManualClock } from "./manual-clock.ts";

function setUp(partitions = 1, options: Pick<LocalViewOptions, "lane"> = {}) {
  const clock = new ManualClock();
  const machine = new MetadataMachine(founding(1, 2, 3));
  const view = new LocalView({ self: node(1), incarnation: "disk-1", machine, clock, ...options });
  view.onPeerUp(node(2), "disk-2", NEWEST_FEATURE_LEVEL);
  view.onPeerUp(node(3), "disk-3", NEWEST_FEATURE_LEVEL);
  const placements = Array.from({ length: partitions }, () => [2, 3, 1].map(node));
  machine.state.apply({
    kind: "create-topic",
    topicId: "t",
    createdMs: 0,
    spec: spec("orders", partitions),
    placements,
  });
  return { clock, machine, view };
}

const leads = (set: number, inTerm: number) => ({ replicaSetId: id(set), term: term(inTerm), leads: true });
const resigns = (set: number, inTerm: number) => ({ ...leads(set, inTerm), leads: false });
const own = (
  set: number,
  inTerm: number,
  role: Replica["role"],
  leader: number | null,
): Parameters<LocalView["onOwnReplica"]>[0] => ({
  replicaSetId: id(set),
  role,
  serving: role === "leader",
  term: term(inTerm),
  leader: leader === null ? null : { nodeId: node(leader), term: term(inTerm) },
  failure: undefined,
});

test("the claim with the highest term wins, in any order of arrival", () => {
  const { view } = setUp();
  view.onLeaderships(node(3), [leads(1, 5)], false);
  view.onLeaderships(node(2), [leads(1, 4)], false);
  assert.deepEqual(view.leader(id(1)), { nodeId: 3, term: 5 });
  view.onLeaderships(node(2), [leads(1, 6)], false);
  assert.deepEqual(view.leader(id(1)), { nodeId: 2, term: 6 });
});

test("a late claim of an older term is ignored after a resignation", () => {
  const { view } = setUp();
  view.onLeaderships(node(3), [leads(1, 5)], false);
  view.onLeaderships(node(3), [resigns(1, 5)], false);
  assert.equal(view.leader(id(1)), undefined);
  view.onLeaderships(node(2), [leads(1, 4)], false);
  assert.equal(view.leader(id(1)), undefined);
});

test("a full list ends all leaderships that it does not have", () => {
  const { view } = setUp(2);
  view.onLeaderships(node(2), [leads(1, 1), leads(2, 1)], true);
  view.onLeaderships(node(2), [leads(2, 1)], true);
  assert.deepEqual([view.leader(id(1)), view.leader(id(2))?.nodeId], [undefined, 2]);
});

test("a partition has no leader while the leader's broker is not connected", () => {
  const { view } = setUp();
  view.onLeaderships(node(2), [leads(1, 3)], true);
  view.onPeerDown(node(2));
  assert.equal(view.leader(id(1)), undefined);
  assert.equal(view.isAlive(node(2)), false);
  view.onPeerUp(node(2), "disk-2", NEWEST_FEATURE_LEVEL);
  assert.equal(view.leader(id(1))?.nodeId, 2);
});

test("leaders are also learned from this broker's replicas, and its own leaderships only from them", () => {
  const { view } = setUp();
  view.onOwnReplica(own(1, 2, "follower", 3));
  assert.deepEqual(view.leader(id(1)), { nodeId: 3, term: 2 });
  view.onOwnReplica(own(1, 3, "leader", 1));
  assert.deepEqual(view.leader(id(1)), { nodeId: 1, term: 3 });
  view.onLeaderships(node(1), [], true);
  assert.equal(view.leader(id(1))?.nodeId, 1);
  view.onOwnReplica(own(1, 3, "follower", null));
  assert.equal(view.leader(id(1)), undefined);
});

test("a leader that only a follower has named serves once it says so, which changes the view", () => {
  const { view } = setUp();
  view.onOwnReplica(own(1, 2, "follower", 3));
  assert.equal(view.isServed(id(1)), false);
  const { version } = view;
  view.onLeaderships(node(3), [leads(1, 2)], false);
  assert.deepEqual([view.isServed(id(1)), view.version > version], [true, true]);
  view.onOwnReplica(own(1, 3, "follower", 2));
  view.onLeaderships(node(3), [leads(1, 2)], false);
  assert.equal(view.isServed(id(1)), false);
});

test("a leader that only a follower has named is forgotten with that follower's leader", () => {
  const { view } = setUp();
  view.onLeaderships(node(3), [leads(1, 2), leads(2, 2)], false);
  view.onLeaderships(node(3), [{ ...leads(1, 2), leads: false }], false);
  for (const leader of [3, null]) for (const set of [1, 2]) view.onOwnReplica(own(set, 2, "follower", leader));
  assert.deepEqual([view.leader(id(1)), view.leader(id(2))], [undefined, { nodeId: 3, term: 2 }]);
});

test("an elected leader that is not confirmed by its quorum is not in the view", () => {
  const { view } = setUp();
  view.onOwnReplica({ ...own(1, 3, "leader", 1), serving: false });
  assert.equal(view.leader(id(1)), undefined);
});

test("watchers are called once in a turn, after any number of changes", async () => {
  const { view, clock } = setUp(3);
  let calls = 0;
  const unwatch = view.watch(() => {
    calls += 1;
  });
  view.onLeaderships(node(2), [leads(1, 1)], false);
  view.onLeaderships(node(2), [leads(2, 1)], false);
  view.onPeerDown(node(3));
  assert.equal(calls, 0);
  await clock.settle();
  assert.equal(calls, 1);
  view.onLeaderships(node(2), [leads(2, 1)], false);
  await clock.settle();
  assert.equal(calls, 1, "a known leadership is no change");
  view.onLeaderships(node(2), [leads(3, 1)], false);
  unwatch();
  await clock.settle();
  assert.equal(calls, 1);
});

test("the view keeps the set of misplaced leaders up to date", () => {
  const { view, machine } = setUp(2);
  view.onLeaderships(node(3), [leads(1, 1)], true);
  view.onLeaderships(node(2), [leads(2, 1)], true);
  assert.deepEqual([...view.misplaced()], [1]);
  view.onPeerDown(node(3));
  assert.deepEqual([...view.misplaced()], [], "a partition without a leader is not misplaced");
  view.onLeaderships(node(2), [leads(1, 2)], false);
  view.onLeaderships(node(3), [leads(2, 2)], false);
  view.onPeerUp(node(3), "disk-3", NEWEST_FEATURE_LEVEL);
  assert.deepEqual([...view.misplaced()], [2]);
  machine.state.apply({ kind: "delete-topic", name: "orders" });
  machine.restore(machine.snapshot());
  assert.deepEqual([...view.misplaced()], []);
  view.onLeaderships(node(3), [leads(2, 9)], false);
  assert.equal(view.leader(id(2)), undefined, "a deleted set has no leader");
});

test("after a snapshot, the view examines most leaders in its lane, and reports each of them", async () => {
  let runLane = (): void => assert.fail("nothing waits in the lane");
  const { view, machine, clock } = setUp(3_000, {
    lane: {
      async each(items, visit) {
        runLane = () => [...items].forEach(visit);
      },
    },
  });
  view.onLeaderships(
    node(3),
    Array.from({ length: 3_000 }, (_, at) => leads(at + 1, 1)),
    true,
  );
  await clock.settle();
  const reported: number[] = [];
  view.watch(({ leaders }) => reported.push(leaders.size));
  machine.state.apply({ kind: "delete-topic", name: "orders" });
  machine.restore(machine.snapshot());
  await clock.settle();
  runLane();
  await clock.settle();
  assert.deepEqual([reported, view.misplaced().size, view.ledBy(node(3)).size], [[1_000, 2_000], 0, 0]);
});

test("the leaders of a lost broker are unknown at once, and watchers get them in portions", async () => {
  const { view, clock } = setUp(2_500);
  const announced = Array.from({ length: 2_500 }, (_, at) => leads(at + 1, 1));
  view.onLeaderships(node(3), announced, true);
  await clock.settle();
  const reported: number[] = [];
  view.watch(({ leaders }) => reported.push(leaders.size));
  view.onPeerDown(node(3));
  assert.equal(view.leader(id(2_500)), undefined);
  for (let turn = 0; turn < 3; turn++) await clock.settle();
  assert.deepEqual([reported, view.misplaced().size], [[1_000, 1_000, 500], 0]);
});

test("the view is ready once the metadata has caught up, and not while its replica is rebuilt", () => {
  const { view } = setUp();
  const metadata = { current: false };
  assert.equal(view.ready, false);
  view.attachMetadata(metadata);
  assert.equal(view.ready, false, "the log may be old");
  metadata.current = true;
  assert.equal(view.ready, true);
  metadata.current = false;
  view.attachMetadata(metadata);
  assert.equal(view.ready, true, "a change of the leader does not matter");
  const damaged = { current: true, failure: undefined as Error | undefined };
  view.attachMetadata(damaged);
  assert.equal(view.ready, true);
  damaged.failure = new Error("EIO");
  assert.equal(view.ready, false, "a damaged replica will be rebuilt");
  view.attachMetadata({ current: false });
  assert.equal(view.ready, false, "a rebuilt replica has to catch up");
});

test("the cost of a leadership change does not depend on the number of partitions", (context) => {
  const { machine, view } = setUp(10_000);
  const lookups = context.mock.method(machine.state.sections.topics, "partitionOf").mock;
  for (let set = 1; set <= 100; set++) view.onLeaderships(node(2), [leads(set, 1)], false);
  assert.ok(lookups.callCount() <= 1_000, `${lookups.callCount()} lookups for 100 changes`);
});
