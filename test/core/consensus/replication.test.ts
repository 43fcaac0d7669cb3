import { test } from "node:test";
import { scenario } from "./scenario.ts";

test("an entry commits when W voters have it on disk, and the leader counts like any other voter", () =>
  scenario(`
    nodes 3
    elect 1
    > n2 votes for n1 in term 1
    > n1 leads term 1
    > n1 append 1/1 no-op
    > n1 commit 1
    propose 1 "a"
    > n1 append 2/1 "a"
    > n2 append 2/1 "a"
    > n2 reply 2
    > n1 commit 2
    > n1 acknowledge "a"
    slow 1 2                    # one disk is not enough
    propose 1 "b"
    > n3 reply 3
    ! n1 commit 3
    sync 1
    > n1 commit 3
    > n1 acknowledge "b"
    propose 1 "c"               # the disks of two followers are enough
    slow 1
    sync 2
    propose 1 "d"
    > n1 acknowledge "d"
    = n1 leader 5/1 commit 5`));

test("with W=1 the first disk that has an entry commits it", () =>
  scenario(`
    nodes 3 w=1 r=3
    elect 1
    slow 1 2 3
    propose 1 "a"
    > n1 append 2/1 "a"
    ! n1 commit 2
    sync 1
    > n1 acknowledge "a"
    slow 1
    propose 1 "b"
    ! n1 commit 3
    sync 2                      # a follower's disk is enough
    > n1 acknowledge "b"`));

test("a leader that is cut off from its followers acknowledges nothing, and its entries are replaced", () =>
  scenario(`
    nodes 3
    elect 1
    cut 1
    propose 1 "a" "b"
    ! n1 acknowledge
    elect 2
    propose 2 "c"
    > n2 acknowledge "c"
    heal
    tick 8
    > n1 follows n2 in term 2
    > n1 truncate 2
    = n1 follower 3/2 commit 3`));

test("a vote and an acknowledgement are sent only when the disk has what they say", () =>
  scenario(`
    nodes 3
    slow 2 3
    tick 10 1
    > n1 starts an election in term 1
    ! n2 votes
    ! n1 leads
    sync 2
    > n2 votes for n1 in term 1
    > n1 leads term 1
    propose 1 "a"
    slow 2
    propose 1 "b"
    > n2 append 3/1 "b"
    ! n2 reply 3
    sync 2
    > n2 reply 3`));

test("an acknowledgement of an older term does not count", () =>
  scenario(`
    nodes 5
    elect 1
    part 1 2
    hold
    propose 1 "a" "b" "c" "d"
    deliver 2
    > n2 reply 5                # this reply to n1 arrives very late
    keep
    lose
    flow
    elect 3
    heal
    tick 8
    > n2 truncate 2
    elect 1
    slow 2 4 5
    propose 1 "x" "y" "z"
    replay
    ! n1 acknowledge
    sync 2
    > n1 acknowledge "x"`));

test("the search for the place where two logs match skips whole terms", () =>
  scenario(`
    nodes 3 batch=1
    elect 1
    cut 3
    propose 1 "a" "b" "c" "d" "e"
    heal
    tick 8                      # lost entries are sent again: one message first, then many
    > n3 append 2/1 "a"
    > n3 commit 6
    cut 3
    propose 1 "f" "g"
    crash 1
    heal
    elect 2
    > n3 reject 8, try 6/1
    > n3 append 7/1 "f"
    tick 2
    = n3 follower 9/2 commit 9`));

test("a follower whose link broke twice before it replied does not get the log from the beginning", () =>
  scenario(`
    nodes 3 batch=1
    elect 1
    propose 1 "a" "b" "c"
    > n1 acknowledge "c"
    cut 3
    down 1 3
    up 1 3
    down 1 3
    heal
    up 1 3
    > n3 reply 4
    ! n3 reply 1
    ! n3 append
    propose 1 "d"
    > n3 reply 5`));

test("a follower that lost acknowledged entries gets them again, even if its link broke several times", () =>
  scenario(`
    nodes 3
    elect 1
    propose 1 "a" "b" "c"
    crash 3
    down 1 3
    up 1 3
    down 1 3
    restart 3 torn=3
    up 1 3
    > n3 reject 4, try 2/1
    > n3 append 3/1 "b"
    > n3 reply 4`));

test("a follower whose replica opens after the election gets the log with the next heartbeat, and can take over", () =>
  scenario(`
    nodes 3
    cut 3                       # its broker drops the messages for a replica that is not open yet
    elect 1
    heal
    transfer 1 3
    tick 1 1
    > n3 append 1/1 no-op
    > n3 leads term 2`));

test("a follower whose replica opens after its broker has reconnected gets the log with the next heartbeat", () =>
  scenario(`
    nodes 3
    elect 1
    crash 3
    down 1 3
    propose 1 "a"
    up 1 3
    restart 3
    tick 1 1
    > n3 append 2/1 "a"`));

test("a leader that announces commits tells each follower as soon as it has the entry, without a tick", () =>
  scenario(`
    nodes 3 announce=commits
    elect 1
    slow 3
    propose 1 "a"
    > n2 commit 2
    ! n3 commit 2
    sync 3
    > n3 commit 2
    slow 1 3                    # the leader's own disk completes the quorum
    propose 1 "b"
    ! n2 commit 3
    sync 1
    > n2 commit 3`));

test("otherwise a follower learns of a commit with the next message", () =>
  scenario(`
    nodes 3
    elect 1
    propose 1 "a"
    > n1 commit 2
    ! n2 commit 2`));

test("acknowledged appends replace heartbeats, which resume within one interval after the last append", () =>
  scenario(`
    nodes 3 heartbeat=2
    elect 1
    tick 2
    propose 1 "a"
    tick 1
    propose 1 "b"
    tick 1
    = n2 follower 3/1 commit 2    # a heartbeat would have announced commit 3
    tick 1
    = n2 follower 3/1 commit 3`));

test("a busy leader sends heartbeats while one member does not acknowledge its entries", () =>
  scenario(`
    nodes 3 heartbeat=2
    elect 1
    tick 2
    slow 3
    propose 1 "a"
    tick 1
    propose 1 "b"
    tick 1
    = n2 follower 3/1 commit 3`));
