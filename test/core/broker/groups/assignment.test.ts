import assert from "node:assert/strict";
import { test } from "node:test";
import { matcher } from "../../../../src/base/algorithms/matcher.ts";
import { type ReplicaSetId, replicaSetId } from "../../../../src/base/ids.ts";
import type { Sliced } from "../../../../src/base/scheduler/sliced.ts";
import { type AssignmentInput, assign, type TargetAssignment } from "../../../../src/core/broker/groups/assignment.ts";
import { assignmentInput } from "../../../../src/core/broker/groups/assignment-input.ts";
import type { AssignmentStrategy } from "../../../../src/core/cluster/group-info.ts";
import * as fc from "../../../support/fast-check.ts";

function finish<T>(sliced: Sliced<T>): T {
  for (;;) {
    const step = sliced.next();
    if (step.done === true) return step.value;
  }
}

/** Topics with these numbers of partitions. The ids start at 1. */
function topicsOf(...sizes: number[]): ReplicaSetId[][] {
  let next = 1;
  return sizes.map((size) => Array.from({ length: size }, () => replicaSetId(next++)));
}

interface Case {
  readonly topics: readonly (readonly ReplicaSetId[])[];
  /** The positions of each member's topics. */
  readonly subscriptions: ReadonlyMap<string, readonly number[]>;
}

function share(
  strategy: AssignmentStrategy,
  { topics, subscriptions }: Case,
  before: TargetAssignment = new Map(),
): TargetAssignment {
  const classes = new Map<string, { members: string[]; topics: readonly number[] }>();
  for (const [id, places] of [...subscriptions].sort()) {
    const found = classes.get(places.join());
    if (found === undefined) classes.set(places.join(), { members: [id], topics: places });
    else found.members.push(id);
  }
  const input: AssignmentInput = {
    classes: [...classes.values()],
    topics,
    order: (id) => id,
    owner: (id) => before.get(id),
  };
  return finish(assign(strategy, input));
}

const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `m${String(i).padStart(5, "0")}`);
const all = (count: number, topics: number): Map<string, number[]> =>
  new Map(names(count).map((id) => [id, Array.from({ length: topics }, (_, i) => i)]));
const moves = (before: TargetAssignment, after: TargetAssignment): number =>
  [...before].filter(([id, owner]) => after.get(id) !== owner).length;
function loadsOf(target: TargetAssignment, subscriptions: ReadonlyMap<string, unknown>): Map<string, number> {
  const loads = new Map([...subscriptions.keys()].map((id) => [id, 0]));
  for (const owner of target.values()) loads.set(owner, (loads.get(owner) ?? 0) + 1);
  return loads;
}
const spread = (loads: Iterable<number>): number => Math.max(...loads) - Math.min(...loads);

const strategies = ["range", "uniform", "sticky"] as const;
const cases = fc
  .tuple(
    fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 4 }),
    fc.array(fc.array(fc.nat(3), { maxLength: 4 }), { minLength: 1, maxLength: 9 }),
  )
  .map(([sizes, lists]): Case => {
    const subscriptions = new Map(
      lists.map((list, i) => [`m${i}`, [...new Set(list)].filter((place) => place < sizes.length).sort()]),
    );
    return { topics: topicsOf(...sizes), subscriptions };
  });

for (const strategy of strategies) {
  test(`${strategy}: each partition with subscribers has one of them as its owner, and a reached target stays`, async () => {
    await fc.assert(
      fc.property(cases, cases, (now, former) => {
        const before = share(strategy, former);
        const target = share(strategy, now, before);
        now.topics.forEach((partitions, topic) => {
          const takers = [...now.subscriptions].filter(([, places]) => places.includes(topic)).map(([id]) => id);
          for (const id of partitions) {
            const owner = target.get(id);
            if (takers.length === 0) assert.equal(owner, undefined);
            else
              assert.ok(
                owner !== undefined && takers.includes(owner),
                `partition ${id} of topic ${topic} is ${owner}'s, not of ${takers.join()}`,
              );
          }
        });
        assert.equal(moves(target, share(strategy, now, target)), 0, "nothing moves without a reason");
      }),
      { numRuns: 300 },
    );
  });
}

test("uniform: members with equal subscriptions differ by at most one partition, from any former assignment", async () => {
  await fc.assert(
    fc.property(cases, cases, (now, former) => {
      const loads = loadsOf(share("uniform", now, share("range", former)), now.subscriptions);
      for (const [id, places] of now.subscriptions) {
        const equals = [...now.subscriptions]
          .filter(([, other]) => other.join() === places.join())
          .map(([other]) => loads.get(other) ?? 0);
        assert.ok(spread(equals) <= 1, `${id} and its equals have ${equals.join()}`);
      }
    }),
    { numRuns: 500 },
  );
});

test("uniform: with equal subscriptions, no even assignment moves fewer partitions", async () => {
  const owners = fc.tuple(fc.integer({ min: 1, max: 8 }), fc.array(fc.nat(9), { minLength: 1, maxLength: 40 }));
  await fc.assert(
    fc.property(owners, ([members, had]) => {
      const now: Case = { topics: topicsOf(had.length), subscriptions: all(members, 1) };
      const before: TargetAssignment = new Map(
        had.map((owner, i) => [replicaSetId(i + 1), names(10)[owner] as string]),
      );
      const target = share("uniform", now, before);
      const kept = loadsOf(new Map([...before].filter(([, owner]) => now.subscriptions.has(owner))), now.subscriptions);
      const floor = Math.floor(had.length / members);
      const sorted = [...kept.values()].sort((a, b) => b - a);
      const keepable = sorted.reduce(
        (sum, load, i) => sum + Math.min(load, floor + (i < had.length % members ? 1 : 0)),
        0,
      );
      assert.equal(had.length - moves(before, target), keepable);
    }),
    { numRuns: 500 },
  );
});

