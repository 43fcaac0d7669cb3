import { test } from "node:test";
import { scenario } from "./scenario.ts";

test("an entry of an older term does not commit because enough replicas have it (Figure 8 of the Raft paper)", () =>
  scenario(`
    nodes 5 batch=1
    elect 1
    part 1 2
    propose 1 "a"               # (a) n1 and n2 have 2/1
    crash 1
    down 3 1
    down 4 1
    down 5 1
    hold
    tick 3 5                    # (b) n3 and n4 elect n5; nobody else gets its 2/2
    deliver
    deliver
    deliver
    deliver
    > n5 leads term 2
    > n5 append 2/2 no-op
    lose
    crash 5
    heal
    restart 1                   # (c) all others elect n1
    tick 5 1
    deliver
    deliver
    tick 9 1
    deliver
    deliver
    deliver
    deliver
    > n1 leads term 3
    > n1 append 3/3 no-op
    deliver 3 4                 #     which sends 2/1 to n3 and n4, so four disks have it,
    deliver 1
    deliver 3 4
    > n3 append 2/1 "a"
    > n4 reply 2
    deliver 1
    ! n1 commit 2               #     but it does not commit,
    crash 1
    lose
    flow
    restart 5
    elect 5                     # (d) because n5 can still be elected, and removes it
    > n5 append 3/4 no-op
    > n3 truncate 2
    ! n5 acknowledge
    = n3 follower 3/4
    = n2 follower 3/4`));

test("an entry of an older term commits only together with an entry of the leader's own term", () =>
  scenario(`
    nodes 3 batch=1
    elect 1
    slow 2 3
    propose 1 "a"
    crash 1 2 3                 # only the disk of n1 has 2/1
    sync
    restart 1 2 3
    = n2 follower 1/1
    elect 1
    > n1 append 3/2 no-op
    > n2 reply 2
    > n3 reply 2
    ! n1 commit 2
    > n1 commit 3`));

test("a voter compares last terms first, then last log indexes", () =>
  scenario(`
    nodes 3
    elect 1
    part 1
    propose 1 "a" "b" "c" "d"   # more entries, but of an older term
    elect 2
    propose 2 "x"
    > n2 acknowledge "x"
    crash 2
    heal
    tick 40 1
    > n3 would not vote for n1
    ! n1 leads
    tick 40 3
    > n1 votes for n3 in term 3
    = n3 leader 4/3`));

test("a replica that returns from a partition does not depose the leader", () =>
  scenario(`
    nodes 3
    elect 1
    cut 3
    tick 60 3
    > n3 starts a pre-vote for term 2
    ! n3 starts an election
    propose 1 "a"
    heal
    tick 8
    > n3 follows n1 in term 1
    = n1 leader 2/1 term 1
    = n3 follower 2/1 term 1`));

test("a replica that can send but not receive raises no term", () =>
  scenario(`
    nodes 3
    elect 1
    cut 1>3 2>3
    tick 60
    > n3 starts a pre-vote for term 2
    > n1 would not vote for n3
    > n2 would not vote for n3
    = n1 leader 1/1 term 1
    = n2 follower 1/1 term 1`));

test("a leader without replies steps down and fails its reads", () =>
  scenario(`
    nodes 3
    elect 1
    cut 2>1 3>1                 # it can still send
    read 1
    tick 8
    ! n1 follows
    tick 4
    > n1 follows nobody in term 1
    > n1 read fails`));

test("a leader stays leader only while W voters reply", () =>
  scenario(`
    nodes 5 w=2 r=4
    elect 1
    part 1 2
    tick 40 1 2
    = n1 leader 1/1
    cut 2
    tick 12 1
    = n1 follower 1/1`));

test("a replica that reaches fewer than max(W, R) voters starts no election, because it could not commit", () =>
  scenario(`
    nodes 3 w=3 r=2
    crash 3
    tick 60
    > n2 would vote for n1
    ! n1 starts an election
    restart 3
    elect 1
    = n1 leader 1/1 commit 1`));

