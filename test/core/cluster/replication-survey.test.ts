import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, nodeId, offset, type ReplicaSetId, replicaId, term } from "../../../src/base/ids.ts";
import { ReplicationSurvey } from "../../../src/core/cluster/replication-survey.ts";
import type { Replica } from "../../../src/core/replica/replica-ports.ts";
import { finish } from "../../server/statistics/history/snapshot-of.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { FakeView } from "../../support/fake-view.ts";

/**
 * The leader of a partition with replicas on brokers 1, 2 and 3. Each of its 1,000 entries has two records of 50 bytes.
 */
class Leader {
  serving = true;
  commitIndex = logIndex(1_000);
  /** What brokers 2 and 3 have acknowledged; undefined while unknown. */
  readonly matches = new Map<number, number | undefined>([
    [2, 1_000],
    [3, 1_000],
  ]);
  readonly replicaId = replicaId(1);
  readonly configuration = {
    voters: [1, 2, 3].map((id) => ({ replicaId: replicaId(id), nodeId: nodeId(id) })),
    learners: [],
    w: 2,
    r: 2,
  };
  readonly replicaSetId: ReplicaSetId;

  constructor(id: ReplicaSetId) {
    this.replicaSetId = id;
  }

  get log() {
    const lastIndex = this.commitIndex;
    const logStart = { index: logIndex(0), term: term(0) };
    return {
      lastIndex,
      logStart,
      startOffset: offset(0),
      endOffset: offset(2 * lastIndex),
      bytes: 100 * lastIndex,
      segments: () => [],
    };
  }

  matchOf(id: number): number {
    return this.matches.get(id) ?? 0;
  }

  progressOf(id: number) {
    const match = this.matches.get(id);
    return { match, probableMatch: match ?? 900, takesSnapshot: false, isInDoubt: false, votes: true };
  }
}

function fixture() {
  const view = new FakeView(1);
  const clock = new FakeClock();
  const leaders = view.addTopic("orders", 2).assignments.map(({ replicaSetId }) => new Leader(replicaSetId));
  leaders.forEach((_, partition) => void view.setLeader({ topic: "orders", partition }, 1, 1));
  const survey = new ReplicationSurvey({ view, clock, replicas: () => leaders as unknown as Replica[] });
  const next = () => {
    clock.advance(1_000);
    return finish(survey.state());
  };
  const [leader] = leaders;
  assert.ok(leader !== undefined);
  return { view, clock, leader, leaders, survey, next };
}

test("a partition is under-replicated while the broker of a replica is down, until that replica has caught up", () => {
  const { view, leader, next } = fixture();
  assert.deepEqual([next().led, next().underReplicated.size], [2, 0]);
  view.setAlive(3, false);
  leader.matches.set(3, undefined);
  assert.equal(next().underReplicated.size, 2);
  assert.deepEqual(next().missing.get(nodeId(3)), { records: 200, bytes: 10_000 });
  assert.deepEqual(next().missing.get(nodeId(2)), { records: 0, bytes: 0 });
  view.setAlive(3, true);
  leader.matches.set(3, 950);
  assert.deepEqual([...next().underReplicated], [leader.replicaSetId]);
  leader.matches.set(3, 1_000);
  assert.equal(next().underReplicated.size, 0);
});

test("a follower that is a moment behind under load is complete, and one that stays behind is not", () => {
  const { leader, next } = fixture();
  const write = (match: number): number => {
    leader.commitIndex = logIndex(leader.commitIndex + 100);
    leader.matches.set(2, leader.commitIndex);
    leader.matches.set(3, match);
    return next().underReplicated.size;
  };
  assert.deepEqual([write(1_090), write(1_190), write(1_290)], [0, 0, 0]);
  assert.deepEqual([write(1_290), write(1_290), write(1_299)], [1, 1, 1]);
  assert.equal(write(1_590), 0);
});

test("a new leader has until the next survey to learn about the log of a connected follower", () => {
  const { leader, next } = fixture();
  leader.matches.set(3, undefined);
  assert.deepEqual([next().underReplicated.size, next().underReplicated.size], [0, 1]);
});

test("partitions without a connected leader are counted for the whole cluster, and a result is used for a second", () => {
  const { view, clock, leaders, survey, next } = fixture();
  assert.equal(next().leaderless, 0);
  view.setLeader({ topic: "orders", partition: 1 }, 0, 2);
  for (const leader of leaders) leader.serving = false;
  clock.advance(999);
  assert.equal(finish(survey.state()).leaderless, 0);
  assert.deepEqual([next().leaderless, next().led, next().replicas], [1, 0, 2]);
});
