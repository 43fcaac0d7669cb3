import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "../../../src/base/ids.ts";
import { finish } from "../../../src/base/scheduler/sliced.ts";
import type { BalanceInput, PlannedMove } from "../../../src/core/cluster/balance/balance-types.ts";
import { planBalance } from "../../../src/core/cluster/balance/plan-balance.ts";
import { candidatesFor, defaultReplicas, place } from "../../../src/core/cluster/controller/placement.ts";
import { planVoters } from "../../../src/core/cluster/metadata-voters.ts";
import { BrokerChooser } from "../../../src/core/cluster/moves/choose-brokers.ts";
import { planEvacuation } from "../../../src/core/cluster/moves/plan-evacuation.ts";
import type { BrokerInfo, TopicInfo } from "../../../src/core/cluster/view.ts";
import * as fc from "../../support/fast-check.ts";
import { broker, id, node, rid, spec } from "./examples.ts";

/**
 * The brokers that `processes` gives: the first one of each machine names no machine. With `racks`, the machines take
 * turns over that many.
 */
const brokersOn = (sizes: readonly number[], racks = 0): BrokerInfo[] =>
  sizes.flatMap((size, at) =>
    Array.from({ length: size }, (_, place) => ({
      ...broker(at + 1 + 1_000 * place, "disk", racks === 0 ? "" : `rack-${at % racks}`),
      ...(place > 0 && { machine: `broker-${at + 1}` }),
    })),
  );
const machinesOf = (nodeIds: readonly number[]): number => new Set(nodeIds.map((nodeId) => nodeId % 1_000)).size;

const clusters = fc.record({
  sizes: fc.array(fc.integer({ min: 1, max: 6 }), { minLength: 1, maxLength: 6 }),
  racks: fc.nat(3),
  wanted: fc.integer({ min: 1, max: 5 }),
  partitions: fc.integer({ min: 1, max: 24 }),
  rotation: fc.nat(99),
});
const RUNS = { numRuns: 150 };

function viewOf(
  brokers: readonly BrokerInfo[],
  rows: readonly (readonly number[])[] = [],
  down: readonly number[] = [],
) {
  const assignments = rows.map((row, partition) => ({
    partition,
    replicaSetId: id(partition + 1),
    replicas: row.map((nodeId, at) => ({ nodeId: node(nodeId), replicaId: rid(10 * partition + at) })),
  }));
  const topic: TopicInfo = {
    ...spec("orders", rows.length, rows[0]?.length),
    topicId: "t",
    createdMs: 0,
    version: 1,
    assignments,
  };
  const view = {
    brokers: () => brokers,
    broker: (nodeId: NodeId) => brokers.find((one) => one.nodeId === nodeId),
    topics: () => [topic],
    topic: () => undefined,
    isAlive: (nodeId: NodeId) => !down.includes(nodeId),
    diskHealthOf: () => "healthy" as const,
  };
  return { view, topic };
}

function placed(
  brokers: readonly BrokerInfo[],
  shape: { partitions: number; replicas: number; rotation: number },
  down: readonly number[] = [],
): NodeId[][] {
  const { view } = viewOf(brokers, [], down);
  return place({ ...shape, candidates: candidatesFor(shape.replicas, view) });
}

function rebalanced(input: BalanceInput): PlannedMove[] {
  return finish(planBalance(input, { kind: "rebalance" }));
}

const leaving = (brokers: readonly BrokerInfo[], nodeId: number, successor?: NodeId): BrokerInfo[] =>
  brokers.map((one) =>
    one.nodeId === nodeId ? { ...one, state: "leaving", ...(successor !== undefined && { successor }) } : one,
  );

test("a new partition uses as many machines and racks as possible", async () => {
  await fc.assert(
    fc.property(clusters, ({ sizes, racks, wanted, ...shape }) => {
      const brokers = brokersOn(sizes, racks);
      const replicas = Math.min(wanted, brokers.length);
      for (const row of placed(brokers, { ...shape, replicas })) {
        assert.equal(new Set(row).size, replicas);
        assert.equal(machinesOf(row), Math.min(replicas, sizes.length));
        const used = new Set(row.map((nodeId) => brokers.find((one) => one.nodeId === nodeId)?.rack));
        if (racks > 0) assert.equal(used.size, Math.min(replicas, racks, sizes.length));
      }
    }),
    RUNS,
  );
});

