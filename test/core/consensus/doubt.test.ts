import { test } from "node:test";
import { scenario } from "./scenario.ts";

test("a replica in doubt does not vote by comparing logs, because the entries that it lost may be committed", () =>
  scenario(`
    nodes 3
    elect 1
    cut 3
    propose 1 "a"               # n1 and n2 have it, so it commits
    > n1 acknowledge "a"
    crash 1 2
    heal
    restart 2 damaged=2
    tick 60
    > n2 would not vote for n3
    ! n3 starts an election
    = n2 follower 1/1 doubt
    restart 1                   # it still has the entry
    tick 40
    > n2 is whole again
    = n2 follower 3/3 commit 3 whole`));

test("a leader repairs a replica in doubt", () =>
  scenario(`
    nodes 3
    elect 1
    propose 1 "a" "b"
    > n1 commit 3
    crash 2
    restart 2 damaged=2
    down 1 2
    up 1 2
    hold
    tick 1 1
    flow
    tick 8
    > n2 append 2/1 "a"
    > n2 is whole again
    propose 1 "c"
    > n1 acknowledge "c"`));

test("a leader with a slow disk repairs a replica in doubt through the last entry that it sent, synced or not", () =>
  scenario(`
    nodes 3
    elect 1
    slow 1
    propose 1 "a"               # n2 and n3 commit it
    > n1 acknowledge "a"
    crash 3
    restart 3 damaged=2
    cut 2
    hold
    down 1 3
    up 1 3
    deliver 1 3
    tick 1 3
    deliver 3
    deliver 1 3
    > n1 tell n3 that its log ends at 2/1, whole
    flow
    tick 8 1 3
    > n3 is whole again
    = n3 follower 2/1 whole`));

test("a restarted leader cannot end a doubt, because its log may lack entries that others committed", () =>
  scenario(`
    nodes 3
    elect 1
    slow 1
    propose 1 "a" "b"           # n2 and n3 commit them
    > n1 acknowledge "b"
    crash 3
    restart 3 damaged=2
    cut 2
    batch 1
    hold
    down 1 3
    up 1 3
    deliver 3                   # n3 follows n1 and rejects an append
    deliver 1
    deliver 3
    > n3 append 2/1 "a"
    lose
    crash 1
    restart 1                   # in the same term, without its unsynced entries
    tick 3 3
    deliver 1
    deliver 3
    > n1 tell n3 that its log ends at 1/1, whole
    ! n3 is whole again
    flow
    tick 60 1 3
    ! n3 is whole again
    ! n1 leads
    = n3 follower 2/1 doubt`));

test("a replica in doubt acknowledges what its disk has, not what it had before", () =>
  scenario(`
    nodes 3
    elect 1
    cut 3
    propose 1 "a"
    crash 2
    restart 2 torn=2
    hold
    down 1 2
    up 1 2
    propose 1 "b"
    ! n1 commit 3
    flow
    tick 8
    > n2 append 2/1 "a"
    > n2 reply 3
    > n1 commit 3
    > n2 is whole again`));

test("after a power loss that tore all logs, the replica with the longest log leads", () =>
  scenario(`
    nodes 3
    elect 1
    propose 1 "a" "b"
    cut 3
    propose 1 "c"
    cut 1 2
    propose 1 "d"
    crash 1 2 3
    heal
    restart 1 torn=6
    restart 2 torn=5
    restart 3 torn=4
    tick 30
    > n1 is whole again
    > n1 leads term 3
    > n2 is whole again
    > n3 is whole again
    = n3 follower 6/3 commit 6 whole`));

test("two voters with torn logs do not elect a leader while the third is down, because it may have more entries", () =>
  scenario(`
    nodes 3
    elect 1
    cut 3
    propose 1 "a"               # n1 and n2 have it
    crash 1 2 3
    heal
    restart 2 torn=2
    restart 3 torn=2
    tick 60
    ! n2 is whole
    ! n3 is whole
    ! n2 leads
    restart 1
    tick 40
    > n3 is whole again
    = n2 follower 3/3 commit 3 whole`));

test("N - W + 1 whole logs end a doubt without the other voters", () =>
  scenario(`
    nodes 3 w=3 r=2
    elect 1
    propose 1 "a"
    crash 1 2 3
    restart 2
    restart 3 torn=3
    tick 40
    > n2 tell n3 that its log ends at 2/1, whole
    > n3 is whole again
    ! n2 leads                  # with W=3 nobody leads without the third
    restart 1
    tick 40
    = n3 leader 3/3 commit 3`));

