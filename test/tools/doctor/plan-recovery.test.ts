import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, nodeId, offset, replicaId, replicaSetId, term } from "../../../src/base/ids.ts";
import { majority } from "../../../src/base/topics/quorum-settings.ts";
import { makeFoundingRecord } from "../../../src/core/cluster/formation/cluster-membership.ts";
import { MetadataState } from "../../../src/core/cluster/metadata/metadata-state.ts";
import { planConfiguration } from "../../../src/core/cluster/reconcile-plan.ts";
import type { Configuration, Doubt } from "../../../src/core/consensus/types.ts";
import { resolve } from "../../../src/node/settings.ts";
import { topicDefaultsOf } from "../../../src/node/topic-defaults.ts";
import { checkLogs } from "../../../src/tools/doctor/check-contents.ts";
import type { Copy, PartitionFacts } from "../../../src/tools/doctor/folder-contents.ts";
import { stepsOf } from "../../../src/tools/doctor/recovery/broker-steps.ts";
import { lossReport } from "../../../src/tools/doctor/recovery/loss-report.ts";
import { planRecovery } from "../../../src/tools/doctor/recovery/plan-recovery.ts";
import { encodeSurvey, type Survey, sharedSurvey } from "../../../src/tools/doctor/recovery/survey.ts";

const NODES = [1, 2, 3, 4, 5].map(nodeId);
const brokerOf = (id: number) => ({
  nodeId: nodeId(id),
  incarnation: `disk-${id}`,
  address: `b${id}:1`,
  peerAddress: `b${id}:2`,
  rack: "",
});
const founding = makeFoundingRecord("former", "", NODES.map(brokerOf), 6);
const ORDERS = replicaSetId(1);

/** Five brokers, and the topic `orders` with one partition on all of them. */
const metadata = new MetadataState(founding);
const spec = {
  name: "orders",
  partitions: 1,
  replicas: 5,
  writeQuorum: 3,
  readQuorum: 3,
  settings: topicDefaultsOf(resolve({}).config),
};
metadata.apply({ kind: "create-topic", topicId: "t", createdMs: 0, spec, placements: [NODES] });
metadata.apply({ kind: "init-producer", name: "shop" });

interface Log {
  /** The term of each entry. Each entry has one record. */
  readonly terms: readonly number[];
  readonly committed?: number;
  readonly doubt?: Doubt["kind"];
  readonly configuration?: Partial<Configuration>;
  readonly facts?: Partial<PartitionFacts>;
}

function copyOf(set: number, node: number, { terms, committed = 0, doubt, configuration, facts }: Log): Copy {
  const target = metadata.targetOf(replicaSetId(set)) ?? assert.fail();
  const at = (index: number) => ({ index: logIndex(index), term: term(terms[index - 1] ?? 0) });
  return {
    replicaSetId: replicaSetId(set),
    replicaId: target.voters[node - 1]?.replicaId ?? assert.fail(),
    term: at(terms.length).term,
    committedOffset: committed,
    log: {
      ...{
        start: at(0),
        committed: at(committed),
        last: at(terms.length),
        startOffset: offset(0),
        endOffset: offset(terms.length),
        bytes: 0,
        lastAcceptedMs: 0,
      },
      termRuns: terms.map((each, index) => ({ term: term(each), first: logIndex(index + 1) })),
      configuration: { ...target, ...configuration },
      ...(doubt && { doubt }),
    },
    facts: { groups: [], producerIdMax: 0, epochs: [], openTransactions: [], committing: [], ...facts },
  };
}

const surveyOf = (node: number, log: Log): Survey => ({
  broker: brokerOf(node),
  metadataReplicaId: replicaId(node),
  founding,
  metadata: metadata.snapshot().toString(),
  copies: [copyOf(0, node, { terms: [1, 1] }), copyOf(ORDERS, node, log)],
});

/** The first brokers survive with these logs, and the others are lost. */
const planOf = (...logs: Log[]) =>
  planRecovery(
    logs.map((log, at) => surveyOf(at + 1, log)),
    NODES.slice(logs.length),
  );

function outcomeOf(...logs: Log[]): string {
  const { action, sourceNodeId, keptTo, loss } = lossReport(planOf(...logs)).partitions[0] ?? assert.fail();
  return `${action} from ${sourceNodeId} to ${keptTo}, loss ${loss}`;
}

test("the most complete survivor continues, and the log of the other one is kept aside", () => {
  const logs = [{ terms: [1, 1, 1] }, { terms: [1, 2] }];
  assert.equal(outcomeOf(...logs), "forced from 2 to 2, loss possible");
  const [first, second] = [1, 2].map((node) => stepsOf(planOf(...logs), nodeId(node)));
  assert.deepEqual([first?.forced, first?.unused.length, second?.unused], [[], 1, []]);
  assert.deepEqual([second?.forced[0]?.term, second?.forced[0]?.configuration.voters.length], [3, 1]);
});

