import assert from "node:assert/strict";
import { test } from "node:test";
import { ownCall } from "../../../src/base/call-context.ts";
import { QuireError } from "../../../src/base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { nodeId, offset } from "../../../src/base/ids.ts";
import { append, partitionRecords } from "../../../src/server/routing/append.ts";
import { readCopy } from "../../../src/server/routing/copies.ts";
import { describeGroup, firstPlace } from "../../../src/server/routing/describe-group.ts";
import { raiseClusterFeatureLevel } from "../../../src/server/routing/feature-level.ts";
import { fetch } from "../../../src/server/routing/fetch.ts";
import { commitOffsets, committedOffsets } from "../../../src/server/routing/group-offsets.ts";
import { summarizeGroups } from "../../../src/server/routing/list-groups.ts";
import { listOffsets } from "../../../src/server/routing/list-offsets.ts";
import type { Routing } from "../../../src/server/routing/routing.ts";
import { createTopic, findTopic, updateTopic } from "../../../src/server/routing/topics.ts";
import { batchOf } from "../../support/batches.ts";
import { settle } from "../../support/fake-clock.ts";
import { refusal } from "../../support/refusals.ts";
import { until } from "../../support/until.ts";
import { linkBrokers } from "./linked-brokers.ts";

const at = { topic: "orders", partition: 1 };
const context = () => ownCall(() => 5_000);

test("a protocol that uses only routing writes, reads and commits through the leader", async (testContext) => {
  const { asked, leader, replicas } = linkBrokers(testContext);
  const { routing } = asked;
  for (const value of ["a", "b"]) {
    const records = [{ value: Buffer.from(value), headers: [] }];
    await append(routing, { ...at, acks: "quorum", batch: batchOf([value]), records }, context());
  }
  const request = { ...at, offset: offset(1), bytesMax: 1_000, bytesMin: 1, waitMsMax: 0 };
  const { batches, readableOffset, leader: answeredBy } = await fetch(routing, request, context());
  assert.deepEqual([batches.map(({ baseOffset }) => baseOffset), readableOffset, answeredBy.nodeId], [[1], 2, 2]);
  assert.deepEqual(batches[0]?.body, replicas[1]?.frames[1]?.body);

  const [latest] = await listOffsets(routing, [{ ...at, position: { kind: "latest" } }], context());
  assert.deepEqual(latest, { offset: 2, timestampMs: undefined, leader: { nodeId: 2, term: 3 } });

  const generation = leader.groups.own("billing", replicas[1]?.replicaSetId as never, "m");
  const commit = { ...at, group: "billing", memberId: "m", generation, offset: offset(2) };
  assert.deepEqual(await commitOffsets(routing, [commit], context()), [{ offset: 2, leader: { nodeId: 2, term: 3 } }]);
  const [committed] = await committedOffsets(routing, [{ ...at, group: "billing", owner: undefined }], context());
  assert.ok(committed !== undefined && !(committed instanceof QuireError));
  assert.deepEqual([committed.offset, committed.readableOffset], [2, 2]);
});

test("while a group coordinator gives no answer, the state of its groups is unknown, and their description comes from the cluster metadata", async (testContext) => {
  const { asked, unanswered } = linkBrokers(testContext);
  const { groups, routing } = asked;
  const entered = [
    { memberId: "m", instanceId: "", clientId: "", sessionTimeoutMs: 10_000, topics: ["orders"], pattern: "" },
  ];
  const group = await groups.changeGroup({
    group: "billing",
    version: 0,
    coordinator: nodeId(2),
    strategy: "uniform",
    nowMs: 1,
    entered,
  });
  unanswered.add("groupStates").add("describeGroup");
  const [summary] = await summarizeGroups(routing, [group], { prefix: "", after: undefined, countMax: 10 }, context());
  assert.equal(summary?.state, undefined);
  const { members, partitions } = await describeGroup(routing, "billing", firstPlace, context());
  assert.deepEqual([members.map(({ memberId }) => memberId), partitions.length], [["m"], 2]);
});

