import assert from "node:assert/strict";
import { test } from "node:test";
import { type NodeId, nodeId } from "../../../../src/base/ids.ts";
import type {
  BalanceBroker,
  BalanceGoal,
  BalanceInput,
  BalancePartition,
  PlannedMove,
} from "../../../../src/core/cluster/balance/balance-types.ts";
import { planBalance } from "../../../../src/core/cluster/balance/plan-balance.ts";
import * as fc from "../../../support/fast-check.ts";

const MB = 1_000_000;
const REBALANCE = { kind: "rebalance" } as const;

function plan(input: BalanceInput, goal: BalanceGoal = REBALANCE): { moves: PlannedMove[]; steps: number } {
  const running = planBalance(input, goal);
  for (let steps = 0; ; steps++) {
    const step = running.next();
    if (step.done === true) return { moves: step.value, steps };
  }
}

const brokersOf = (count: number, change: (id: number) => Partial<BalanceBroker> = () => ({})): BalanceBroker[] =>
  Array.from({ length: count }, (_, at) => ({
    nodeId: nodeId(at + 1),
    rack: "",
    isAvailable: true,
    roomBytes: Number.POSITIVE_INFINITY,
    ...change(at + 1),
  }));

/** Three replicas each, in turns on the first `on` brokers. */
const partitionsOf = (
  count: number,
  on: number,
  bytesOf: (partition: number) => number = () => 100 * MB,
): BalancePartition[] =>
  Array.from({ length: count }, (_, at) => ({
    topic: `t${Math.floor(at / 250)}`,
    partition: at % 250,
    bytes: bytesOf(at),
    replicas: [0, 1, 2].map((place) => nodeId(1 + ((at + place) % on))),
    isFixed: false,
  }));

const keyOf = ({ topic, partition }: { topic: string; partition: number }): string => `${topic}/${partition}`;

function applied({ brokers, partitions }: BalanceInput, moves: readonly PlannedMove[]): BalanceInput {
  const targets = new Map(moves.map((move) => [keyOf(move), move.target]));
  return {
    brokers,
    partitions: partitions.map((partition) => ({
      ...partition,
      replicas: targets.get(keyOf(partition)) ?? partition.replicas,
    })),
  };
}

function loadsOf({ brokers, partitions }: BalanceInput): Record<"replicas" | "bytes" | "leaders", number[]> {
  const loads = { replicas: brokers.map(() => 0), bytes: brokers.map(() => 0), leaders: brokers.map(() => 0) };
  const add = (list: number[], id: number, amount: number): void =>
    void list.splice(id - 1, 1, (list[id - 1] ?? 0) + amount);
  for (const { replicas, bytes } of partitions) {
    add(loads.leaders, replicas[0] ?? 0, 1);
    for (const id of replicas) {
      add(loads.replicas, id, 1);
      add(loads.bytes, id, bytes);
    }
  }
  return loads;
}

function assertBalanced(input: BalanceInput): void {
  for (const [name, values] of Object.entries(loadsOf(input))) {
    const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
    assert.ok(Math.max(...values) <= 1.1 * mean && Math.min(...values) >= 0.9 * mean, `${name}: ${values.join(" ")}`);
  }
}

const added = ({ target, present }: PlannedMove): NodeId[] => target.filter((id) => !present.includes(id));

const anyCluster = fc
  .record({
    brokers: fc.array(
      fc.record({
        rack: fc.constantFrom("", "a", "b", "c"),
        isAvailable: fc.integer({ min: 0, max: 9 }).map((chance) => chance > 0),
        roomBytes: fc.constantFrom(0, 500 * MB, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY),
      }),
      { minLength: 1, maxLength: 24, size: "max" },
    ),
    partitions: fc.array(
      fc.record({
        bytes: fc.oneof(fc.constant(0), fc.nat(50 * MB), fc.nat(2_000 * MB)),
        places: fc.array(fc.nat(30), { minLength: 1, maxLength: 5 }),
        isFixed: fc.integer({ min: 0, max: 9 }).map((chance) => chance === 0),
      }),
      { maxLength: 80, size: "max" },
    ),
  })
  .map(
    ({ brokers, partitions }): BalanceInput => ({
      brokers: brokers.map((broker, at) => ({ ...broker, nodeId: nodeId(at + 1) })),
      partitions: partitions.map(({ places, ...rest }, partition) => ({
        ...rest,
        topic: "t",
        partition,
        replicas: [...new Set(places.map((place) => nodeId(1 + (place % brokers.length))))],
      })),
    }),
  );