test("a log with a higher term does not replace an entry that another survivor knows to be committed", () => {
  assert.equal(outcomeOf({ terms: [1, 3] }, { terms: [1, 2, 2], committed: 3 }), "forced from 2 to 3, loss possible");
});

test("with a quorum of survivors nothing changes or is lost, but a log in doubt does not count", () => {
  const whole = { terms: [1] };
  assert.equal(outcomeOf(whole, whole, { terms: [1, 1] }), "unchanged from 3 to 2, loss none");
  assert.equal(outcomeOf(whole, whole, { ...whole, doubt: "torn" }), "forced from 1 to 1, loss possible");
});

test("nothing is lost with fewer than W replicas, although the quorum may be", () => {
  const log = { terms: [1], configuration: { w: 4 } };
  assert.equal(outcomeOf(log, log), "forced from 1 to 1, loss none");
});

test("a partition whose members are newer than the metadata gets replicas with unused ids, and stays open to changes", () => {
  const learners = [{ replicaId: replicaId(70), nodeId: nodeId(3) }];
  const log = { terms: [1], configuration: { learners, basis: 40 } };
  const plan = planOf(log, log, log);
  const ids = plan.after.targetOf(ORDERS)?.voters.map((voter) => voter.replicaId) ?? [];
  assert.equal(ids.filter((id) => id > 70).length, 4);
  assert.ok(plan.metadataStart.index > 40);
});

test("ids of producers, their epochs and generations continue above those in the partitions", () => {
  const facts = {
    producerIdMax: 2 ** 40,
    epochs: [[1, 2 ** 28]] as const,
    groups: [{ name: "billing", offset: 1, generation: 2 ** 41 }],
  };
  const plan = planOf({ terms: [1], facts });
  const { producers, groups } = plan.after.sections;
  assert.ok((producers.save().producers?.[0] ?? 0) > 2 ** 40);
  assert.ok((producers.epochOf(1) ?? 0) > 2 ** 28);
  assert.ok(groups.newestGeneration > 2 ** 41);
  assert.deepEqual(lossReport(plan).forgottenGroups, ["billing"]);
});

test("an open transaction whose coordinator is lost is reported as aborted in doubt", () => {
  assert.deepEqual(
    lossReport(planOf({ terms: [1], facts: { openTransactions: ["7-1"] } })).transactions?.abortedInDoubt,
    ["7-1"],
  );
});

test("the cluster gets a new id, which does not depend on the order of the surveys, and the lost disks are retired", () => {
  const surveys = [surveyOf(1, { terms: [1] }), surveyOf(2, { terms: [1] })];
  const { founding: recovered, after } = planRecovery(surveys, [3, 4, 5]);
  assert.deepEqual(planRecovery(surveys.toReversed(), [5, 4, 3]).founding, recovered);
  assert.deepEqual([recovered.recoveredFrom, recovered.clusterId === "former"], [["former"], false]);
  assert.throws(
    () => after.apply({ kind: "register-broker", broker: brokerOf(3), featureLevel: 6 }),
    /cannot be used again/,
  );
});

test("a survivor that did not vote on the metadata takes the vote of a lost broker", () => {
  const three = makeFoundingRecord("former", "", NODES.slice(0, 3).map(brokerOf), 6);
  const survey = { broker: brokerOf(4), metadataReplicaId: replicaId(4), founding: three, metadata: "", copies: [] };
  const { after, metadataStart } = planRecovery([survey], [1, 2, 3]);
  assert.deepEqual(after.sections.brokers.voters, [4, 2, 3]);
  assert.deepEqual(metadataStart.configuration.voters, [{ replicaId: 4, nodeId: 4 }]);
});

test("a shared survey has no access keys, and its plan keeps the other tokens", () => {
  const state = new MetadataState(founding);
  const token = { kind: "create-token", user: "shop", description: "", lifetimeMs: 0 } as const;
  state.restore(metadata.snapshot());
  state.apply({ kind: "set-user", user: "shop" });
  state.apply({ ...token, id: "token", hash: "hash" });
  state.apply({ ...token, id: "key", hash: "", secret: "hunter2" });
  const own = { ...surveyOf(1, { terms: [1] }), metadata: state.snapshot().toString() };
  const outcome = (survey: Survey) => {
    const { tokens } = planRecovery([survey], NODES.slice(1)).after.sections.access.users.find("shop");
    return { hasSecret: encodeSurvey(survey).includes("hunter2"), kept: tokens.map(({ id }) => id) };
  };
  assert.deepEqual(outcome(own), { hasSecret: true, kept: ["token", "key"] });
  assert.deepEqual(outcome(sharedSurvey(own)), { hasSecret: false, kept: ["token"] });
});

