import assert from "node:assert/strict";
import { test } from "node:test";
import { majority, quorumProblem } from "../../../src/base/topics/quorum-settings.ts";
import { planConfiguration, planReplica, type ReplicaSituation } from "../../../src/core/cluster/reconcile-plan.ts";
import type { Configuration, Member } from "../../../src/core/replica/replica-ports.ts";
import * as fc from "../../support/fast-check.ts";
import { node, rid } from "./examples.ts";

const situation = (changes: Partial<ReplicaSituation>): ReplicaSituation => ({
  assigned: undefined,
  stored: undefined,
  running: false,
  deleted: false,
  fresh: true,
  ...changes,
});

test("an assigned replica is started, and a blank one only with fresh metadata", () => {
  assert.equal(planReplica(situation({ assigned: rid(5) })), "start");
  assert.equal(planReplica(situation({ assigned: rid(5), fresh: false })), "wait");
  assert.equal(planReplica(situation({ assigned: rid(5), stored: rid(5), fresh: false })), "start");
  assert.equal(planReplica(situation({ assigned: rid(5), stored: rid(5), running: true })), "none");
});

test("data is removed only if the set was deleted, not if it is missing from the metadata", () => {
  assert.equal(planReplica(situation({ stored: rid(5) })), "none");
  assert.equal(planReplica(situation({ stored: rid(5), running: true })), "none");
  assert.equal(planReplica(situation({ stored: rid(5), deleted: true })), "remove");
  assert.equal(planReplica(situation({ stored: rid(5), deleted: true, running: true })), "remove");
  assert.equal(planReplica(situation({ deleted: true })), "none");
});

test("a replica on disk is never replaced by an older one from old metadata", () => {
  assert.equal(planReplica(situation({ stored: rid(9), running: true, assigned: rid(5) })), "none");
  assert.equal(planReplica(situation({ stored: rid(5), running: true, assigned: rid(9) })), "start");
});

const members = (...pairs: [number, number][]): Member[] =>
  pairs.map(([replicaId, nodeId]) => ({ replicaId: rid(replicaId), nodeId: node(nodeId) }));
const configuration = (
  voters: Member[],
  learners: Member[] = [],
  w = majority(voters.length),
  r = majority(voters.length),
): Configuration => ({
  voters,
  learners,
  w,
  r,
});
const before = configuration(members([1, 1], [2, 2], [3, 3]));
const after = configuration(members([1, 1], [9, 2], [3, 3]));
const nobody = (): boolean => false;
const everybody = (): boolean => true;

test("a new replica is a learner until it has caught up, and the former one votes until then", () => {
  const first = planConfiguration(before, after, nobody);
  assert.deepEqual(first, { kind: "reconfigure", target: configuration(before.voters as Member[], members([9, 2])) });
  const learning = configuration(before.voters as Member[], members([9, 2]));
  assert.deepEqual(planConfiguration(learning, after, nobody), { kind: "wait" });
  assert.deepEqual(planConfiguration(learning, after, everybody), { kind: "reconfigure", target: after });
  assert.deepEqual(planConfiguration(after, after, nobody), { kind: "done" });
});

test("quorums that would need the replica of a lost disk wait for the new replica", () => {
  const learning = configuration(before.voters as Member[], members([9, 2]));
  for (const target of [{ ...after, w: 3 }, { ...after, w: 1, r: 3 }, configuration(members([1, 1], [9, 2]))]) {
    assert.deepEqual(planConfiguration(before, target, nobody), { kind: "reconfigure", target: learning });
    assert.deepEqual(planConfiguration(learning, target, everybody), { kind: "reconfigure", target });
  }
});

test("other quorums change before a new replica has caught up, but not during another change", () => {
  const plan = planConfiguration({ ...before, w: 1, r: 3 }, after, nobody);
  assert.deepEqual(plan, { kind: "reconfigure", target: configuration(before.voters as Member[], members([9, 2])) });
  assert.deepEqual(planConfiguration({ ...before, incoming: after }, { ...after, w: 3 }, everybody), { kind: "wait" });
});

test("a learner whose disk is replaced gives its place to the next new replica", () => {
  const learning = configuration(before.voters as Member[], members([9, 2]));
  const again = configuration(members([1, 1], [12, 2], [3, 3]));
  const plan = planConfiguration(learning, again, nobody);
  assert.deepEqual(plan, { kind: "reconfigure", target: configuration(before.voters as Member[], members([12, 2])) });
});

test("learners of the metadata change without a change of its voters", () => {
  const assigned = configuration(before.voters as Member[], members([7, 7]));
  assert.deepEqual(planConfiguration(before, assigned, nobody), { kind: "reconfigure", target: assigned });
  assert.deepEqual(
    planConfiguration(assigned, assigned, nobody),
    { kind: "done" },
    "a permanent learner need not catch up",
  );
});

test("every target configuration is reached in valid steps, and no voter is replaced before its successor has caught up", async () => {
  const rows = fc.uniqueArray(fc.integer({ min: 1, max: 7 }), { minLength: 1, maxLength: 7 });
  await fc.assert(
    fc.property(rows, rows, fc.array(fc.boolean(), { minLength: 40, maxLength: 40 }), (from, to, luck) => {
      let current = configuration(members(...from.map((n): [number, number] => [n, n])));
      const assigned = configuration(members(...to.map((n): [number, number] => [n + (n % 2) * 10, n])));
      const caughtUp = new Set<number>();
      for (let step = 0; step < 40; step++) {
        for (const learner of current.learners) if (luck[step] || step > 20) caughtUp.add(learner.replicaId);
        const plan = planConfiguration(current, assigned, (replica) => caughtUp.has(replica));
        if (plan.kind === "done") {
          assert.deepEqual(
            new Set(current.voters.map((voter) => voter.replicaId)),
            new Set(assigned.voters.map((voter) => voter.replicaId)),
          );
          return;
        }
        if (plan.kind === "wait") continue;
        const { voters, w, r } = plan.target;
        assert.equal(quorumProblem({ n: voters.length, w, r }), undefined);
        const old = new Set(current.voters.map((voter) => voter.replicaId));
        for (const { replicaId } of voters)
          assert.ok(old.has(replicaId) || caughtUp.has(replicaId), "a new voter has caught up");
        current = { ...plan.target };
      }
      assert.fail("not reached");
    }),
    { numRuns: 500 },
  );
});
