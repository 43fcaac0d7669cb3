import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, METADATA_REPLICA_SET, type NodeId, nodeId, replicaId, term } from "../../../src/base/ids.ts";
import { finish } from "../../../src/base/scheduler/sliced.ts";
import { type CompletenessReport, reportCompleteness } from "../../../src/core/cluster/completeness.ts";
import { type Evidence, type Goals, judge, Reports } from "../../../src/core/cluster/completeness-judge.ts";
import { type Completeness, CompletenessSurvey } from "../../../src/core/cluster/completeness-survey.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import type { Member } from "../../../src/core/replica/replica-ports.ts";
import { brokerAt, FakeView } from "../../support/fake-view.ts";
import { immediateLane } from "../../support/immediate-lane.ts";
import { batchOf, proposeTo, ReplicaCluster, SET } from "../replica/replica-cluster.ts";
import { ManualClock } from "./manual-clock.ts";

const member = (id: number): Member => ({ replicaId: replicaId(id), nodeId: nodeId(id) });

async function clusterOfThree(): Promise<{ cluster: ReplicaCluster; leader: LocalReplica; follower: LocalReplica }> {
  const cluster = new ReplicaCluster(3, { w: 2, r: 2 });
  for (let id = 1; id <= 3; id++) await cluster.start(id);
  const leader = await cluster.leader();
  for (let count = 0; count < 5; count++) await proposeTo(leader, batchOf("a record", 2));
  const follower = cluster.replicas().find((replica) => replica !== leader);
  assert.ok(follower !== undefined);
  return { cluster, leader, follower };
}

/** Surveys the only replica set. `voters` are its voters in the metadata; by default the present ones. */
async function survey(cluster: ReplicaCluster, voters?: readonly Member[]): Promise<Completeness> {
  const { configuration } = await cluster.leader();
  const targetOf = voters ?? configuration.voters;
  const view = new FakeView(1);
  const topic = view.addTopic("orders", 1, { assignments: [{ partition: 0, replicaSetId: SET, replicas: targetOf }] });
  view.isAlive = (id) => cluster.managers.has(id);
  let answer: Completeness | undefined;
  const surveyed = new CompletenessSurvey({
    lane: immediateLane,
    view,
    clock: cluster.clock,
    metadataVoters: () => [],
    report: async (from, ids) => {
      const host = cluster.managers.get(from);
      assert.ok(host !== undefined);
      return finish(
        reportCompleteness({ host, targetOf: () => ({ ...configuration, voters: targetOf, learners: [] }) }, ids),
      );
    },
  })
    .ofTopic(topic)
    .then((found) => {
      answer = found;
    });
  await cluster.until("the brokers have answered", () => answer !== undefined);
  await surveyed;
  assert.ok(answer !== undefined);
  return answer;
}

const summaryOf = ({ incomplete }: Completeness): unknown[] =>
  incomplete.map(({ nodeId: broker, condition, missing }) => [broker, condition, missing?.records]);

test("a replica that lacks a committed record is incomplete until it has the record", async () => {
  const { cluster, leader, follower } = await clusterOfThree();
  cluster.isLost = (_from, to, { message }) =>
    to === nodeId(follower.replicaId) && message.kind === "append" && message.entries.length > 0;
  await proposeTo(leader, batchOf("lost on its way", 3));
  assert.deepEqual(summaryOf(await survey(cluster)), [[follower.replicaId, "behind", 3]]);
  cluster.isLost = () => false;
  assert.deepEqual(summaryOf(await survey(cluster)), []);
});

test("a survey wakes no quiescent replica set, and finds a replica that has failed since", async () => {
  const { cluster, follower } = await clusterOfThree();
  const isAsleep = (): boolean => cluster.managers.values().every((manager) => manager.awake === 0);
  await cluster.until("nobody ticks", isAsleep);
  assert.deepEqual(summaryOf(await survey(cluster)), []);
  assert.ok(isAsleep());
  follower.fail(new Error("a disk broke"));
  assert.deepEqual(summaryOf(await survey(cluster)), [[follower.replicaId, "failed", undefined]]);
});

test("a new replica is incomplete until it votes", async () => {
  const { cluster, leader, follower } = await clusterOfThree();
  const { voters } = leader.configuration;
  const isNew = (voter: Member): boolean => voter.replicaId === follower.replicaId;
  const replaced = voters.map((voter) => (isNew(voter) ? { ...voter, replicaId: replicaId(9) } : voter));
  assert.deepEqual(summaryOf(await survey(cluster, replaced)), [[follower.replicaId, "joining", 10]]);
  const changed = leader.reconfigure({
    voters: voters.filter((voter) => !isNew(voter)),
    learners: voters.filter(isNew),
    w: 2,
    r: 2,
  });
  await Promise.all([changed, cluster.until("there is a learner", () => leader.configuration.incoming === undefined)]);
  assert.deepEqual(summaryOf(await survey(cluster, voters)), [[follower.replicaId, "joining", 0]]);
  cluster.kill(follower.replicaId);
  assert.deepEqual(summaryOf(await survey(cluster, voters)), [[follower.replicaId, "down", undefined]]);
});

/**
 * Reports of replicas 1 to 3 with these terms and last log indexes. A replica with `committed` believes that it leads.
 */