const anyGoal = fc.oneof(
  fc.constant(REBALANCE),
  fc.constant({ kind: "share", receivers: [nodeId(2), nodeId(5)] } as const),
  fc.nat(3_000 * MB).map((bytes) => ({ kind: "relieve", excessBytes: new Map([[nodeId(1), bytes]]) }) as const),
);

test("no plan touches fixed partitions or unavailable brokers, exceeds a broker's room, or puts more replicas into one rack", async () => {
  const claim = (input: BalanceInput, goal: BalanceGoal): void => {
    const broker = (id: NodeId): BalanceBroker => input.brokers[id - 1] as BalanceBroker;
    const pairsInRacks = (ids: readonly NodeId[]): number =>
      ids.flatMap((a) => ids.filter((b) => a < b && broker(a).rack !== "" && broker(a).rack === broker(b).rack)).length;
    const room = new Map(input.brokers.map(({ nodeId: id, roomBytes }) => [id, roomBytes]));
    for (const move of plan(input, goal).moves) {
      const { replicas, isFixed, bytes } = input.partitions[move.partition] as BalancePartition;
      assert.deepEqual(
        [isFixed, move.present, new Set(move.target).size, move.bytes],
        [false, replicas, replicas.length, added(move).length * bytes],
      );
      assert.notDeepEqual(move.target, replicas);
      assert.ok([...replicas, ...move.target].every((id) => broker(id).isAvailable));
      assert.ok(pairsInRacks(move.target) <= pairsInRacks(replicas));
      for (const id of added(move)) room.set(id, (room.get(id) ?? 0) - bytes);
      if (goal.kind === "share") assert.ok(added(move).every((id) => goal.receivers.includes(id)));
    }
    assert.ok(room.values().every((bytes) => bytes >= 0));
  };
  await fc.assert(fc.property(anyCluster, anyGoal, claim), { numRuns: 300 });
});

test("the result of a plan needs no further move", async () => {
  const claim = ({ brokers, partitions }: BalanceInput): void => {
    // A disk that has room again after a plan rightly allows more moves.
    const input = {
      partitions,
      brokers: brokers.map((broker) => ({ ...broker, roomBytes: broker.roomBytes && Number.POSITIVE_INFINITY })),
    };
    assert.deepEqual(plan(applied(input, plan(input).moves)).moves, []);
  };
  await fc.assert(fc.property(anyCluster, claim), { numRuns: 300 });
});

test("new brokers get bytes, replicas and leaders within 10 %, and hardly more is copied than they must receive", async () => {
  const sizes = fc.array(fc.double({ min: 0, max: 6, noNaN: true }), { minLength: 1_000, maxLength: 1_000 });
  const claim = (exponents: number[], on: number, more: number, isShare: boolean): void => {
    const old = {
      brokers: brokersOf(on),
      partitions: partitionsOf(1_000, on, (at) => Math.round(MB * 2 ** (exponents[at] ?? 0))),
    };
    // A share gives replicas only to the new brokers, so it cannot fill an old one that has too little.
    const { partitions } = isShare ? applied(old, plan(old).moves) : old;
    const input = { brokers: brokersOf(on + more), partitions };
    const { moves } = plan(
      input,
      isShare ? { kind: "share", receivers: input.brokers.slice(on).map(({ nodeId: id }) => id) } : REBALANCE,
    );
    assertBalanced(applied(input, moves));
    assert.ok(
      moves.flatMap(added).length <= (1.15 * 3_000 * more) / (on + more),
      `${moves.flatMap(added).length} replicas move`,
    );
  };
  await fc.assert(
    fc.property(sizes, fc.integer({ min: 3, max: 5 }), fc.integer({ min: 1, max: 3 }), fc.boolean(), claim),
    {
      numRuns: 30,
    },
  );
});