test("a new partition uses as many machines as possible, whichever brokers are down", async () => {
  await fc.assert(
    fc.property(
      clusters,
      fc.array(fc.boolean(), { minLength: 36, maxLength: 36 }),
      ({ sizes, racks, wanted, ...shape }, isDown) => {
        const brokers = brokersOn(sizes, racks);
        const replicas = Math.min(wanted, sizes.length);
        const down = brokers.filter((_, at) => isDown[at]).map(({ nodeId }) => nodeId);
        for (const row of placed(brokers, { ...shape, replicas }, down)) assert.equal(machinesOf(row), replicas);
      },
    ),
    RUNS,
  );
});

test("equal machines give each of their brokers the same number of replicas and leaders", () => {
  const brokers = brokersOn([8, 8, 8]);
  const rows = placed(brokers, { partitions: 48, replicas: 3, rotation: 5 });
  for (const { nodeId } of brokers) {
    assert.deepEqual(
      [rows.filter((row) => row.includes(nodeId)).length, rows.filter(([first]) => first === nodeId).length],
      [6, 2],
    );
  }
});

test("a topic gets one replica for each machine by default, up to three", () => {
  const defaults = [[4], [4, 4], [2, 2, 2, 2]].map((sizes) => defaultReplicas(viewOf(brokersOn(sizes)).view));
  assert.deepEqual(defaults, [1, 2, 3]);
});

test("a rebalance spreads any placement over the machines, and the next one moves nothing", async () => {
  await fc.assert(
    fc.property(clusters, ({ sizes, racks, wanted, ...shape }) => {
      const all = brokersOn(sizes, racks);
      const replicas = Math.min(wanted, all.length);
      const brokers = all.map((one) => ({ ...one, isAvailable: true, roomBytes: Number.POSITIVE_INFINITY }));
      const rows = Array.from({ length: shape.partitions }, (_, at) =>
        [...all, ...all].slice((at * shape.rotation) % all.length).slice(0, replicas),
      );
      const before = rows.map((row, partition) => ({
        topic: "t",
        partition,
        bytes: 1e8,
        replicas: row.map(({ nodeId }) => nodeId),
        isFixed: false,
      }));
      const moves = rebalanced({ brokers, partitions: before });
      const partitions = before.map((one) => ({
        ...one,
        replicas: moves.find(({ partition }) => partition === one.partition)?.target ?? one.replicas,
      }));
      for (const one of partitions) assert.equal(machinesOf(one.replicas), Math.min(replicas, sizes.length));
      assert.deepEqual(rebalanced({ brokers, partitions }), []);
    }),
    RUNS,
  );
});

test("further brokers on three machines of one rack receive an even share, each from its own machine", () => {
  const brokers = brokersOn([8, 8, 8], 1).map((one) => ({
    ...one,
    isAvailable: true,
    roomBytes: Number.POSITIVE_INFINITY,
  }));
  const partitions = Array.from({ length: 48 }, (_, partition) => ({
    topic: "t",
    partition,
    bytes: 1e8,
    replicas: [1, 2, 3].map(node),
    isFixed: false,
  }));
  const moves = rebalanced({ brokers, partitions });
  const rows = partitions.map(
    (one) => moves.find(({ partition }) => partition === one.partition)?.target ?? one.replicas,
  );
  for (const row of rows) assert.equal(machinesOf(row), 3);
  for (const { nodeId } of brokers) assert.equal(rows.filter((row) => row.includes(nodeId)).length, 6);
});

test("the removal or replacement of a broker keeps each partition on as many machines as possible", async () => {
  await fc.assert(
    fc.property(clusters, fc.nat(), fc.option(fc.nat()), ({ sizes, racks, wanted, ...shape }, first, second) => {
      const all = brokersOn(sizes, racks);
      const replicas = Math.min(wanted, sizes.length, all.length - 1);
      fc.pre(replicas > 0);
      const gone = all[first % all.length]?.nodeId ?? 0;
      const staying = all.map(({ nodeId }) => nodeId).filter((nodeId) => nodeId !== gone);
      const { view } = viewOf(
        leaving(all, gone, second === null ? undefined : staying[second % staying.length]),
        placed(all, { ...shape, replicas }),
      );
      const { moves, stranded } = finish(planEvacuation(view, () => true));
      assert.equal(stranded, 0);
      for (const { target } of moves) assert.equal(machinesOf(target), Math.min(replicas, machinesOf(staying)));
    }),
    RUNS,
  );
});

test("a removal waits for a broker that is down rather than put two replicas on one machine", () => {
  const { view } = viewOf(leaving(brokersOn([2, 2, 2]), 3), [[1, 2, 3]], [1003]);
  assert.deepEqual(finish(planEvacuation(view, () => true)), { moves: [], stranded: 1 });
});