test("uniform: a new member gets its share and no more, and the others keep their partitions when one leaves", () => {
  const before = share("uniform", { topics: topicsOf(1_000), subscriptions: all(100, 1) });
  const joined = share("uniform", { topics: topicsOf(1_000), subscriptions: all(101, 1) }, before);
  assert.equal(moves(before, joined), 9, "the share is 9.9 partitions");
  const subscriptions = all(101, 1);
  subscriptions.delete("m00050");
  const left = share("uniform", { topics: topicsOf(1_000), subscriptions }, joined);
  assert.equal(moves(joined, left), [...joined.values()].filter((owner) => owner === "m00050").length);
});

test("sticky: nothing moves until a member has more than one and a half times its share", () => {
  const two = share("sticky", { topics: topicsOf(10), subscriptions: all(2, 1) });
  const three = share("sticky", { topics: topicsOf(10), subscriptions: all(3, 1) }, two);
  assert.equal(moves(two, three), 0);
  const four = share("sticky", { topics: topicsOf(10), subscriptions: all(4, 1) }, three);
  assert.deepEqual([...loadsOf(four, all(4, 1)).values()].sort(), [2, 2, 3, 3]);
});

test("range: each member has consecutive partitions, and the same ones of two equal topics", () => {
  const topics = topicsOf(7, 7);
  const target = share("range", { topics, subscriptions: all(3, 2) });
  // biome-ignore format: short
  for (const partitions of topics) assert.deepEqual(partitions.map((id) => Number(target.get(id)?.slice(1))), [0, 0, 0, 1, 1, 2, 2]);
});

for (const [members, partitions] of [
  [1_000, 1_000],
  [10_000, 10_000],
] as const) {
  test(`a target for ${members} members and ${partitions} partitions takes few steps`, () => {
    for (const strategy of strategies) {
      const now: Case = { topics: topicsOf(partitions), subscriptions: all(members, 1) };
      const before = share(strategy, { ...now, subscriptions: all(members / 2, 1) });
      let lookups = 0;
      const input: AssignmentInput = {
        classes: [{ members: names(members), topics: [0] }],
        topics: now.topics,
        order: (id) => {
          lookups += 1;
          return id;
        },
        owner: (id) => {
          lookups += 1;
          return before.get(id);
        },
      };
      const target = finish(assign(strategy, input));
      assert.equal(target.size, partitions);
      assert.ok(lookups <= 50 * (members + partitions), `${strategy} took ${lookups} lookups of members and owners`);
      if (strategy === "uniform") assert.equal(moves(before, target), partitions / 2);
    }
  });
}

test("members are grouped by subscription, and patterns become topics", () => {
  const topic = (name: string, ids: number[]) => ({
    name,
    assignments: ids.map((id) => ({ replicaSetId: replicaSetId(id) })),
  });
  const topics = [topic("audit", [1]), topic("orders.eu", [2, 3]), topic("orders.us", [4])];
  const member = (memberId: string, rest: object) => ({
    memberId,
    instanceId: "",
    clientId: "",
    sessionTimeoutMs: 1,
    topics: [],
    pattern: "",
    ...rest,
  });
  const members = [
    member("b", { topics: ["orders.eu", "none"] }),
    member("c", { pattern: "orders.*" }),
    member("a", { topics: ["orders.eu", "none"] }),
  ];
  const input = finish(assignmentInput(members, topics as never, () => undefined));
  assert.deepEqual(input.classes, [
    { members: ["a", "b"], topics: [0] },
    { members: ["c"], topics: [0, 1] },
  ]);
  assert.deepEqual(input.topics, [[2, 3], [4]]);
});

test("a star matches any characters, and matching time is bounded", () => {
  const matching = ["*", "orders", "orders*", "*orders", "o*s", "*rd*", "or*e*s", "o*r*d*e*r*s*"];
  for (const pattern of matching) assert.ok(matcher(pattern)("orders"), pattern);
  for (const pattern of ["", "order", "*x*", "orders.*", "o*o*s", "*rs*rs", "rders*"])
    assert.ok(!matcher(pattern)("orders"), pattern);
  assert.ok(!matcher("aa*a")("aa"), "the first and the last piece must not overlap");
  assert.ok(!matcher(`${"*a".repeat(100)}b`)("a".repeat(249)));
});

test("the input has only the topics that members subscribe to", () => {
  const topics = Array.from({ length: 900 }, (_, at) => ({
    name: `t${100 + at}`,
    assignments: [{ replicaSetId: 100 + at }],
  }));
  const members = [
    { memberId: "a", instanceId: "", topics: ["missing", "t700", "unknown"], pattern: "" },
    { memberId: "b", instanceId: "", topics: ["t200", "t700"], pattern: "" },
  ];
  const input = finish(assignmentInput(members as never, topics as never, () => undefined));
  assert.deepEqual(input.topics, [[200], [700]]);
  assert.deepEqual(input.classes, [
    { members: ["a"], topics: [1] },
    { members: ["b"], topics: [0, 1] },
  ]);
});
