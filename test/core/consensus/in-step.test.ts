/** When a follower may serve readers. */
import { test } from "node:test";
import { scenario } from "./scenario.ts";

test("a follower in doubt is out of step, although it follows a leader and has all committed entries", () =>
  scenario(`
    nodes 3
    elect 1
    propose 1 "a"
    crash 2
    restart 2 damaged=2
    down 1 2
    up 1 2
    = n2 follower 2/1 commit 2 doubt out-of-step
    tick 8
    > n2 is whole again
    = n2 follower 2/1 in-step`));

test("a follower is out of step while it installs a snapshot", () =>
  scenario(`
    nodes 3
    elect 1
    cut 3
    propose 1 "a" "b"
    compact 1 3
    heal
    = n3 follower 1/1 in-step
    slow 3
    down 1 3
    up 1 3
    > n3 install snapshot 3/1
    = n3 follower 1/1 out-of-step
    sync 3
    = n3 follower 3/1 in-step`));

test("a sleeping follower is in step, except while the link to its leader is broken", () =>
  scenario(`
    nodes 3
    elect 1
    tick 25
    = n2 follower 1/1 asleep in-step
    down 2 1
    = n2 follower 1/1 out-of-step
    leads 2 1 term=1
    = n2 follower 1/1 asleep in-step`));

test("a follower that is cut off together with its leader falls out of step", () =>
  scenario(`
    nodes 5
    elect 1
    part 1 2
    tick 5
    = n2 follower 1/1 in-step
    tick 30
    = n2 follower 1/1 out-of-step`));

test("a follower that lags stays out of step after its readers have left, until it has caught up", () =>
  scenario(`
    nodes 3
    elect 1
    readers 3
    slow 3
    propose 1 "a"
    tick 5
    = n3 follower 2/1 in-step
    tick 10
    = n3 follower 2/1 out-of-step
    readers 3 count=0
    tick 5
    = n3 follower 2/1 out-of-step
    sync 3
    tick 2
    = n3 follower 2/1 in-step`));

test("a follower that never had readers is not told of its lag, because it may be of an earlier release", () =>
  scenario(`
    nodes 3
    elect 1
    slow 3
    propose 1 "a"
    tick 15
    = n3 follower 2/1 in-step`));
