import { test } from "node:test";
import { scenario } from "./scenario.ts";

test("a read waits until the leader has committed an entry of its term and R voters have confirmed a new round", () =>
  scenario(`
    nodes 3
    elect 1
    propose 1 "a"
    > n1 acknowledge "a"
    crash 1
    down 2 1
    down 3 1
    hold
    tick 12 2                   # n2 repeats the entry whose reply was lost
    deliver
    deliver
    deliver
    deliver
    > n2 leads term 2
    read 2
    ! n2 read
    flow
    tick 0
    > n2 commit 3
    > n2 read at 3`));

test("a deposed leader answers no read, and replies from before the read do not confirm it", () =>
  scenario(`
    nodes 3
    elect 1
    hold
    tick 1 1
    deliver 2 3
    keep                        # replies to a heartbeat from before the read
    flow
    part 1
    elect 2
    propose 2 "a"
    > n2 acknowledge "a"
    read 1
    replay
    ! n1 read at
    heal
    tick 2
    > n1 read fails`));

test("a candidate that loses a split vote does not confirm rounds that it knows from the former leader", () =>
  scenario(`
    nodes 3
    elect 1
    read 1
    read 1
    read 1
    crash 1
    restart 1
    down 2 1
    down 3 1
    hold
    tick 10 3
    deliver 2                   # n2 would vote for n3
    cut 3>1 3>2
    deliver 3
    lose
    = n3 candidate 1/1 term 2
    flow
    elect 2
    > n2 leads term 2
    heal
    propose 2 "a"
    tick 12 2                   # n2 repeats the entry whose reply was lost
    = n3 follower 3/2 term 2
    part 2
    elect 3
    propose 3 "b"
    > n3 acknowledge "b"
    read 2
    ! n2 read at`));

test("many reads share one round", () =>
  scenario(`
    nodes 3
    elect 1
    hold
    read 1
    read 1
    read 1
    deliver
    deliver
    > n1 read at 1
    ! n1 read fails
    deliver
    deliver
    > n1 read at 1
    > n1 read at 1`));

test("a sole voter answers reads at once", () =>
  scenario(`
    nodes 1
    tick 1
    > n1 leads term 1
    read 1
    > n1 read at 1`));

test("an idle replica set sleeps, and a proposal wakes it", () =>
  scenario(`
    nodes 4 voters=1,2,3 learners=4
    elect 1
    tick 25
    > n1 tell n2 to sleep
    > n1 sleeps
    > n2 sleeps
    = n4 learner 1/1 asleep
    tick 100
    ! n1 wakes
    ! n2 wakes
    = n1 leader 1/1 asleep serving
    propose 1 "a"
    > n1 wakes
    > n2 wakes
    > n1 acknowledge "a"
    tick 30
    = n2 follower 2/1 commit 2 asleep`));

test("a replica set sleeps only when every member has the whole log, except members whose broker is down", () =>
  scenario(`
    nodes 3
    elect 1
    slow 3
    propose 1 "a"
    tick 40
    ! n1 sleeps
    sync 3
    tick 25
    > n1 sleeps
    cut 3
    down 1 3
    ! n1 wakes                  # it keeps its quorum
    propose 1 "b"
    > n1 wakes
    tick 40
    > n1 sleeps
    ! n1 tell n3
    heal
    up 1 3                      # it returns and gets what it missed
    > n1 wakes
    > n3 append 3/1 "b"
    tick 25
    = n3 follower 3/1 commit 3 asleep`));

test("a leader that has lost its quorum steps down, even if it could sleep before the election timeout", () =>
  scenario(`
    nodes 3 quiesce=4
    elect 1
    tick 6
    > n1 sleeps
    cut 1
    down 1 2
    down 1 3
    tick 11 1
    = n1 follower`));

test("a sleeping follower starts an election when its leader's broker goes down", () =>
  scenario(`
    nodes 3
    elect 1
    tick 25
    > n3 sleeps
    crash 1
    down 2 1
    down 3 1
    tick 4
    > n2 leads term 2`));

test("a follower that missed the heartbeat to sleep stays awake until it has woken the leader, and then sleeps too", () =>
  scenario(`
    nodes 3
    elect 1
    tick 18
    cut 1>3
    tick 3
    > n1 sleeps
    = n3 follower 1/1 awake
    heal
    tick 20
    > n3 starts a pre-vote for term 2
    > n1 wakes
    > n3 follows n1 in term 1
    tick 25
    = n1 leader 1/1 term 1 asleep
    = n3 follower 1/1 asleep`));

