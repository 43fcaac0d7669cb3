import assert from "node:assert/strict";
import { test } from "node:test";
import { quorumProblem } from "../../../src/base/topics/quorum-settings.ts";
import { planChange } from "../../../src/core/consensus/configuration.ts";
import { configurationOf } from "./model-cluster.ts";
import { scenario } from "./scenario.ts";

test("W and R change through a joint configuration, one change at a time", () =>
  scenario(`
    nodes 3
    elect 1
    slow 3
    reconfigure 1 voters=1,2,3 w=3 r=1
    > n1 refuse invalid
    reconfigure 1 voters=1,2,3 w=3 r=2
    > n1 append 2/1 joint voters 1,2,3 (2,2) and 1,2,3 (3,2)
    ! n1 commit 2
    reconfigure 1 voters=1,2,3 w=2 r=2
    > n1 refuse reconfiguring
    sync 3
    > n1 commit 2
    > n1 append 3/1 voters 1,2,3 (3,2)
    > n1 commit 3
    slow 3
    propose 1 "a"
    ! n1 acknowledge
    sync 3
    > n1 acknowledge "a"
    reconfigure 1 voters=1,2,3 w=1 r=3
    > n1 append 5/1 joint voters 1,2,3 (3,2) and 1,2,3 (1,3)
    > n1 commit 6`));

test("every change of W or R goes through a joint configuration", () => {
  for (const n of [1, 2, 3, 4, 5]) {
    const voters = Array.from({ length: n }, (_, at) => at + 1);
    const pairs = voters
      .flatMap((w) => voters.map((r) => ({ w, r })))
      .filter(({ w, r }) => quorumProblem({ n, w, r }) === undefined);
    for (const from of pairs) {
      for (const to of pairs) {
        const planned = planChange(configurationOf(voters, from.w, from.r), configurationOf(voters, to.w, to.r));
        const changes = from.w !== to.w || from.r !== to.r;
        assert.deepEqual(
          planned?.incoming,
          changes ? { voters: configurationOf(voters, 1, 1).voters, ...to } : undefined,
        );
      }
    }
  }
});

test("a configuration with the same member twice, or without voters, is refused", () => {
  const current = configurationOf([1, 2, 3], 2, 2);
  assert.equal(planChange(current, configurationOf([1, 2, 2], 2, 2)), undefined);
  assert.equal(planChange(current, configurationOf([1, 2, 3], 2, 2, [3])), undefined);
  assert.equal(planChange(current, configurationOf([], 0, 0)), undefined);
  assert.deepEqual(planChange(current, configurationOf([3, 2, 1], 2, 2, [4])), configurationOf([3, 2, 1], 2, 2, [4]));
});

test("a leader refuses changes until it has committed an entry of its own term", () =>
  scenario(`
    nodes 3
    slow 3
    hold
    tick 10 1
    deliver
    deliver
    deliver
    deliver
    > n1 leads term 1
    reconfigure 1 voters=1,2
    > n1 refuse term-not-committed
    flow
    reconfigure 1 voters=1,2
    > n1 append 2/1 joint voters 1,2,3 (2,2) and 1,2 (2,2)`));

test("a joint configuration commits only with the quorums of both sets", () =>
  scenario(`
    nodes 5 voters=1,2,3
    elect 1
    reconfigure 1 voters=1,2,3 learners=4,5
    > n1 append 2/1 voters 1,2,3 (2,2) learners 4,5
    > n5 learns from n1 in term 1
    cut 5
    slow 4                      # of the incoming voters 1, 4 and 5 only n1 has it on disk
    reconfigure 1 voters=1,4,5
    > n2 reply 3
    > n3 reply 3
    ! n1 commit 3
    sync 4
    > n1 commit 3
    > n1 append 4/1 voters 1,4,5 (2,2)
    > n1 commit 4`));

test("if the leader dies during a change, the next leader completes it", () =>
  scenario(`
    nodes 4 voters=1,2,3
    elect 1
    reconfigure 1 voters=1,2,3 learners=4
    slow 2 3
    reconfigure 1 voters=2,3,4
    > n4 reply 3
    ! n1 commit 3
    crash 1
    sync
    down 2 1
    down 3 1
    elect 2
    > n2 leads term 2
    > n2 commit 4
    > n2 append 5/2 voters 2,3,4 (2,2)
    > n2 commit 5
    = n4 follower 5/2`));

