import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { silentLogger } from "../../../src/base/ports.ts";
import { LeaderBalancer, type Misplaced, planTransfers } from "../../../src/core/cluster/leader-balancer.ts";
import { LocalView } from "../../../src/core/cluster/local-view.ts";
import { MetadataMachine } from "../../../src/core/cluster/metadata/metadata-machine.ts";
import { StartingBrokers } from "../../../src/core/cluster/starting-brokers.ts";
import { founding, id, node, spec, term } from "./examples.ts";
import { ManualClock } from "./manual-clock.ts";

const misplaced = (partition: number, changes: Partial<Misplaced> = {}): Misplaced => ({
  at: { topic: "orders", partition },
  replicaSetId: id(partition),
  leader: node(1),
  preferred: node(2),
  ledForMs: 60_000,
  preferredAliveForMs: 60_000,
  holdMs: 0,
  ...changes,
});
const settings = { stableMs: 5_000, transfersMax: 2 };
const moved = (list: Misplaced[]) => {
  const { transfers, checkAgain } = planTransfers(list, settings);
  return { partitions: transfers.map(({ at }) => at.partition), checkAgain };
};

test("only stable leaderships move, up to the limit, and never to a broker that is down", () => {
  assert.deepEqual(moved([misplaced(0)]), { partitions: [0], checkAgain: false });
  assert.deepEqual(moved([misplaced(0, { preferredAliveForMs: undefined })]), { partitions: [], checkAgain: false });
  assert.deepEqual(moved([misplaced(0, { preferredAliveForMs: 4_999 })]), { partitions: [], checkAgain: true });
  assert.deepEqual(moved([misplaced(0, { ledForMs: 4_999 })]), { partitions: [], checkAgain: true });
  assert.deepEqual(moved([misplaced(0, { holdMs: 1 }), misplaced(1)]), { partitions: [1], checkAgain: true });
  assert.deepEqual(moved([misplaced(0), misplaced(1), misplaced(2)]), { partitions: [0, 1], checkAgain: true });
});

function setUp(answer: (to: number) => Promise<void>, hasShortLog = () => false, countOpen = async () => 2) {
  const clock = new ManualClock();
  const machine = new MetadataMachine(founding(1, 2, 3));
  const view = new LocalView({ self: node(1), incarnation: "disk-1", machine, clock });
  machine.state.apply({
    kind: "create-topic",
    topicId: "t",
    createdMs: 0,
    spec: spec("orders", 1),
    placements: [[2, 3, 1].map(node)],
  });
  const transfers: string[] = [];
  const starting = new StartingBrokers({ view, clock, countOpen });
  const balancer = new LeaderBalancer({
    isStarting: (broker) => starting.isStarting(broker),
    view,
    clock,
    logger: silentLogger,
    hasShortLog,
    transfer: async (leader, at, to) => {
      transfers.push(`${leader}: ${at.topic}/${at.partition} to ${to}`);
      await answer(to);
    },
  });
  const leads = (from: number, set: number, inTerm: number) =>
    view.onLeaderships(node(from), [{ replicaSetId: id(set), term: term(inTerm), leads: true }], false);
  const control = (): void =>
    view.onOwnReplica({
      replicaSetId: id(0),
      role: "leader",
      serving: true,
      term: term(1),
      leader: { nodeId: node(1), term: term(1) },
      failure: undefined,
    });
  return { clock, view, transfers, balancer, leads, control };
}

test("the controller returns a leadership to the preferred broker, and then has no timer", async () => {
  const { clock, view, transfers, leads, control } = setUp(async () => leads(2, 1, 2));
  control();
  view.onPeerUp(node(2), "disk-2", NEWEST_FEATURE_LEVEL);
  view.onPeerUp(node(3), "disk-3", NEWEST_FEATURE_LEVEL);
  leads(3, 1, 1);
  await clock.advance(60_000);
  assert.deepEqual(transfers, ["3: orders/0 to 2"]);
  assert.equal(clock.timers, 0);
});