test("another number of replicas uses as many machines as possible", async () => {
  await fc.assert(
    fc.property(clusters, fc.integer({ min: 1, max: 5 }), ({ sizes, racks, wanted, ...shape }, next) => {
      const all = brokersOn(sizes, racks);
      const rows = placed(all, { ...shape, replicas: Math.min(wanted, all.length) });
      const { view, topic } = viewOf(all, rows);
      const chooser = finish(BrokerChooser.of(view, () => true));
      const count = Math.min(next, all.length);
      for (const row of rows)
        assert.equal(machinesOf(chooser.choose(topic, row, count) ?? []), Math.min(count, sizes.length));
    }),
    RUNS,
  );
});

test("the voters of the metadata are on different machines, and one machine gets no further voters", () => {
  const votersOf = (brokers: readonly BrokerInfo[], chosen: readonly number[]): readonly number[] => {
    const isChosen = (nodeId: number): boolean => chosen.includes(nodeId);
    const candidates = brokers.map((one) => ({
      ...one,
      isAlive: true,
      isChosen: isChosen(one.nodeId),
      isVoting: isChosen(one.nodeId),
    }));
    return planVoters(candidates, chosen.length) ?? chosen;
  };
  assert.deepEqual(votersOf(brokersOn([4]), [1]), [1]);
  assert.deepEqual(votersOf(brokersOn([4, 4]), [1]), [1]);
  assert.deepEqual(votersOf(brokersOn([4, 4, 4]), [1, 1001, 2001]), [1, 2, 3]);
  assert.deepEqual(votersOf(leaving(brokersOn([2, 2, 2]), 3, node(1001)), [1, 2, 3]), [1, 2, 1003]);
});

const drained = (brokers: readonly BrokerInfo[], ...nodeIds: number[]): BrokerInfo[] =>
  brokers.map((one) => (nodeIds.includes(one.nodeId) ? { ...one, state: "drained" } : one));

test("a new partition gets a broker that is not drained, if one is connected", () => {
  const brokers = drained(brokersOn([1, 1, 1]), 1, 2);
  for (const replicas of [1, 2, 3])
    for (const row of placed(brokers, { partitions: 6, replicas, rotation: 0 })) assert.ok(row.includes(node(3)));
  assert.deepEqual(placed(brokers, { partitions: 2, replicas: 1, rotation: 0 }, [3]).flat().sort(), [1, 2]);
});

test("neither a removal nor fewer replicas leave the only replica on a drained broker", () => {
  const brokers = drained(brokersOn([1, 1, 1]), 2);
  assert.deepEqual(finish(planEvacuation(viewOf(leaving(brokers, 1), [[1]]).view, () => true)).moves[0]?.target, [3]);
  const { view, topic } = viewOf(brokers, [[1, 2]]);
  assert.deepEqual(finish(BrokerChooser.of(view, () => true)).choose(topic, [1, 2].map(node), 1), [1]);
});

test("a drained machine gets its replicas of new partitions on all its brokers", () => {
  const brokers = drained(brokersOn([4, 4, 4]), 3, 1003, 2003, 3003);
  const replicas = placed(brokers, { partitions: 24, replicas: 3, rotation: 0 }).flat();
  for (const { nodeId } of brokers) assert.equal(replicas.filter((one) => one === nodeId).length, 6);
});

test("a new partition gets a broker that is not drained, also if several machines are drained", () => {
  const brokers = drained(brokersOn([2, 2, 2]), 1, 1001, 2, 1002);
  for (const replicas of [1, 2, 3]) {
    for (const row of placed(brokers, { partitions: 12, replicas, rotation: 0 }))
      assert.ok(row.some((nodeId) => nodeId % 1_000 === 3));
  }
});

test("new partitions avoid a sick broker, unless its machine or rack is needed", () => {
  const candidates = (brokers: readonly BrokerInfo[]): number[] => {
    const view = { ...viewOf(brokers, [], []).view, diskHealthOf: (at: NodeId) => (at === 3 ? "hung" : "healthy") };
    return candidatesFor(3, view).map(({ nodeId }) => nodeId);
  };
  assert.deepEqual(candidates(brokersOn([1, 1, 1, 1])), [1, 2, 4]);
  assert.deepEqual(candidates(brokersOn([1, 1, 1])), [1, 2, 3]);
  assert.deepEqual(candidates(brokersOn([1, 1, 1, 1], 3)), [1, 2, 3, 4]);
});
