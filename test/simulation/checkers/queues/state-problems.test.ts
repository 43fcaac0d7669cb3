import assert from "node:assert/strict";
import { test } from "node:test";
import { GroupState } from "../../../../src/core/broker/queues/state/group-state.ts";
import { QueueState } from "../../../../src/core/broker/queues/state/queue-state.ts";
import { UNTRIED } from "../../../../src/core/broker/queues/state/tried-jobs.ts";
import { SameQueueState } from "./same-queue-state.ts";
import { retentionProblem, stateProblem } from "./state-problems.ts";
import { grant, settle, TestGroup } from "./test-group.ts";

test("a state that forgets a job, or finishes one twice, differs from the ledger", () => {
  const { ledger } = new TestGroup().apply(grant(1, 0), settle(1, "done"));
  const state = new GroupState(false, 0);
  state.finish(0, 1, "done");
  assert.equal(stateProblem(ledger, state, 2), undefined);

  assert.match(stateProblem(ledger, new GroupState(false, 2), 2)?.expected ?? "", /job 1 is waiting/);
  state.totals.done += 1;
  assert.match(stateProblem(ledger, state, 2)?.invariant ?? "", /exactly once/);
});

test("a state that counts a lost lease as a failure differs from the ledger", () => {
  const { ledger } = new TestGroup().apply(grant(1, 0), settle(1, "lost"));
  const state = new GroupState(false, 0);
  state.tried.set(0, { ...UNTRIED, attempts: 1, failures: 1 });

  assert.match(stateProblem(ledger, state, 2)?.invariant ?? "", /each on their own/);
});

test("an unfinished job before the start of the log needs a copy", () => {
  const { ledger } = new TestGroup();

  assert.equal(
    retentionProblem(ledger, 1, (offset) => offset === 0),
    undefined,
  );
  assert.match(retentionProblem(ledger, 2, (offset) => offset === 0)?.expected ?? "", /job 1/);
});

test("a replica differs if it has another state after the same entry, or after a snapshot", () => {
  const stateWith = (timeMs: number): QueueState => {
    const state = new QueueState();
    state.occurrences.set(1, timeMs);
    return state;
  };
  const same = new SameQueueState();
  same.applied(3, stateWith(100));
  same.applied(7, stateWith(200));

  assert.deepEqual(
    [same.applied(3, stateWith(100)), same.problemAt(6, stateWith(100)), same.problemAt(2, undefined)],
    [undefined, undefined, undefined],
  );
  assert.ok(same.applied(7, stateWith(100)));
  assert.ok(same.problemAt(5, undefined));
});