test("a follower that cannot reach the leader of a sleeping replica set does not depose it", () =>
  scenario(`
    nodes 3
    elect 1
    tick 25
    > n3 sleeps
    cut 1>2 2>1
    down 1 2
    tick 25
    = n1 leader 1/1 asleep
    down 2 1
    tick 3 2
    > n3 wakes
    tick 10 1 3
    tick 20 2                   # n2 has drawn a shorter timeout than n3
    = n3 follower 1/1 term 1`));

test("a leader that restarts while its replica set sleeps is replaced", () =>
  scenario(`
    nodes 3
    elect 1
    tick 25
    > n1 sleeps
    crash 1
    restart 1
    down 2 1
    up 2 1
    down 3 1
    up 3 1
    tick 12
    = n2 leader 2/2
    = n1 follower 2/2`));

test("a learner finds its sleeping leader again after a broken link that the leader has not noticed", () =>
  scenario(`
    nodes 4 voters=1,2,3 learners=4
    elect 1
    tick 25
    > n1 sleeps
    down 4 1
    tick 5
    = n4 learner 1/1 asleep
    up 4 1
    > n4 learns from n1 in term 1
    tick 25
    > n4 sleeps
    down 4 1                    # this time the link returns before the learner has forgotten its leader
    up 4 1
    tick 5
    ! n4 learns from nobody`));

test("a follower that needs dropped entries gets the snapshot at the log start, then the later entries", () =>
  scenario(`
    nodes 3
    elect 1
    cut 3
    propose 1 "a" "b" "c" "d"
    > n1 commit 5
    compact 1 3
    heal
    tick 12
    > n1 send n3 snapshot 3/1
    > n3 install snapshot 3/1
    > n3 reply 3
    > n3 append 4/1 "c"
    = n3 follower 5/1 commit 5
    crash 3                     # it begins with the snapshot again
    restart 3
    down 1 3
    up 1 3
    propose 1 "e"
    tick 2
    = n3 follower 6/1 commit 6`));

test("a lost snapshot is sent again, and a late one has no effect", () =>
  scenario(`
    nodes 3
    elect 1
    cut 3
    propose 1 "a" "b" "c"
    compact 1 3
    hold
    heal
    tick 6
    deliver 3
    deliver 1
    keep
    lose
    flow
    tick 40
    > n3 install snapshot 3/1
    propose 1 "d"
    > n1 acknowledge "d"
    replay
    ! n3 install
    = n3 follower 5/1`));

test("a replica set stays awake for one idle tick for each request since it woke, up to the limit", () =>
  scenario(`
    nodes 3 quiesce=4 brief=1
    elect 1
    tick 1
    = n3 follower 1/1 commit 1 asleep
    propose 1 "a"
    tick 1
    = n3 follower 2/1 commit 2 asleep
    propose 1 "b" "c"
    tick 1
    = n1 leader 4/1 awake
    tick 1
    = n1 leader 4/1 asleep
    propose 1 "d" "e" "f" "g" "h" "i"
    tick 3
    = n1 leader 10/1 awake
    tick 1
    = n1 leader 10/1 asleep`));

test("idle ticks use up what requests have earned, so a replica set that was busy sleeps between rare requests", () =>
  scenario(`
    nodes 3 quiesce=4 brief=1
    elect 1
    propose 1 "a" "b" "c" "d"
    tick 3
    propose 1 "e"
    tick 1
    = n1 leader 6/1 awake
    tick 1
    = n1 leader 6/1 asleep`));

test("a follower that only a broken link has woken sleeps again if its leader still leads in the same term", () =>
  scenario(`
    nodes 3
    elect 1
    tick 25
    down 2 1
    up 2 1
    leads 2 3 term=1
    leads 2 1 term=2
    = n2 follower 1/1 awake
    leads 2 1 term=1
    = n2 follower 1/1 asleep
    down 3 1
    tick 3 3
    ! n3 leads                  # n2 protects its leader again`));

test("a follower that was awake when the link broke stays awake until it hears from its leader", () =>
  scenario(`
    nodes 3
    elect 1
    propose 1 "a"
    down 2 1
    up 2 1
    leads 2 1 term=1
    = n2 follower 2/1 awake`));