const reportsOf = (
  ...replicas: { term: number; match: number; committed?: number }[]
): Map<NodeId, CompletenessReport> =>
  new Map(
    replicas.map(({ term: inTerm, match, committed }, at) => [
      nodeId(at + 1),
      {
        own: [
          {
            replicaSetId: SET,
            replicaId: replicaId(at + 1),
            term: term(inTerm),
            match: logIndex(match),
            leading:
              committed === undefined
                ? undefined
                : { committed: logIndex(committed), voters: [1, 2, 3].map(replicaId), readQuorum: 2 },
            condition: "complete",
          },
        ],
        lagging: [],
      },
    ]),
  );
function judged(
  found: ReadonlyMap<NodeId, CompletenessReport>,
  { isAlive = () => true, goals = new Map() }: Partial<Evidence> = {},
): unknown[] {
  const reports = new Reports();
  for (const [id, report] of found) finish(reports.add(id, report));
  const incomplete = finish(
    judge([{ replicaSetId: SET, nodeIds: [1, 2, 3].map(nodeId) }], { reports, goals, isAlive }),
  );
  return incomplete.map(({ nodeId: broker, condition }) => [broker, condition]);
}

test("under load, a replica is complete once it has the entries that were committed when the survey began", () => {
  const goals: Goals = new Map();
  const at = (committed: number) =>
    reportsOf(
      { term: 3, match: committed, committed },
      { term: 3, match: committed },
      { term: 3, match: committed - 2 },
    );
  assert.deepEqual(judged(at(100), { goals }), [[3, "behind"]]);
  assert.deepEqual(judged(at(101), { goals }), [[3, "behind"]]);
  assert.deepEqual(judged(at(102), { goals }), []);
});

test("a replaced leader does not decide which replicas are complete", () => {
  const [deposed, follower, leader] = [
    { term: 3, match: 10, committed: 10 },
    { term: 4, match: 12 },
    { term: 4, match: 12, committed: 12 },
  ];
  assert.deepEqual(judged(reportsOf(deposed, follower, leader)), [[1, "behind"]]);
  assert.deepEqual(judged(reportsOf(deposed, follower), { isAlive: (id) => id !== 3 }), [
    [1, "leaderless"],
    [2, "leaderless"],
    [3, "down"],
  ]);
});

test("the replicas of a broker without a report are unknown, never complete", () => {
  const reports = reportsOf({ term: 3, match: 10, committed: 10 }, { term: 3, match: 10 }, { term: 3, match: 10 });
  reports.delete(nodeId(3));
  assert.deepEqual(judged(reports), [[3, "unknown"]]);
  reports.delete(nodeId(1));
  assert.deepEqual(judged(reports), [
    [1, "unknown"],
    [2, "unknown"],
    [3, "unknown"],
  ]);
});

test("the remaining time is estimated only while replicas make progress", async () => {
  const view = new FakeView(1);
  const topic = view.addTopic("orders", 1, {
    assignments: [{ partition: 0, replicaSetId: SET, replicas: [1, 2, 3].map(member) }],
  });
  const clock = new ManualClock();
  let bytesPerMs = 0;
  const beganMs = clock.monotonicMs();
  const report = async (from: NodeId): Promise<CompletenessReport> => {
    const found = reportsOf({ term: 3, match: 10, committed: 10 }, { term: 3, match: 10 }, { term: 3, match: 1 }).get(
      from,
    );
    assert.ok(found !== undefined);
    const missing = { records: 1, bytes: 9_000 - bytesPerMs * (clock.monotonicMs() - beganMs) };
    return from === 1
      ? { ...found, lagging: [{ replicaSetId: SET, nodeId: nodeId(3), condition: "behind", missing }] }
      : found;
  };
  for (const [rate, forecast] of [
    [0, []],
    [1, [[3, "about 5 s"]]],
  ] as const) {
    bytesPerMs = rate;
    const surveyed = new CompletenessSurvey({
      lane: immediateLane,
      view,
      clock,
      report,
      metadataVoters: () => [],
    }).ofTopic(topic);
    await clock.advance(3_000);
    assert.deepEqual(
      [...(await surveyed).remainingMs].map(([id, ms]) => [id, `about ${Math.round(ms / 1_000)} s`]),
      forecast,
    );
  }
});

test("a broker that is down makes the metadata incomplete only if it votes there", async () => {
  const view = new FakeView(
    1,
    [1, 2, 3, 4].map((id) => brokerAt(id, `127.0.0.1:${id}`)),
  );
  view.isAlive = (id) => id !== 3 && id !== 4;
  const leading = { committed: logIndex(5), voters: [1, 2, 3].map(replicaId), readQuorum: 2 };
  const report = async (from: number): Promise<CompletenessReport> => {
    const own = {
      replicaSetId: METADATA_REPLICA_SET,
      replicaId: replicaId(from),
      term: term(1),
      match: logIndex(5),
      condition: "complete",
    } as const;
    return { own: [{ ...own, leading: from === 1 ? leading : undefined }], lagging: [] };
  };
  const survey = new CompletenessSurvey({
    lane: immediateLane,
    view,
    clock: new ManualClock(),
    report,
    metadataVoters: () => [1, 2, 3].map(nodeId),
  });
  assert.deepEqual(summaryOf(await survey.ofCluster()), [[3, "down", undefined]]);
});