test("a few very large partitions are spread, and every topic contributes to the moves", () => {
  const input = { brokers: brokersOf(6), partitions: partitionsOf(1_000, 3, (at) => (at < 12 ? 50_000 * MB : MB)) };
  const after = applied(input, plan(input).moves);
  assertBalanced(after);
  for (const topic of ["t1", "t2", "t3"]) {
    const { replicas } = loadsOf({
      ...after,
      partitions: after.partitions.filter((partition) => partition.topic === topic),
    });
    assert.ok(Math.min(...replicas) > 80, `${topic}: ${replicas.join(" ")}`);
  }
});

test("a cluster within 10 % is left alone, and so are differences of a few kilobytes", () => {
  assert.deepEqual(
    plan({ brokers: brokersOf(6), partitions: partitionsOf(600, 6, (at) => (at % 6 === 0 ? 140 : 100) * MB) }).moves,
    [],
  );
  assert.deepEqual(
    plan({ brokers: brokersOf(6), partitions: partitionsOf(600, 6, (at) => (at % 6 === 0 ? 5_000 : 0)) }).moves,
    [],
  );
});

test("uneven leaders are mended without copying", () => {
  const input = {
    brokers: brokersOf(3),
    partitions: partitionsOf(30, 3).map((partition) => ({ ...partition, replicas: [1, 2, 3].map(nodeId) })),
  };
  const { moves } = plan(input);
  assert.deepEqual(
    [moves.length, moves.flatMap(added), loadsOf(applied(input, moves)).leaders],
    [20, [], [10, 10, 10]],
  );
});

test("replicas that share a rack are spread, even if the broker of a small rack then has more than the others", () => {
  const input = { brokers: brokersOf(5, (id) => ({ rack: "aabbc"[id - 1] ?? "" })), partitions: partitionsOf(100, 4) };
  const after = applied(input, plan(input).moves);
  assert.ok(
    after.partitions.every(({ replicas }) => new Set(replicas.map((id) => input.brokers[id - 1]?.rack)).size === 3),
  );
  const { replicas } = loadsOf(after);
  assert.ok(
    replicas[4] === 100 && replicas.slice(0, 4).every((count) => Math.abs(count - 50) <= 5),
    replicas.join(" "),
  );
});

test("in a large cluster, replicas are spread even if the emptiest brokers cannot take them", () => {
  const brokers = brokersOf(20, (id) => ({ rack: id <= 2 ? "a" : "b", ...(id > 2 && id < 20 && { roomBytes: MB }) }));
  const partitions = [[1, 2], [20]].map((ids, partition) => ({
    topic: "t",
    partition,
    bytes: 100 * MB,
    replicas: ids.map(nodeId),
    isFixed: false,
  }));
  assert.deepEqual(
    plan({ brokers, partitions })
      .moves.filter(({ partition }) => partition === 0)
      .flatMap(added),
    [20],
  );
});

test("partitions that move already count at their targets", () => {
  const moving = partitionsOf(50, 3).map((partition) => ({
    ...partition,
    topic: "moving",
    replicas: partition.replicas.map((id) => nodeId(id + 3)),
    isFixed: true,
  }));
  assert.deepEqual(plan({ brokers: brokersOf(6), partitions: [...partitionsOf(50, 3), ...moving] }).moves, []);
});

test("a relief takes a little more than the excess from the full disk, in few moves, and gives it to the broker with room", () => {
  const brokers = brokersOf(5, (id) => ({ roomBytes: id === 5 ? 10_000 * MB : 0 }));
  const input = { brokers, partitions: partitionsOf(100, 3, (at) => (at + 1) * 10 * MB) };
  const { moves } = plan(input, { kind: "relieve", excessBytes: new Map([[nodeId(2), 2_505 * MB]]) });
  const change = loadsOf(applied(input, moves)).bytes.map(
    (bytes, at) => (bytes - (loadsOf(input).bytes[at] ?? 0)) / MB,
  );
  assert.deepEqual(change, [0, -2_510, 0, 0, 2_510]);
  assert.ok(moves.length <= 5);
});

test("a large cluster is balanced in a number of short steps that is proportional to its partitions", () => {
  const input = {
    brokers: brokersOf(60, (id) => ({ rack: `r${id % 3}` })),
    partitions: partitionsOf(10_000, 45, (at) => MB * (1 + ((at * 7_919) % 200))),
  };
  const { moves, steps } = plan(input);
  assertBalanced(applied(input, moves));
  assert.ok(steps > 10_000 && steps < 25 * 10_000, `${steps} steps`);
});