test("every broker must be either surveyed or lost", () => {
  const survey = surveyOf(1, { terms: [1] });
  assert.throws(() => planRecovery([survey], [3, 4, 5]), /nothing is known about broker 2/);
  assert.throws(() => planRecovery([survey], [1, 2, 3, 4, 5]), /--lost names broker 1, whose data folder/);
  assert.throws(() => planRecovery([survey], [2, 3, 4, 5, 6]), /--lost names broker 6, but the cluster has/);
  assert.throws(() => planRecovery([survey, survey], [2, 3, 4, 5]), /two surveys of broker 1/);
  const foreign = { ...surveyOf(2, { terms: [1] }), founding: { ...founding, clusterId: "other" } };
  assert.throws(() => planRecovery([survey, foreign], [3, 4, 5]), /different clusters/);
});

test("a sole voter returns to its quorums when enough replicas are filled, without waiting for brokers that are still lost", () => {
  const goal = metadata.targetOf(ORDERS) ?? assert.fail();
  const alone = { voters: goal.voters.slice(0, 1), w: 1, r: 1, learners: goal.voters.slice(1) };
  const nextWith = (filled: number) =>
    planConfiguration(
      alone,
      goal,
      (id) => goal.voters.slice(0, filled).some((voter) => voter.replicaId === id),
      (broker) => broker > filled,
    );
  assert.deepEqual(nextWith(2), { kind: "wait" });
  assert.deepEqual(nextWith(3), { kind: "reconfigure", target: goal });
});

test("a lost broker takes the vote of another lost one, which could otherwise never be removed", () => {
  const [first, second, third, fourth] = metadata.targetOf(ORDERS)?.voters ?? [];
  assert.ok(first && second && third && fourth);
  const goal = { voters: [first, third, fourth], w: 2, r: 2, learners: [second] };
  const current = { ...goal, voters: [first, second, fourth], learners: [third] };
  const isLost = (broker: number): boolean => broker === 2 || broker === 3;
  assert.deepEqual(
    planConfiguration(current, goal, () => false, isLost),
    { kind: "reconfigure", target: goal },
  );
});

test("a replica that has moved away does not prove that nothing is lost", () => {
  const [first, second] = metadata.targetOf(ORDERS)?.voters ?? [];
  assert.ok(first && second);
  // A joint configuration is the last entry that a leaving replica gets. The incoming voters commit without it
  // afterwards.
  const configuration = { voters: [first], w: 1, r: 1, incoming: { voters: [second], w: 1, r: 1 } };
  assert.equal(outcomeOf({ terms: [1], configuration }), "forced from 1 to 1, loss possible");
});

test("a sole voter returns to its quorums under load, when a learner counts as caught up only at the end of a round", () => {
  const voters = metadata.targetOf(ORDERS)?.voters.slice(0, 3) ?? [];
  const goal = { voters, w: 2, r: 2, learners: [] };
  const alone = { voters: voters.slice(0, 1), w: 1, r: 1, learners: voters.slice(1) };
  const endsRound = new Set([voters[1]?.replicaId]);
  const isLost = (broker: number): boolean => broker === 3;
  assert.deepEqual(
    planConfiguration(alone, goal, (id) => endsRound.delete(id), isLost),
    { kind: "reconfigure", target: goal },
  );
});

/** The voters on these brokers, with majorities as quorums. */
function votersOn(nodes: readonly number[], set: number = ORDERS) {
  const voters = metadata.targetOf(replicaSetId(set))?.voters.filter((voter) => nodes.includes(voter.nodeId)) ?? [];
  return { voters, w: majority(voters.length), r: majority(voters.length) };
}

/** The voters grow from broker 1 to all brokers. Only broker 1 has the final configuration. */
function growingLogs(set: number, doubt?: Doubt["kind"]): Log[] {
  const joint = { terms: [1, 1], configuration: { ...votersOn([1], set), incoming: votersOn(NODES, set) } };
  return [{ terms: [1, 1, 1], ...(doubt && { doubt }) }, joint, joint, joint, joint];
}

const isNeeded = (...logs: Log[]): boolean => lossReport(planOf(...logs)).isNeeded;

test("a partition is forced if its whole logs end in a joint configuration that needs the vote of a log in doubt", () => {
  assert.equal(outcomeOf(...growingLogs(ORDERS, "torn")), "forced from 1 to 3, loss none");
  assert.equal(isNeeded(...growingLogs(ORDERS, "torn")), true);
  assert.equal(outcomeOf(...growingLogs(ORDERS)), "unchanged from 1 to 3, loss none");
});

