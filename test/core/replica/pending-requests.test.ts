import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { logIndex, nodeId, term } from "../../../src/base/ids.ts";
import { PendingRequests } from "../../../src/core/replica/pending-requests.ts";
import { notLeader, proposalRefused } from "../../../src/core/replica/replica-errors.ts";

test("a confirmed read waits until its read point is applied, and is answered once", async () => {
  const pending = new PendingRequests();
  const answered: number[] = [];
  const read = { resolve: (index: number) => answered.push(index), reject: () => assert.fail("not refused") };
  const [early, late] = [pending.addRead(read), pending.addRead(read)];
  pending.readConfirmed(early, logIndex(5), logIndex(5));
  pending.readConfirmed(late, logIndex(7), logIndex(5));
  pending.readConfirmed(early, logIndex(9), logIndex(9));
  assert.deepEqual(answered, [5]);
  pending.applied(logIndex(6));
  assert.deepEqual(answered, [5]);
  pending.applied(logIndex(20));
  pending.failAll(new Error("the end"));
  assert.deepEqual(answered, [5, 7]);
});

test("a replica that stops answers every request, also confirmed reads that are not applied", () => {
  const pending = new PendingRequests();
  const answers: string[] = [];
  const why = new QuireError("SHUTTING_DOWN", "the end");
  pending.addProposal({ done: () => answers.push("proposal"), placed: undefined, onDisk: undefined });
  pending.addTransfer((done) => answers.push(`transfer ${done}`));
  const confirmed = pending.addRead({
    resolve: () => assert.fail("not applied"),
    reject: () => answers.push("confirmed"),
  });
  pending.addRead({
    resolve: () => assert.fail("not confirmed"),
    reject: (error) => answers.push(error === why ? "read" : ""),
  });
  pending.readConfirmed(confirmed, logIndex(5), logIndex(4));
  pending.failAll(why);
  pending.failAll(why);
  assert.deepEqual(answers.sort(), ["confirmed", "proposal", "read", "transfer false"]);
});

test("a proposal that was taken gets no second answer", () => {
  const pending = new PendingRequests();
  let answers = 0;
  const id = pending.addProposal({ done: () => answers++, placed: undefined, onDisk: undefined });
  assert.ok(pending.takeProposal(id) !== undefined);
  assert.equal(pending.takeProposal(id), undefined);
  pending.failAll(new Error("the end"));
  assert.equal(answers, 0);
});

test('refusals have reasons that mean "not written", and name the leader if it is known', () => {
  const leader = { nodeId: nodeId(3), term: term(9) };
  assert.deepEqual(notLeader(leader).details, { leaderNodeId: 3, term: 9 });
  assert.equal(notLeader(null).reason, "LEADER_UNKNOWN");
  const reasons = (["not-leader", "transferring", "reconfiguring", "term-not-committed", "invalid"] as const).map(
    (why) => proposalRefused(why, leader).reason,
  );
  assert.deepEqual(reasons, [
    "NOT_LEADER",
    "LEADER_UNKNOWN",
    "RECONFIGURATION_IN_PROGRESS",
    "NOT_READY",
    "INVALID_QUORUM",
  ]);
});
