import assert from "node:assert/strict";
import { test } from "node:test";
import { type NodeId, nodeId, replicaId, replicaSetId } from "../../../../src/base/ids.ts";
import { silentLogger } from "../../../../src/base/ports.ts";
import { topicNotFound } from "../../../../src/base/refusals.ts";
import { AutoBalancer, type AutoBalancerOptions } from "../../../../src/core/cluster/balance/auto-balancer.ts";
import type { BalanceGoal } from "../../../../src/core/cluster/balance/balance-types.ts";
import { Balance } from "../../../../src/core/cluster/metadata/balance.ts";
import type { ApplyContext } from "../../../../src/core/cluster/metadata/metadata-section.ts";
import type { BrokerInfo, PartitionInfo, TopicInfo, ViewChange } from "../../../../src/core/cluster/view.ts";
import { FakeClock } from "../../../support/fake-clock.ts";

const DELAY_MS = 60_000;
const [ONE, TWO, THREE] = [nodeId(1), nodeId(2), nodeId(3)];
const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** A cluster with one partition on broker 1. Every plan moves it to broker 2. */
class Scene {
  readonly clock = new FakeClock();
  readonly goals: BalanceGoal[] = [];
  readonly down = new Set<NodeId>();
  readonly #brokers = new Map<NodeId, BrokerInfo>([[ONE, { nodeId: ONE } as BrokerInfo]]);
  readonly #watchers = new Set<(change: ViewChange) => void>();
  notes = new Balance();
  controller = ONE;
  started = 0;
  findsMoves = true;
  topicId = "first";
  partition: PartitionInfo = {
    partition: 0,
    replicaSetId: replicaSetId(7),
    replicas: [{ nodeId: ONE, replicaId: replicaId(1) }],
  };
  whilePlanning = (): void => {};