test("the metadata needs a recovery if its whole logs end in a joint configuration that needs the vote of a log in doubt", () => {
  const reportWith = (doubt?: "torn") => {
    const surveys = growingLogs(0, doubt).map((log, at) => ({
      ...surveyOf(at + 1, log),
      copies: [copyOf(0, at + 1, log), copyOf(ORDERS, at + 1, { terms: [1] })],
    }));
    return lossReport(planRecovery(surveys, []));
  };
  assert.deepEqual(
    [reportWith().isNeeded, reportWith("torn").isNeeded, reportWith("torn").metadata.loss],
    [false, true, "none"],
  );
});

test("no recovery is needed for doubts that the replicas end by themselves", () => {
  const whole = { terms: [1, 1] };
  const torn = { ...whole, doubt: "torn" } as const;
  const damaged = { terms: [1], doubt: "damaged" } as const;
  assert.equal(isNeeded(torn, torn, torn, torn, torn), false);
  assert.equal(isNeeded(damaged, damaged, torn, torn, whole), false);
  assert.equal(isNeeded(damaged, damaged, damaged, whole, whole), true);
  assert.equal(isNeeded(torn, torn, whole, whole), true);
});

/** Whether a recovery is needed if the first brokers survive, and have these copies of the partition. */
function isNeededWith(...copies: (Log | "absent" | "unreadable")[]): boolean {
  const surveys = copies.map((log, at): Survey => {
    if (typeof log !== "string") return surveyOf(at + 1, log);
    const { log: _log, facts: _facts, ...record } = copyOf(ORDERS, at + 1, { terms: [] });
    const own = log === "absent" ? [] : [{ ...record, damage: "bad checksum" }];
    return { ...surveyOf(at + 1, { terms: [] }), copies: [copyOf(0, at + 1, { terms: [1, 1] }), ...own] };
  });
  return lossReport(planRecovery(surveys, NODES.slice(copies.length))).isNeeded;
}

test("no recovery is needed for replicas that their brokers had no time to create", () => {
  assert.equal(isNeededWith("absent", "absent", "absent", "absent", "absent"), false);
  assert.equal(isNeededWith({ terms: [] }, "absent", "absent"), false);
  assert.equal(isNeededWith({ terms: [1], doubt: "torn" }, "absent", "absent"), true);
});

test("a log that its broker will set aside still helps to end the doubts of the others", () => {
  const torn = { terms: [1, 1], doubt: "torn" } as const;
  assert.equal(isNeededWith(torn, torn, torn, torn, "unreadable"), false);
  assert.equal(isNeededWith(torn, torn, "unreadable", "unreadable", "unreadable"), true);
  assert.equal(isNeededWith("unreadable", "unreadable", "unreadable", "unreadable", "unreadable"), true);
});

function adviceFor(log: Log): string {
  const membership = { founding, nodeId: nodeId(1), incarnation: "disk-1", metadataReplicaId: replicaId(1) };
  const options = { config: resolve({}).config, isDeep: false, doctorCommand: (words: string) => words };
  const [finding] = checkLogs({ membership, metadata, copies: [copyOf(ORDERS, 1, log)] }, options);
  return `${finding?.remedy} $ ${finding?.command}`;
}

test("the advice for a log in doubt is to wait, and names the recovery only for a halt that lasts", () => {
  for (const doubt of ["torn", "damaged"] as const) {
    assert.match(
      adviceFor({ terms: [1], doubt }),
      /^Start the broker.* still has no leader .* recover --lost none .* \$ quire cluster status --wait$/,
    );
  }
});

test("no recovery is proposed for the damaged log of a former sole voter, which the new voters repair", () => {
  const whole = { terms: [1, 1, 1] };
  for (const configuration of [votersOn([1]), { ...votersOn([1]), incoming: votersOn(NODES) }]) {
    const damaged = { terms: [1], doubt: "damaged", configuration } as const;
    assert.equal(isNeeded(damaged, whole, whole, whole, whole), false);
    assert.match(adviceFor(damaged), /\$ quire cluster status --wait$/);
  }
});

test("a learner that could win an election ends no halt, because it does not campaign", () => {
  const final = { terms: [1, 1], configuration: { ...votersOn([2]), learners: votersOn([3]).voters } };
  const joint = { terms: [1], configuration: { ...votersOn([1]), incoming: votersOn([2]) } };
  assert.equal(isNeeded({ ...final, doubt: "torn" }, joint, final), true);
  assert.equal(isNeeded(final, joint, final), false);
});
