/** Safety rule 10 during a change of voters: when a doubt halts a replica set, and what the rule prevents. */
import { test } from "node:test";
import { scenario } from "./scenario.ts";

for (const kind of ["torn", "damaged"]) {
  test(`one ${kind} log that lacks the joint configuration halts a change to W = N, because every pre-vote needs that replica`, () =>
    scenario(`
      nodes 4 voters=1,2,3 learners=4
      elect 1
      slow 1
      reconfigure 1 voters=1,3,4 w=3 r=2
      crash 1
      sync 1
      restart 1 ${kind}=2
      = n1 follower 1/1 doubt
      tick 100
      > n1 would not vote for n3
      ! n2 leads
      ! n3 leads
      ! n4 leads
      = n1 follower 1/1 doubt`));

  test(`one ${kind} log that lacks the joint configuration does not halt a move with W=2, because the others elect a leader`, () =>
    scenario(`
      nodes 4 voters=1,2,3 learners=4
      elect 1
      slow 1
      reconfigure 1 voters=1,3,4
      crash 1
      sync 1
      restart 1 ${kind}=2
      tick 100
      > n1 is whole again`));
}

test("one torn log halts the move of a sole replica if the two logs end in different configurations, although no entry is lost", () =>
  scenario(`
    nodes 2 voters=1 learners=2
    elect 1
    cut 2
    reconfigure 1 voters=1,2 w=1 r=2
    > n1 commit 3
    crash 1
    heal
    restart 1 torn=4
    tick 100
    ! n1 leads
    ! n2 leads
    = n1 follower 3/1 doubt`));

test("two torn logs halt a move with W=2 if only some voters have the joint configuration", () =>
  scenario(`
    nodes 4 voters=1,2,3 learners=4
    elect 1
    slow 1 2
    reconfigure 1 voters=1,3,4
    crash 1 2 3 4               # a power cut while n1 and n2 write the joint configuration
    sync 1 2
    restart 1 2 torn=2
    restart 3 4
    tick 100
    = n1 follower 1/1 doubt
    = n2 follower 1/1 doubt
    ! n3 leads
    ! n4 leads`));

test("the replies of all old voters do not end a doubt, because the new voters may have committed entries without them", () =>
  scenario(`
    nodes 4 voters=1,2,3 learners=4
    elect 1
    cut 2
    hold
    reconfigure 1 voters=1,3,4
    deliver 3 4
    cut 1>3                     # n3 has the joint configuration, and nothing after it
    flow
    propose 1 "a"               # n1 and n4 have it
    > n1 acknowledge "a"
    crash 1 4
    heal
    restart 1 damaged=2
    tick 100
    > n1 would not vote for n3
    = n1 follower 1/1 doubt
    = n3 pre-candidate 2/1 whole
    restart 4
    tick 60
    > n1 append 4/1 "a"
    > n1 is whole again`));

test("one lost disk and one torn log halt a replica set, because the torn end may have been the last copy of a committed entry", () =>
  scenario(`
    nodes 3
    elect 1
    crash 1 2
    restart 2 torn=2
    tick 100
    > n2 would not vote for n3
    ! n3 leads
    = n2 follower 1/1 doubt`));