  balancer(self = ONE, settings: Partial<AutoBalancerOptions["settings"]> = {}): AutoBalancer {
    const scene = this;
    return new AutoBalancer({
      view: {
        self,
        get controller() {
          return scene.controller;
        },
        ready: true,
        brokers: () => [...this.#brokers.values()],
        isAlive: (id) => !this.down.has(id),
        topics: () => [{ name: "t", topicId: this.topicId, assignments: [this.partition] } as unknown as TopicInfo],
        topic: () => undefined,
        partition: () => this.partition,
        watch: (changed) => {
          this.#watchers.add(changed);
          return () => this.#watchers.delete(changed);
        },
      },
      admin: {
        startMoves: async (moves) => {
          if (moves.some(({ topicId = this.topicId }) => topicId !== this.topicId)) throw topicNotFound("t");
          this.started += 1;
          this.setMoving(true);
        },
        balanceNotes: () => this.notes,
        changeBalanceNotes: async (change) => this.note(change),
      },
      plan: async (goal) => {
        this.goals.push(goal);
        this.whilePlanning();
        return this.findsMoves ? [{ topic: "t", partition: 0, present: [ONE], target: [TWO], bytes: 1 }] : [];
      },
      settings: { newBrokers: true, delayMs: DELAY_MS, fullDisks: true, ...settings },
      diskLimits: { percentMax: 85, reserveBytes: 0 },
      clock: this.clock,
      logger: silentLogger,
    });
  }

  note(change: Parameters<AutoBalancerOptions["admin"]["changeBalanceNotes"]>[0]): void {
    const context = {
      sections: { brokers: { all: this.#brokers }, topics: { hasPartition: () => true } },
    } as unknown as ApplyContext;
    this.notes.commands["change-balance-notes"]({ kind: "change-balance-notes", ...change }, context);
  }

  setMoving(isMoving: boolean): void {
    const { move: _, ...still } = this.partition;
    this.partition = isMoving ? { ...still, move: { target: [TWO], joining: [], leaving: [] } } : still;
  }

  join(id: NodeId, { isNewcomer } = { isNewcomer: true }): void {
    this.#brokers.set(id, { nodeId: id } as BrokerInfo);
    if (isNewcomer) this.notes.newcomers.add(id);
    this.changed();
  }

  changed(): void {
    for (const watcher of this.#watchers) watcher({ all: false, topics: new Set(), leaders: new Set() });
  }

  async pass(ms: number): Promise<void> {
    this.clock.advance(ms);
    await settled();
  }
}

test("brokers that join one after the other share one plan, and no timer runs before or after", async () => {
  const scene = new Scene();
  scene.balancer();
  assert.equal(scene.clock.timers, 0);
  scene.join(TWO);
  await scene.pass(DELAY_MS - 1);
  scene.join(THREE);
  await scene.pass(DELAY_MS - 1);
  assert.equal(scene.started, 0);
  await scene.pass(1);
  assert.deepEqual(
    [scene.goals, scene.started, scene.notes.newcomers.size, scene.clock.timers],
    [[{ kind: "share", receivers: [TWO, THREE] }], 1, 0, 0],
  );
});

test("a share waits while a broker is down or a partition moves", async () => {
  const scene = new Scene();
  scene.balancer();
  scene.join(TWO);
  scene.down.add(TWO);
  await scene.pass(DELAY_MS);
  scene.down.clear();
  scene.setMoving(true);
  await scene.pass(DELAY_MS);
  assert.equal(scene.goals.length, 0);
  scene.setMoving(false);
  await scene.pass(DELAY_MS);
  assert.equal(scene.started, 1);
});

test("the next controller gives the share, also from a snapshot of the metadata", async () => {
  const scene = new Scene();
  scene.balancer(ONE);
  scene.balancer(TWO);
  scene.join(TWO);
  await scene.pass(DELAY_MS - 1);
  const saved = JSON.parse(JSON.stringify(scene.notes.save()));
  scene.notes = new Balance();
  scene.notes.restore(saved);
  scene.controller = TWO;
  scene.changed();
  await scene.pass(DELAY_MS - 1);
  assert.equal(scene.started, 0);
  await scene.pass(1);
  assert.equal(scene.started, 1);
});

test("a partition that an operator places during the planning stays", async () => {
  const scene = new Scene();
  scene.balancer();
  scene.whilePlanning = () => scene.note({ pin: [scene.partition.replicaSetId] });
  scene.join(TWO);
  await scene.pass(DELAY_MS);
  assert.deepEqual([scene.goals.length, scene.started], [1, 0]);
});

test("a share is planned again if a topic is deleted and created again during the planning", async () => {
  const scene = new Scene();
  scene.balancer();
  scene.whilePlanning = () => {
    scene.topicId = "second";
  };
  scene.join(TWO);
  await scene.pass(DELAY_MS);
  assert.deepEqual([scene.goals.length, scene.started], [1, 0]);
  await scene.pass(DELAY_MS);
  assert.deepEqual([scene.goals.length, scene.started], [2, 1]);
});

test("nothing moves to a broker that joined before the upgrade, or while the setting was off", async () => {
  const scene = new Scene();
  scene.join(TWO, { isNewcomer: false });
  assert.deepEqual(scene.notes.save(), {});
  const off = scene.balancer(ONE, { newBrokers: false });
  scene.join(THREE);
  await scene.pass(1);
  off.stop();
  scene.balancer();
  await scene.pass(2 * DELAY_MS);
  assert.deepEqual(scene.goals, []);
});

const disks = (...percents: number[]) =>
  new Map(percents.map((percent, at) => [nodeId(at + 1), { diskBytes: 1_000, diskFreeBytes: 1_000 - 10 * percent }]));

async function measure(balancer: AutoBalancer, times: number, ...percents: number[]): Promise<void> {
  for (let count = 0; count < times; count++) await balancer.disksMeasured(disks(...percents));
}

test("a disk above the limit is relieved once, down to 5 points below it, if another disk has room", async () => {
  const scene = new Scene();
  scene.join(TWO, { isNewcomer: false });
  await measure(scene.balancer(ONE, { fullDisks: false }), 3, 90, 10);
  const balancer = scene.balancer();
  await measure(balancer, 3, 84, 10);
  await measure(balancer, 1, 90, 10);
  await measure(balancer, 3, 90, 81);
  assert.deepEqual(scene.goals, []);
  await measure(balancer, 5, 90, 10);
  assert.deepEqual([scene.goals, scene.started], [[{ kind: "relieve", excessBytes: new Map([[ONE, 100]]) }], 1]);
});

test("a cancelled relief starts again only after the disk has had room", async () => {
  const scene = new Scene();
  scene.join(TWO, { isNewcomer: false });
  const balancer = scene.balancer();
  scene.note({ declineReliefs: [ONE] });
  await measure(balancer, 3, 90, 10);
  assert.equal(scene.started, 0);
  await measure(balancer, 1, 50, 10);
  await measure(balancer, 2, 90, 10);
  assert.equal(scene.started, 1);
});

test("a move that waits for a broker that is down does not hold up the relief of a disk", async () => {
  const scene = new Scene();
  for (const id of [TWO, THREE]) scene.join(id, { isNewcomer: false });
  scene.setMoving(true);
  scene.down.add(TWO);
  await measure(scene.balancer(), 2, 90, 10, 10);
  assert.deepEqual(scene.goals, [{ kind: "relieve", excessBytes: new Map([[ONE, 100]]) }]);
});

test("a move that waits for a broker whose disk is full does not hold up the relief of a disk", async () => {
  const scene = new Scene();
  for (const id of [TWO, THREE]) scene.join(id, { isNewcomer: false });
  scene.setMoving(true);
  const balancer = scene.balancer();
  const reliefsAfter = async (refusing: NodeId): Promise<boolean[]> => {
    const reports = new Map(
      [...disks(90, 100, 10)].map(([id, disk]) => [id, { ...disk, refusesRecords: id === refusing }]),
    );
    for (let count = 0; count < 2; count++) await balancer.disksMeasured(reports);
    return scene.goals.splice(0).map((goal) => goal.kind === "relieve" && goal.excessBytes.has(ONE));
  };
  assert.deepEqual([await reliefsAfter(ONE), await reliefsAfter(TWO)], [[false], [true]]);
});

test("a disk that cannot be relieved is planned again only after a pause, which does not hold up another disk", async () => {
  const scene = new Scene();
  for (const id of [TWO, THREE]) scene.join(id, { isNewcomer: false });
  const balancer = scene.balancer();
  scene.findsMoves = false;
  await measure(balancer, 5, 10, 10, 90);
  assert.equal(scene.goals.length, 1);
  await scene.pass(300_000);
  await measure(balancer, 5, 10, 10, 90);
  assert.equal(scene.goals.length, 2);
  scene.findsMoves = true;
  await measure(balancer, 2, 90, 10, 90);
  assert.equal(scene.started, 1);
});
