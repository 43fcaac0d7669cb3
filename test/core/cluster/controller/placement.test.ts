import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { type Candidate, place } from "../../../../src/core/cluster/controller/placement.ts";
import * as fc from "../../../support/fast-check.ts";
import { node } from "../examples.ts";

const candidates = (racks: readonly string[]): Candidate[] =>
  racks.map((rack, at) => ({ nodeId: node(at + 1), rack, replicas: 0, preferredLeaders: 0 }));

const difference = (brokers: readonly Candidate[], chosen: readonly number[]): number => {
  const counts = brokers.map(({ nodeId }) => chosen.filter((other) => other === nodeId).length);
  return Math.max(...counts) - Math.min(...counts);
};

test("without racks, the numbers of replicas and preferred leaders differ by at most one between brokers", async () => {
  const shapes = fc.record({
    brokers: fc.integer({ min: 1, max: 9 }),
    n: fc.integer({ min: 1, max: 7 }),
    partitions: fc.integer({ min: 1, max: 40 }),
    rotation: fc.nat(1_000),
  });
  await fc.assert(
    fc.property(shapes, ({ brokers, n, partitions, rotation }) => {
      fc.pre(n <= brokers);
      const all = candidates(Array.from({ length: brokers }, () => ""));
      const rows = place({ partitions, replicas: n, candidates: all, rotation });
      assert.equal(rows.length, partitions);
      for (const row of rows) assert.equal(new Set(row).size, n, "the replicas are on different brokers");
      assert.ok(difference(all, rows.flat()) <= 1, "replicas");
      assert.ok(
        difference(
          all,
          rows.map((row) => row[0] ?? 0),
        ) <= 1,
        "leaders",
      );
      assert.deepEqual(
        place({ partitions, replicas: n, candidates: [...all].reverse(), rotation }),
        rows,
        "deterministic",
      );
    }),
    { numRuns: 300 },
  );
});

test("the replicas of a partition use as many racks as possible, and racks of equal size get equal load", async () => {
  const shapes = fc.record({
    racks: fc.integer({ min: 1, max: 4 }),
    perRack: fc.integer({ min: 1, max: 3 }),
    n: fc.integer({ min: 1, max: 6 }),
    partitions: fc.integer({ min: 1, max: 30 }),
    rotation: fc.nat(99),
  });
  await fc.assert(
    fc.property(shapes, ({ racks, perRack, n, partitions, rotation }) => {
      fc.pre(n <= racks * perRack);
      const all = candidates(Array.from({ length: racks * perRack }, (_, at) => `rack-${at % racks}`));
      const rows = place({ partitions, replicas: n, candidates: all, rotation });
      for (const row of rows) {
        const used = new Set(row.map((nodeId) => all[nodeId - 1]?.rack));
        assert.equal(used.size, Math.min(n, racks));
      }
      assert.ok(difference(all, rows.flat()) <= 1, "replicas");
      assert.ok(
        difference(
          all,
          rows.map((row) => row[0] ?? 0),
        ) <= 1,
        "leaders",
      );
    }),
    { numRuns: 300 },
  );
});

test("no rack has two replicas of a partition if there are enough racks, also if the racks differ in size", async () => {
  const layout = fc.array(fc.constantFrom("a", "b", "c", "d", ""), { minLength: 3, maxLength: 9 });
  await fc.assert(
    fc.property(layout, fc.integer({ min: 1, max: 20 }), (racks, partitions) => {
      const all = candidates(racks);
      const shared = (nodeId: number): string => all[nodeId - 1]?.rack || `own ${nodeId}`;
      const available = new Set(all.map(({ nodeId }) => shared(nodeId))).size;
      const rows = place({ partitions, replicas: 3, candidates: all, rotation: 0 });
      assert.ok(
        difference(
          all,
          rows.map((row) => row[0] ?? 0),
        ) <= 1,
        "leaders are spread evenly even if replicas cannot be",
      );
      for (const row of rows) {
        assert.equal(new Set(row).size, 3);
        assert.equal(new Set(row.map(shared)).size, Math.min(3, available));
      }
    }),
    { numRuns: 300 },
  );
});

test("moves after the greedy choice make the load even where racks allow it", () => {
  const all = candidates(["a", "b", "c", "c"]);
  assert.equal(difference(all, place({ partitions: 2, replicas: 2, candidates: all, rotation: 0 }).flat()), 0);
});

test("among equal brokers, the one with less load from other topics is chosen", () => {
  const busy = candidates(["", "", "", ""]).map((candidate) => ({
    ...candidate,
    replicas: candidate.nodeId * 10,
    preferredLeaders: 50 - candidate.nodeId,
  }));
  assert.deepEqual(place({ partitions: 1, replicas: 2, candidates: busy, rotation: 3 }), [[node(2), node(1)]]);
});

test("many topics with one partition are spread as evenly as one large topic", () => {
  let load = candidates(["", "", "", "", ""]);
  for (let topic = 0; topic < 23; topic++) {
    const [row = []] = place({ partitions: 1, replicas: 3, candidates: load, rotation: topic });
    load = load.map((candidate) => ({
      ...candidate,
      replicas: candidate.replicas + (row.includes(candidate.nodeId) ? 1 : 0),
      preferredLeaders: candidate.preferredLeaders + (row[0] === candidate.nodeId ? 1 : 0),
    }));
  }
  const spread = (counts: number[]): number => Math.max(...counts) - Math.min(...counts);
  assert.ok(spread(load.map((candidate) => candidate.replicas)) <= 1);
  assert.ok(spread(load.map((candidate) => candidate.preferredLeaders)) <= 1);
});

test("more replicas than brokers are refused", () => {
  assert.throws(
    () => place({ partitions: 1, replicas: 4, candidates: candidates(["", "", ""]), rotation: 0 }),
    (error) =>
      error instanceof QuireError &&
      error.reason === "NOT_ENOUGH_BROKERS" &&
      error.details["replicas"] === 4 &&
      error.details["brokers"] === 3,
  );
});

test("a broker that comes first leads, and the others take turns as its followers", () => {
  const all = candidates(["", "", "", "", ""]);
  const rowsWith = (first: number): number[][] =>
    [0, 1, 2, 3, 4, 5, 6, 7].flatMap((rotation) =>
      place({ partitions: 1, replicas: 3, candidates: all, rotation, first: node(first) }),
    );
  for (const { nodeId } of all) {
    const rows = rowsWith(nodeId);
    assert.ok(rows.every(([leader]) => leader === nodeId));
    const others = all.filter((other) => other.nodeId !== nodeId);
    assert.equal(difference(others, rows.flat()), 0);
  }
  assert.equal(new Set(rowsWith(9).map(([leader]) => leader)).size, 5, "a broker that is no candidate has no effect");
});