test("a replica with a torn log that missed a change of W and R votes once all voters have replied", () =>
  scenario(`
    nodes 3
    elect 1
    cut 3
    reconfigure 1 voters=1,2,3 w=1 r=3
    propose 1 "a"
    crash 1 2 3
    heal
    restart 3 torn=1
    restart 1
    tick 40
    ! n3 is whole               # n2 may have more entries
    restart 2
    tick 40                     # now R=3 needs all three
    > n3 is whole again
    = n3 follower 5/3 commit 5 whole`));

test("a replica with a damaged log that missed a change to W=1 stays in doubt, because it may have been the only one with a committed entry", () =>
  scenario(`
    nodes 3
    elect 1
    cut 3
    reconfigure 1 voters=1,2,3 w=1 r=3
    crash 1 2 3
    heal
    restart 1
    restart 2
    restart 3 damaged=1
    tick 60
    ! n3 is whole
    ! n1 leads term 3
    ! n2 leads term 3`));

test("if W voters report damaged logs, no doubt ends", () =>
  scenario(`
    nodes 3
    elect 1
    propose 1 "a"
    > n1 acknowledge "a"
    crash 1 2 3
    restart 1
    restart 2 3 damaged=2
    tick 100
    ! n1 leads
    ! n2 is whole
    = n2 follower 1/1 doubt
    = n1 pre-candidate 2/1`));

test("a sole voter recovers from a torn log, whose end was never acknowledged, but not from a damaged one", () =>
  scenario(`
    nodes 1
    tick 2
    crash 1
    restart 1 torn=2
    tick 4
    > n1 is whole again
    > n1 leads term 2
    crash 1
    restart 1 damaged=2
    tick 40
    ! n1 leads
    = n1 follower 1/1 doubt`));

test("a doubt outlives another crash", () =>
  scenario(`
    nodes 3
    elect 1
    propose 1 "a"
    crash 1 2
    restart 2 torn=3
    tick 40
    > n3 tell n2 that its log ends at 2/1, whole
    crash 2
    restart 2
    = n2 follower 2/1 doubt
    restart 1
    tick 40
    = n2 follower 3/4 whole`));

test("a reply to an earlier doubt does not end a later one", () =>
  scenario(`
    nodes 3
    elect 1
    propose 1 "a"
    cut 3
    crash 2
    restart 2 torn=3
    down 1 2
    hold
    up 1 2
    keep
    deliver 2
    tick 1 2
    deliver 1
    > n1 tell n2 that its log ends at 2/1, whole
    keep
    flow
    tick 1
    > n2 is whole again
    propose 1 "c"               # n1 and n2 have it, so it commits
    > n1 acknowledge "c"
    crash 1 2
    restart 2 damaged=3
    replay
    tick 4 2
    replay
    > n2 follows n1 in term 1
    ! n2 is whole`));

test("a replica in doubt confirms no reads", () =>
  scenario(`
    nodes 3
    elect 1
    propose 1 "a"
    cut 3
    crash 2
    restart 2 damaged=2
    slow 2
    down 1 2
    up 1 2
    read 1
    tick 3
    > n2 append 2/1 "a"
    ! n1 read
    sync 2
    tick 2
    > n2 is whole again
    > n1 read at 2`));

test("sleeping followers wake up when their former leader reports a doubt, because it no longer leads", () =>
  scenario(`
    nodes 3
    elect 1
    propose 1 "a"
    tick 60
    = n1 leader 2/1 asleep
    = n2 follower 2/1 asleep
    crash 1                     # it loses its log and restarts, but no link breaks
    restart 1 damaged=1
    tick 40
    > n1 is whole again
    = n1 follower 3/3 commit 3 whole`));

/** n2 has the leader's whole log again, and stays in doubt because it gets no tick on which to query the leader. */
const N2_IN_DOUBT = `
    nodes 3
    elect 1
    propose 1 "a"
    crash 2
    restart 2 torn=2
    down 1 2
    up 1 2`;

test("a leader does not pause for a transfer to a replica in doubt, and transfers to it when it is whole", () =>
  scenario(`${N2_IN_DOUBT}
    = n2 follower 2/1 doubt
    transfer 1 2
    > n1 transfer given up
    propose 1 "b"
    > n1 acknowledge "b"
    tick 3
    = n2 follower 3/1 whole
    transfer 1 2
    > n1 transfer done`));

test("a transfer ends as soon as its target turns out to be in doubt", () =>
  scenario(`
    nodes 3
    elect 1
    propose 1 "a"
    crash 2
    restart 2 torn=2            # the leader has not noticed the restart
    transfer 1 2
    tick 1 1
    > n1 transfer given up`));

test("a leader that has removed itself hands over to a whole replica", () =>
  scenario(`${N2_IN_DOUBT}
    reconfigure 1 voters=2,3 w=2 r=2
    ! n1 tell n2 to start an election
    > n3 starts an election in term 2`));