test("after the link to the leader broke, followers start an election within a few ticks, but do not depose a leader that is alive", () =>
  scenario(`
    nodes 3
    elect 1
    down 2 1                    # a short interruption: the leader sends again
    tick 4
    ! n2 starts a pre-vote
    cut 1>2                     # only one follower has lost its link
    down 2 1
    tick 4
    > n2 starts a pre-vote for term 2
    > n3 would not vote for n2
    ! n2 starts an election
    heal
    tick 2
    > n2 follows n1 in term 1
    crash 1
    down 2 1
    down 3 1
    tick 4
    > n3 votes for n2 in term 2
    = n2 leader 2/2`));

test("of two replicas that start a pre-vote at once, one withdraws", () =>
  scenario(`
    nodes 3
    elect 1
    crash 1
    hold
    down 2 1
    down 3 1
    tick 3
    > n2 starts a pre-vote for term 2
    > n3 starts a pre-vote for term 2
    flow
    tick 0
    > n3 follows nobody in term 1
    > n2 leads term 2`));

test("during a transfer the leader admits no proposals, and the target wins the election as soon as it has the whole log", () =>
  scenario(`
    nodes 3
    elect 1
    slow 2
    propose 1 "a"
    transfer 1 2
    propose 1 "b"
    > n1 refuse transferring
    ! n2 starts an election
    sync 2
    > n1 tell n2 to start an election
    > n2 starts an election in term 2
    > n1 transfer done
    > n2 leads term 2
    = n2 leader 3/2`));

test("the target of a transfer wins although the other voters save their votes slowly", () =>
  scenario(`
    nodes 3
    elect 1
    > n1 leads term 1
    slow 1 3
    transfer 1 2
    down 3 1                    # only the link to the target matters
    up 3 1
    tick 10
    > n1 transfer done
    ! n1 starts a pre-vote
    ! n2 starts a pre-vote
    ! n3 starts a pre-vote
    sync
    > n2 leads term 2`));

test("a leader stays until the target of its transfer has saved its own vote", () =>
  scenario(`
    nodes 3
    elect 1
    slow 2
    transfer 1 2
    tick 8
    > n2 starts an election in term 2
    = n1 leader 1/1
    sync
    > n1 transfer done
    > n2 leads term 2`));

test("a target whose disk is stuck stops proposals only once", () =>
  scenario(`
    nodes 3
    elect 1
    slow 2
    transfer 1 2
    tick 10
    > n1 transfer given up
    transfer 1 2
    propose 1 "a"
    > n1 transfer given up
    > n1 acknowledge "a"`));

for (const [how, commands] of Object.entries({
  "within a few ticks if its link breaks": "down 3 2\ntick 5 3",
  "after an election timeout if it is silent": "tick 15 3",
})) {
  test(`the target of a transfer that fails during its election is replaced ${how}`, () =>
    scenario(`
      nodes 3
      elect 1
      slow 1 3
      transfer 1 2
      crash 2
      sync
      ${commands}
      > n3 leads term 3`));
}

test("a transfer ends without success after one election timeout, and at once if the target is no voter", () =>
  scenario(`
    nodes 4 voters=1,2,3 learners=4
    elect 1
    transfer 1 4
    > n1 transfer given up
    cut 2
    propose 1 "a"
    transfer 1 2
    ! n1 transfer
    tick 11
    > n1 transfer given up
    propose 1 "b"
    > n1 acknowledge "b"`));

test("a learner receives entries, counts in no quorum and starts no election by itself", () =>
  scenario(`
    nodes 4 voters=1,2,3 learners=4
    elect 1
    > n4 learns from n1 in term 1
    slow 1 2 3
    propose 1 "a"
    > n4 reply 2
    ! n1 commit 2
    sync
    > n1 commit 2
    crash 1 2
    down 4 1
    tick 40
    ! n4 starts a pre-vote
    ! n3 starts an election`));
