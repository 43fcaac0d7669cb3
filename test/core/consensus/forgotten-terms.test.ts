import { test } from "node:test";
import { scenario } from "./scenario.ts";

test("a replica that has forgotten its vote does not help the former leader to commit", () =>
  scenario(`
    nodes 3
    elect 1
    copy 2
    cut 1
    down 2 1
    down 3 1
    elect 3                     # with the vote of n2
    propose 3 "a"
    > n3 acknowledge "a"
    crash 2 3
    heal
    restart 2 from=copy
    propose 1 "b"
    tick 5 2
    tick 5 1
    ! n1 acknowledge "b"
    restart 3
    tick 60
    > n2 is whole again
    ! n1 acknowledge "b"`));

test("a leader repairs a forgetful replica without an election", () =>
  scenario(`
    nodes 3
    copy 2
    elect 1
    propose 1 "a"
    > n1 acknowledge "a"
    crash 2
    restart 2 from=copy
    tick 20
    > n2 is whole again
    = n1 leader 2/1 term 1
    = n2 follower 2/1 commit 2 whole`));

test("a forgetful replica learns voters that it has never known from their leader", () =>
  scenario(`
    nodes 5 voters=1,2,3
    elect 1
    copy 2
    reconfigure 1 voters=2,4,5 w=2 r=2
    tick 60
    crash 1 2 3
    down 4 2
    down 5 2
    restart 2 from=copy
    tick 120
    > n2 is whole again`));

test("a forgetful learner replaces a voter that is gone", () =>
  scenario(`
    nodes 4 voters=1,2,3
    elect 1
    crash 3
    copy 4
    crash 4
    restart 4 from=copy
    reconfigure 1 voters=1,2,3 learners=4 w=2 r=2
    tick 20
    > n4 is whole again`));

test("a forgetful voter does not trust a former leader, in whose log it is still a learner", () =>
  scenario(`
    nodes 4 voters=1,2,3
    elect 1
    reconfigure 1 voters=1,2,3 learners=4 w=2 r=2
    copy 4
    cut 1
    down 2 1
    down 3 1
    elect 2
    reconfigure 2 voters=2,3,4 w=2 r=2
    crash 2 3 4
    heal
    restart 4 from=copy
    propose 1 "a"
    tick 8 4
    tick 2 1
    tick 8 4
    ! n4 is whole again`));