test("a new feature level is answered when the other brokers have it too", async (testContext) => {
  const { asked, leader } = linkBrokers(testContext);
  leader.admin.answer = () => NEWEST_FEATURE_LEVEL + 1;
  leader.view.featureLevel += 1;
  const raising = raiseClusterFeatureLevel(leader.routing, context());
  assert.equal(await Promise.race([raising, settle().then(() => "waits")]), "waits");
  asked.view.featureLevel += 1;
  asked.view.addTopic("wakes-the-watchers");
  assert.equal(await raising, NEWEST_FEATURE_LEVEL + 1);
});

test("the controller raises the feature level, whichever broker is asked", async (testContext) => {
  const { asked, leader } = linkBrokers(testContext);
  asked.admin.answer = () => Promise.reject(new QuireError("NOT_LEADER", "broker 2 is the controller"));
  leader.admin.answer = () => NEWEST_FEATURE_LEVEL;
  assert.equal(await raiseClusterFeatureLevel(asked.routing, context()), NEWEST_FEATURE_LEVEL);
  assert.deepEqual(leader.admin.calls, [["raiseFeatureLevel"]]);
});

test("a controller without the newest feature level is named, and not asked", async (testContext) => {
  const { asked, leader } = linkBrokers(testContext);
  asked.view.featureLevelOf = (id) => (id === 2 ? 1 : 2);
  await assert.rejects(raiseClusterFeatureLevel(asked.routing, context()), {
    reason: "FEATURE_LEVEL_UNSUPPORTED",
    message: /broker 2 .*supports only level 1/,
  });
  assert.deepEqual(leader.admin.calls, []);
});

test("a broker that has not caught up with the metadata assigns no key to a partition, because partitions may have been added", async (testContext) => {
  const { routing, view } = linkBrokers(testContext).asked;
  view.ready = false;
  await assert.rejects(partitionRecords(routing, "orders", [{ key: Buffer.from("a"), headers: [] }], context()), {
    reason: "NOT_READY",
  });
  assert.equal((await partitionRecords(routing, "orders", [{ headers: [] }], context())).length, 1);
});

test("a fetch that has waited long follows its partition to a new leader, and waits there only for the rest of its time", async (testContext) => {
  const { asked, replicas } = linkBrokers(testContext);
  const localFetch = testContext.mock.method(asked.dataPlane, "fetch");
  const longCall = ownCall(() => 65_000);
  const fetching = fetch(
    asked.routing,
    { ...at, offset: offset(0), bytesMax: 1_000, bytesMin: 1, waitMsMax: 60_000 },
    longCall,
  );
  await until(() => replicas[1]?.watchers.size === 1);
  const monotonicMs = asked.clock.monotonicMs.bind(asked.clock);
  testContext.mock.method(asked.clock, "monotonicMs", () => monotonicMs() + 40_000);
  asked.lead("orders", 1).add(["a"]);
  replicas[1]?.stepDown(null);
  const [{ batches, leader }] = await Promise.all([fetching, until(() => localFetch.mock.callCount() > 1)]);
  assert.deepEqual([batches.length, leader.nodeId], [1, 1]);
  const waitMs = localFetch.mock.calls.at(-1)?.arguments[0].waitMsMax ?? 0;
  assert.ok(waitMs > 0 && waitMs <= 20_000, `${waitMs} ms`);
});

for (const [name, change] of [
  ["creation", (routing: Routing) => createTopic(routing, { name: "orders" }, context())],
  ["change", (routing: Routing) => updateTopic(routing, "orders", { partitions: 5 }, context())],
] as const) {
  test(`the answer to the ${name} of a topic does not describe a deleted topic that the asked broker still knows`, async (testContext) => {
    const { asked, leader } = linkBrokers(testContext);
    asked.admin.answer = () => Promise.reject(new QuireError("NOT_LEADER", "broker 2 is the controller"));
    leader.admin.answer = () => leader.view.addTopic("orders", 5, { topicId: "new" });
    const answer = change(asked.routing);
    await settle();
    asked.view.addTopic("orders", 5, { topicId: "new" });
    for (let partition = 0; partition < 5; partition++) asked.lead("orders", partition);
    const { topicId, partitionStates } = await answer;
    assert.deepEqual([topicId, partitionStates.map((state) => state.leader?.nodeId)], ["new", [1, 1, 1, 1, 1]]);
  });
}