for (const [what, counts] of [
  ["it has opened all its replicas", [0, 1, 2]],
  ["it opens no more replicas", [0, 1, 1]],
] as const) {
  test(`a starting broker gets a leadership back only when ${what}`, async () => {
    let asked = 0;
    const { clock, view, transfers, leads, control } = setUp(
      async () => leads(2, 1, 2),
      undefined,
      async () => {
        assert.deepEqual(transfers, []);
        return counts[asked++] ?? 0;
      },
    );
    control();
    for (const id of [2, 3]) view.onPeerUp(node(id), `disk-${id}`, NEWEST_FEATURE_LEVEL);
    leads(3, 1, 1);
    await clock.advance(60_000);
    assert.deepEqual([transfers, asked], [["3: orders/0 to 2"], 3]);
  });
}

test("a broker that is not the controller moves nothing and sets no timer", async () => {
  const { clock, view, transfers, leads } = setUp(async () => undefined);
  view.onPeerUp(node(2), "disk-2", NEWEST_FEATURE_LEVEL);
  view.onPeerUp(node(3), "disk-3", NEWEST_FEATURE_LEVEL);
  leads(3, 1, 1);
  await clock.settle();
  assert.equal(clock.timers, 0);
  await clock.advance(60_000);
  assert.deepEqual(transfers, []);
});

test("a leadership returns once the preferred broker is back and stable; until then there is no timer", async () => {
  const { clock, view, transfers, leads, control } = setUp(async () => leads(2, 1, 2));
  control();
  view.onPeerUp(node(3), "disk-3", NEWEST_FEATURE_LEVEL);
  leads(3, 1, 1);
  await clock.advance(60_000);
  assert.equal(clock.timers, 0);
  view.onPeerUp(node(2), "disk-2", NEWEST_FEATURE_LEVEL);
  await clock.advance(5_000);
  assert.deepEqual(transfers, [], "the preferred broker is not stable yet");
  await clock.advance(10_000);
  assert.deepEqual(transfers, ["3: orders/0 to 2"]);
});

test("no leadership moves to a broker with a full disk", async () => {
  const { clock, view, transfers, leads, control } = setUp(async () => leads(2, 1, 2));
  control();
  for (const broker of [2, 3]) view.onPeerUp(node(broker), `disk-${broker}`, NEWEST_FEATURE_LEVEL);
  leads(3, 1, 1);
  view.onDiskHealth(node(2), "full");
  await clock.advance(60_000);
  assert.deepEqual(transfers, []);
  view.onDiskHealth(node(2), "healthy");
  await clock.advance(10_000);
  assert.deepEqual(transfers, ["3: orders/0 to 2"]);
});

test("a failed transfer is tried again after growing pauses", async () => {
  const { clock, view, transfers, leads, control, balancer } = setUp(async () => {
    throw new Error("behind");
  });
  control();
  view.onPeerUp(node(2), "disk-2", NEWEST_FEATURE_LEVEL);
  view.onPeerUp(node(3), "disk-3", NEWEST_FEATURE_LEVEL);
  leads(3, 1, 1);
  await clock.advance(10 * 60_000);
  assert.ok(transfers.length >= 4 && transfers.length <= 8, `${transfers.length} tries in ten minutes`);
  balancer.stop();
  assert.equal(clock.timers, 0);
});

test("a preferred broker with a short log leads only after ten minutes", async () => {
  const { clock, view, transfers, leads, control } = setUp(
    async () => leads(2, 1, 2),
    () => true,
  );
  control();
  for (const nodeId of [2, 3]) view.onPeerUp(node(nodeId), `disk-${nodeId}`, NEWEST_FEATURE_LEVEL);
  leads(3, 1, 1);
  await clock.advance(590_000);
  assert.deepEqual(transfers, []);
  await clock.advance(30_000);
  assert.deepEqual(transfers, ["3: orders/0 to 2"]);
});
