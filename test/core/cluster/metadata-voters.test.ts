import assert from "node:assert/strict";
import { test } from "node:test";
import { planVoters, type VoterCandidate } from "../../../src/core/cluster/metadata-voters.ts";
import * as fc from "../../support/fast-check.ts";
import { node } from "./examples.ts";

const other = (nodeId: number, changes: Partial<VoterCandidate> = {}): VoterCandidate => ({
  ...{ nodeId: node(nodeId), rack: "", isAlive: true, isChosen: false, isVoting: false },
  ...changes,
});
const voter = (nodeId: number, changes: Partial<VoterCandidate> = {}): VoterCandidate =>
  other(nodeId, { isChosen: true, isVoting: true, ...changes });
const LEAVING = { state: "leaving" } as const;
const DOWN = { isAlive: false };

test("a cluster of one founder gets three voters with its third running broker, and no more", () => {
  assert.equal(planVoters([voter(1), other(2)], 1), undefined);
  assert.equal(planVoters([voter(1), other(2), other(3, DOWN)], 1), undefined);
  assert.deepEqual(planVoters([voter(1), other(2), other(3)], 1), [1, 2, 3]);
  assert.equal(planVoters([voter(1), voter(2), voter(3), other(4), other(5)], 1), undefined);
});

test("a leaving voter is replaced by its successor, or else by a running broker in normal service", () => {
  const staying = [voter(2), voter(3), other(4, DOWN), other(5, { state: "drained" }), other(6), other(7)];
  assert.deepEqual(planVoters([voter(1, LEAVING), ...staying], 3), [2, 3, 6]);
  assert.deepEqual(planVoters([voter(1, { ...LEAVING, ...DOWN, successor: node(7) }), ...staying], 3), [2, 3, 7]);
});

test("a voter that is down stays, unless it has never voted", () => {
  assert.equal(planVoters([voter(1), voter(2), voter(3, DOWN), other(4)], 3), undefined);
  assert.deepEqual(planVoters([voter(1), voter(2), voter(3, { ...DOWN, isVoting: false }), other(4)], 3), [1, 2, 4]);
});

test("the voters become fewer with the brokers, but only if a majority of the remaining ones runs", () => {
  assert.deepEqual(planVoters([voter(1), voter(2), voter(3, { ...LEAVING, ...DOWN })], 3), [1, 2]);
  assert.equal(planVoters([voter(1), voter(2, LEAVING), voter(3, DOWN)], 3), undefined);
  assert.deepEqual(planVoters([voter(1, LEAVING), other(2)], 1), [2]);
});

test("a cluster of five founders returns to five voters", () => {
  assert.equal(planVoters([voter(1), voter(2), voter(3), other(4)], 5), undefined);
  assert.deepEqual(planVoters([voter(1), voter(2), voter(3), other(4), other(5), other(6)], 5), [1, 2, 3, 4, 5]);
});

test("the voters are in as many racks as possible", () => {
  const [a, b, c] = [{ rack: "a" }, { rack: "b" }, { rack: "c" }];
  assert.deepEqual(
    planVoters([voter(1, a), voter(2, b), voter(3, { ...c, ...LEAVING }), other(4, a), other(5, c)], 3),
    [1, 2, 5],
  );
  assert.deepEqual(planVoters([voter(1, a), voter(2, a), voter(3, b), other(4, c)], 3), [1, 3, 4]);
  assert.deepEqual(planVoters([voter(1, { ...a, ...DOWN }), voter(2, a), voter(3, b), other(4, c)], 3), [2, 3, 4]);
});

test("a choice has no leaving broker, and is not changed again while the brokers stay the same", async () => {
  const broker = fc.record({
    rack: fc.constantFrom("", "a", "b", "c"),
    isAlive: fc.boolean(),
    isChosen: fc.boolean(),
    isVoting: fc.boolean(),
    isLeaving: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(broker, { minLength: 1, maxLength: 8 }), fc.integer({ min: 1, max: 5 }), (rows, founders) => {
      const brokers = rows.map(({ isLeaving, ...row }, at) => other(at + 1, { ...row, ...(isLeaving && LEAVING) }));
      const voters = planVoters(brokers, founders);
      if (voters === undefined) return;
      assert.ok(voters.length > 0 && voters.every((nodeId) => brokers[nodeId - 1]?.state === undefined));
      const after = brokers.map((candidate) => ({ ...candidate, isChosen: voters.includes(candidate.nodeId) }));
      assert.equal(planVoters(after, founders), undefined);
    }),
    { numRuns: 2_000, seed: 1 },
  );
});