test("a read of a copy that has waited long follows its partition to a new leader, and waits there only for the rest of its time", async (testContext) => {
  const { asked, replicas } = linkBrokers(testContext);
  const localRead = testContext.mock.method(asked.dataPlane, "readCopy");
  const longCall = ownCall(() => 60_000);
  const reading = readCopy(
    asked.routing,
    { ...at, topicId: "", offset: 0, maxBytes: 0, maxWaitMs: 30_000, withQueuePositions: false },
    longCall,
  );
  await until(() => replicas[1]?.watchers.size === 1);
  const monotonicMs = asked.clock.monotonicMs.bind(asked.clock);
  testContext.mock.method(asked.clock, "monotonicMs", () => monotonicMs() + 20_000);
  asked.lead("orders", 1).add(["a"]);
  replicas[1]?.stepDown(null);
  const [{ endOffset }] = await Promise.all([reading, until(() => localRead.mock.callCount() > 1)]);
  assert.equal(endOffset, 1);
  const waitMs = localRead.mock.calls.at(-1)?.arguments[0].maxWaitMs ?? 0;
  assert.ok(waitMs > 0 && waitMs <= 10_000, `${waitMs} ms`);
});

test("a topic that arrives while the controller is asked for it is not missing", async (testContext) => {
  const { asked, leader } = linkBrokers(testContext);
  leader.view.addTopic("news");
  const found = findTopic(asked.routing, "news", context());
  const lookup = asked.routing.topicLookup.catchUp(["news"], context());
  asked.view.addTopic("news");
  assert.equal((await found).name, "news");
  assert.equal(await lookup, true);
});

test("a broker whose controller does not answer calls no topic or partition missing, and still serves the known ones", async (testContext) => {
  const { asked, leader, unanswered } = linkBrokers(testContext);
  const { routing } = asked;
  leader.view.addTopic("news");
  unanswered.add("topics");
  await refusal("NOT_READY", () => findTopic(routing, "news", context()));
  await refusal("NOT_READY", () => routing.topicLookup.catchUp(["news"], context()));
  await routing.topicLookup.catchUp(["orders"], context());
  const queries = [at, { ...at, partition: 2 }, { topic: "news", partition: 0 }].map((each) => ({
    ...each,
    position: { kind: "latest" } as const,
  }));
  let isAnswered = false;
  const listing = listOffsets(routing, queries, context()).finally(() => {
    isAnswered = true;
  });
  // The timers of the forwarder's pauses do not keep the process alive.
  await until(() => isAnswered);
  assert.deepEqual(
    (await listing).map((outcome) => (outcome instanceof QuireError ? outcome.reason : outcome.offset)),
    [0, "NOT_READY", "NOT_READY"],
  );
});

test("a request that waits because the controller did not answer asks it again", async (testContext) => {
  const { asked, unanswered } = linkBrokers(testContext);
  unanswered.add("topics");
  // The request's wait of 200 ms must not end before the controller answers.
  const nowMs = asked.routing.clock.monotonicMs();
  const stoppedClock = testContext.mock.method(asked.routing.clock, "monotonicMs", () => nowMs);
  const queries = [at, { topic: "deleted", partition: 0 }].map((each) => ({
    ...each,
    position: { kind: "latest" } as const,
  }));
  let isAnswered = false;
  const listing = listOffsets(asked.routing, queries, context()).finally(() => {
    isAnswered = true;
  });
  await settle();
  unanswered.delete("topics");
  stoppedClock.mock.restore();
  await until(() => isAnswered);
  assert.deepEqual(
    (await listing).map((outcome) => (outcome instanceof QuireError ? outcome.reason : outcome.offset)),
    [0, "TOPIC_NOT_FOUND"],
  );
});