test("a joint configuration that only a minority has is rolled back", () =>
  scenario(`
    nodes 4 voters=1,2,3
    elect 1
    cut 1
    reconfigure 1 voters=1,2,4
    > n1 append 2/1 joint voters 1,2,3 (2,2) and 1,2,4 (2,2)
    elect 2
    propose 2 "a"
    heal
    tick 8
    > n1 truncate 2
    = n1 follower 3/2
    crash 2
    elect 3                     # the old set alone elects it, with the vote of n1
    reconfigure 3 voters=1,2,3 w=3 r=2
    > n3 append 5/3 joint voters 1,2,3 (2,2) and 1,2,3 (3,2)`));

test("a leader that is no longer a voter steps down after the change has committed, and tells a successor to start an election", () =>
  scenario(`
    nodes 3
    elect 1
    reconfigure 1 voters=2,3
    > n1 append 3/1 voters 2,3 (2,2)
    > n1 commit 3
    > n1 tell n2 to start an election
    > n1 learns from nobody in term 1
    > n2 leads term 2
    = n2 leader 4/2 commit 4`));

test("a leader that restarts before its removal has committed can lead again to commit it", () =>
  scenario(`
    nodes 2 voters=1 w=1 r=1
    elect 1
    reconfigure 1 voters=1 learners=2
    hold
    reconfigure 1 voters=2
    deliver
    deliver
    lose
    > n1 append 4/1 voters 2 (1,1)
    ! n1 commit 4
    crash 1 2
    flow
    restart 1 2
    tick 10
    > n2 votes for n1 in term 2
    > n1 commit 5
    tick 10
    = n2 leader 6/3 commit 6`));

test("a removed replica that does not know of its removal does not depose the leader", () =>
  scenario(`
    nodes 3
    elect 1
    cut 3
    reconfigure 1 voters=1,2 w=2 r=2
    > n1 commit 3
    heal
    tick 60
    > n3 starts a pre-vote for term 2
    ! n1 follows
    ! n2 starts a pre-vote
    = n1 leader 3/1 term 1`));

/** Elects n1 with the vote of n2, and holds back its no-op. */
const ELECT_N1_AND_HOLD = `
    hold
    tick 19 1
    tick 10 2
    deliver 2
    deliver 1
    deliver 2
    deliver 1`;

/** Only n3 gets the joint configuration, and only the learner gets an entry of the next leader, which then fails. */
const LEARNER_IS_AHEAD = `
    nodes 4 voters=1,2,3 learners=4
    elect 3
    cut 3
    reconfigure 3 voters=1,3,4
    ${ELECT_N1_AND_HOLD}
    > n1 leads term 2
    cut 2
    flow
    > n4 append 2/2 no-op
    crash 1
    heal`;

for (const [fault, command] of [
  ["is down", ""],
  ["has a damaged log", "restart 1 damaged=2"],
]) {
  test(`a learner that must refuse the only possible candidate campaigns itself and hands over, while one voter ${fault}`, () =>
    scenario(`${LEARNER_IS_AHEAD}
    ${command}
    tick 100
    > n4 would not vote for n3  # n3 needs this vote, and n2 needs that of n3
    > n4 commit 3
    > n2 commit 4               # the no-op of the next leader
    = n4 learner`));
}

test("a learner that has refused a candidate does not campaign after it has followed another leader", () =>
  scenario(`${LEARNER_IS_AHEAD}
    down 4 1
    tick 40 3
    > n4 would not vote for n3
    restart 1
    tick 40 1
    > n4 learns from n1 in term 3
    crash 1 2 3
    down 4 1
    tick 60
    ! n4 starts a pre-vote`));

test("a sleeping learner wakes to campaign when the candidate that it must refuse is another learner in its configuration", () =>
  scenario(`
    nodes 5 voters=1,2,3 learners=4,5
    elect 3
    part 3 5
    reconfigure 3 voters=1,4,5  # only n3 and n5 have the joint configuration
    ${ELECT_N1_AND_HOLD}
    cut 2
    flow
    > n4 append 2/2 no-op
    crash 1
    tick 30 4
    = n4 learner 2/2 asleep
    heal
    tick 40 4 5
    > n4 would not vote for n5
    > n4 commit 3`));

test("a learner that is elected in a joint configuration completes the change before it hands over", () =>
  scenario(`
    nodes 5 voters=1,2,3 learners=4,5
    elect 3
    cut 3
    reconfigure 3 voters=1,3,5
    elect 1
    cut 2 4
    reconfigure 1 voters=1,2,4 learners=5  # only n1 and n5 have this joint configuration
    crash 1
    heal
    down 2 1
    down 4 1
    down 5 1
    tick 40 3 5
    > n5 leads term 3
    > n5 commit 4
    > n5 append 5/3 voters 1,2,4 (2,2) learners 5
    > n5 commit 5
    > n5 tell n2 to start an election
    = n2 leader 6/4 serving`));
