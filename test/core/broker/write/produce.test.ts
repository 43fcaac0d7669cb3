import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { nodeId, replicaId, type Term, term } from "../../../../src/base/ids.ts";
import { type AcksName, plainHeader } from "../../../../src/base/records/record-batch.ts";
import type { DataPlane, OfferedBatch, ProduceResult } from "../../../../src/core/broker/data-plane-port.ts";
import { RecordsEncoder } from "../../../../src/wire/codecs/records-codec.ts";
import { batchOf } from "../../../support/batches.ts";
import { settle } from "../../../support/fake-clock.ts";
import { refusal } from "../../../support/refusals.ts";
import { AT, fixture } from "../fixture.ts";

const produce = (
  dataPlane: DataPlane,
  change: {
    acks?: AcksName;
    timeoutMs?: number;
    batch?: OfferedBatch;
    ifTerm?: Term;
    topic?: string;
    partition?: number;
  } = {},
): Promise<ProduceResult> =>
  new Promise((resolve, reject) => {
    let calls = 0;
    dataPlane.produce({ ...AT, acks: "quorum", timeoutMs: 1_000, batch: batchOf(["a", "b"]), ...change }, (outcome) => {
      calls += 1;
      assert.equal(calls, 1, "one outcome");
      if (outcome instanceof Error) reject(outcome);
      else resolve(outcome);
    });
  });

test("a batch is acknowledged when it is committed, with its offset, its term and the number of replicas", async () => {
  const { dataPlane, replica } = fixture();
  replica.commitsAtOnce = false;
  const answers: ProduceResult[] = [];
  const answer = produce(dataPlane).then((result) => answers.push(result));
  replica.syncAll();
  await settle();
  assert.deepEqual(answers, []);
  replica.commitAll();
  await answer;
  assert.deepEqual(answers, [{ index: 1, baseOffset: 0, term: 3, replicasOnDisk: 2 }]);
  replica.commitsAtOnce = true;
  assert.equal((await produce(dataPlane)).baseOffset, 2);
});

test("acks=leader answers when the leader has synced the batch, acks=none when the batch has a place in the log", async () => {
  const { dataPlane, replica } = fixture();
  replica.commitsAtOnce = false;
  assert.equal((await produce(dataPlane, { acks: "none" })).baseOffset, -1);
  replica.syncAll();
  const onLeader = produce(dataPlane, { acks: "leader" });
  await settle();
  replica.syncAll();
  assert.deepEqual(await onLeader, { baseOffset: 2, term: 3, replicasOnDisk: 1 });
});

test("a batch that is not committed in time has an unknown outcome, and holds its memory until the replica has finished with it", async () => {
  const { dataPlane, replica, clock } = fixture();
  replica.commitsAtOnce = false;
  const answer = produce(dataPlane, { timeoutMs: 200 });
  clock.advance(199);
  await settle();
  clock.advance(60);
  await refusal("WRITE_OUTCOME_UNKNOWN", () => answer);
  assert.ok(dataPlane.inflightBytes > 0);
  replica.commitAll();
  assert.equal(dataPlane.inflightBytes, 0);
  clock.advance(100);
  assert.equal(clock.timers, 0, "no timer while nothing waits");
});

test("a broker that does not lead the partition names the leader", async () => {
  const { dataPlane, replica, view } = fixture();
  replica.stepDown({ nodeId: nodeId(2), term: term(4) });
  const error = await refusal("NOT_LEADER", () => produce(dataPlane));
  assert.deepEqual(error.details, {
    topic: "orders",
    partition: 0,
    leaderNodeId: 2,
    leaderAddress: "127.0.0.1:2",
    term: 4,
  });
  view.setLeader(AT, 3, 5);
  assert.equal(
    (await refusal("NOT_LEADER", () => produce(dataPlane))).details["leaderNodeId"],
    3,
    "the newer term wins",
  );
  view.setAlive(3, false);
  await refusal("LEADER_UNKNOWN", () => produce(dataPlane));
});

test("a refusal by the replica names the leader and its address", async () => {
  const { dataPlane, replica, view } = fixture();
  replica.commitsAtOnce = false;
  const answer = produce(dataPlane);
  await settle();
  replica.stepDown(null);
  view.setLeader(AT, 2, 9);
  replica.failAll(new QuireError("NOT_LEADER", "gave way"));
  assert.equal((await refusal("NOT_LEADER", () => answer)).details["leaderAddress"], "127.0.0.1:2");
  assert.equal(dataPlane.inflightBytes, 0);
});

test("requests that cannot be served are refused, and nothing is appended", async () => {
  const { dataPlane, replica, view, replicas } = fixture();
  await refusal("TOPIC_NOT_FOUND", () => produce(dataPlane, { topic: "nothing" }));
  await refusal("PARTITION_NOT_FOUND", () => produce(dataPlane, { partition: 1 }));
  await refusal("CORRUPT_BATCH", () => produce(dataPlane, { batch: batchOf(["a"], { recordCount: 2 }) }));
  await refusal("STALE_TERM", () => produce(dataPlane, { ifTerm: term(2) }));
  replica.failure = new Error("fdatasync failed");
  await refusal("REPLICA_FAILED", () => produce(dataPlane));
  replicas.clear();
  await refusal("LEADER_UNKNOWN", () => produce(dataPlane));
  view.ready = false;
  await refusal("NOT_READY", () => produce(dataPlane, { topic: "nothing" }));
  assert.equal(replica.frames.length, 0);
  assert.equal(dataPlane.inflightBytes, 0);
});

test("a topic's former partitions and settings refuse no batch for good while the broker catches up with the cluster metadata", async () => {
  const { dataPlane, view, topic } = fixture();
  const reasons = async (): Promise<string[]> => {
    const changes = [{ partition: 1 }, { batch: batchOf(["a".repeat(200)]) }, { batch: batchOf(["no key"]) }];
    return await Promise.all(
      changes.map((change) => produce(dataPlane, change).then(String, (error: QuireError) => error.reason)),
    );
  };
  view.ready = false;
  await produce(dataPlane);
  Object.assign(topic.settings, { batchBytesMax: 100, cleanup: "compact" });
  assert.deepEqual(await reasons(), ["NOT_READY", "NOT_READY", "NOT_READY"]);
  view.ready = true;
  assert.deepEqual(await reasons(), ["PARTITION_NOT_FOUND", "BATCH_TOO_LARGE", "INVALID_FIELD"]);
});

test("a leader accepts batches before the first entry of its term is committed", async () => {
  const { dataPlane, replica } = fixture();
  replica.serving = false;
  await produce(dataPlane, { ifTerm: replica.term });
  assert.equal(replica.frames.length, 1);
});

test("with a full disk a broker refuses to produce and nothing else", async () => {
  let room = false;
  const { dataPlane, replica } = fixture({ hasRoom: () => room });
  const error = await refusal("DISK_FULL", () => produce(dataPlane));
  assert.ok(error.retryAfterMs !== undefined);
  assert.equal(replica.frames.length, 0);
  room = true;
  await produce(dataPlane);
});

test("a batch is refused while fewer than W live replicas have room", async () => {
  const full = new Set<number>([2]);
  const { dataPlane, replica, view } = fixture({ hasRoomAt: (broker) => !full.has(broker) });
  const voters = [1, 2, 3].map((broker) => ({ replicaId: replicaId(broker), nodeId: nodeId(broker) }));
  replica.configuration = { voters, learners: [], w: 2, r: 2 };
  await produce(dataPlane);
  full.add(3);
  const error = await refusal("DISK_FULL", () => produce(dataPlane));
  assert.equal(error.details["brokers"], "2,3");
  full.delete(3);
  view.setAlive(3, false);
  assert.equal((await refusal("DISK_FULL", () => produce(dataPlane))).details["brokers"], "2");
  // A broker that is down may have room, and come back in time to commit the batch.
  full.clear();
  await produce(dataPlane);
  assert.equal(replica.frames.length, 2);
});

test("a topic's batch limit applies if it is lower than the broker's", async () => {
  const { dataPlane, view, topic } = fixture();
  view.addTopic("orders", 1, { ...topic, settings: { ...topic.settings, batchBytesMax: 1_024 } });
  const error = await refusal("BATCH_TOO_LARGE", () => produce(dataPlane, { batch: batchOf(["x".repeat(1_100)]) }));
  assert.equal(error.details["limit"], 1_024);
});

test("bytes in flight are limited, and waiting callers are served in order when there is room", async () => {
  const { dataPlane, replica } = fixture({ inflightBytesMax: 100 });
  replica.commitsAtOnce = false;
  const first = produce(dataPlane, { batch: batchOf(["x".repeat(150)]) });
  const error = await refusal("THROTTLED", () => produce(dataPlane));
  assert.ok(error.retryAfterMs !== undefined);
  const order: string[] = [];
  dataPlane.onDrain(() => {
    order.push("a");
    produce(dataPlane, { batch: batchOf(["x".repeat(150)]) }).then(
      () => {},
      () => {},
    );
  });
  dataPlane.onDrain(() => order.push("b"));
  const cancel = dataPlane.onDrain(() => order.push("cancelled"));
  cancel();
  await settle();
  assert.deepEqual(order, []);
  replica.commitAll();
  await first;
  await settle();
  assert.deepEqual(order, ["a"], "the first caller has used the room");
  replica.commitAll();
  await settle();
  assert.deepEqual(order, ["a", "b"]);
});

test("a closed data plane refuses with SHUTTING_DOWN", async () => {
  const { dataPlane } = fixture();
  dataPlane.close();
  await refusal("SHUTTING_DOWN", () => produce(dataPlane));
});

const numbered = (baseSequence: number, producerEpoch = 0): OfferedBatch =>
  batchOf(["a", "b"], { producerId: 7, producerEpoch, baseSequence });

test("a batch that is sent again gets the offset of the original, committed or not, and is appended once", async () => {
  const { dataPlane, replica } = fixture();
  replica.commitsAtOnce = false;
  const answers = [
    produce(dataPlane, { batch: numbered(0) }),
    produce(dataPlane, { batch: numbered(0) }),
    produce(dataPlane, { batch: numbered(2) }),
  ];
  await settle();
  replica.commitAll();
  assert.deepEqual(
    (await Promise.all(answers)).map(({ baseOffset }) => baseOffset),
    [0, 0, 2],
  );
  const again = await produce(dataPlane, { batch: numbered(0) });
  assert.deepEqual([again.baseOffset, again.term], [0, 3]);
  assert.equal((await produce(dataPlane, { batch: numbered(2), acks: "none" })).baseOffset, -1);
  assert.deepEqual(
    replica.frames.map(({ batch }) => batch.recordCount),
    [4],
    "both batches share an entry",
  );
  assert.equal(dataPlane.inflightBytes, 0);
});

test("with a full disk a retry gets its answer, and a refused new batch leaves its sequence free", async () => {
  let hasRoom = true;
  const { dataPlane } = fixture({ hasRoom: () => hasRoom });
  await produce(dataPlane, { batch: numbered(0) });
  hasRoom = false;
  assert.equal((await produce(dataPlane, { batch: numbered(0) })).baseOffset, 0);
  await refusal("DISK_FULL", () => produce(dataPlane, { batch: numbered(2) }));
  hasRoom = true;
  await refusal("OUT_OF_ORDER_SEQUENCE", () => produce(dataPlane, { batch: numbered(4) }));
  assert.equal((await produce(dataPlane, { batch: numbered(2) })).baseOffset, 2);
});

test("a new leader refuses idempotent producers until it has applied the entries of former leaders", async () => {
  const { dataPlane, replica } = fixture();
  replica.serving = false;
  await refusal("NOT_READY", () => produce(dataPlane, { batch: numbered(0) }));
  assert.equal((await produce(dataPlane)).baseOffset, 0, "a batch without a producer is accepted");
  replica.serving = true;
  assert.equal((await produce(dataPlane, { batch: numbered(0) })).baseOffset, 2);
});

test("a new term knows the written batches of a producer, and none that were pending in the old term", async () => {
  const { dataPlane, replica } = fixture();
  replica.commitsAtOnce = false;
  const lost = produce(dataPlane, { batch: numbered(0) });
  const follower = produce(dataPlane, { batch: numbered(0) });
  await settle();
  replica.failAll(new QuireError("WRITE_OUTCOME_UNKNOWN", "lost its leadership"));
  await refusal("WRITE_OUTCOME_UNKNOWN", () => lost);
  await refusal("WRITE_OUTCOME_UNKNOWN", () => follower);
  replica.frames.pop();
  replica.term = term(4);
  await refusal("OUT_OF_ORDER_SEQUENCE", () => produce(dataPlane, { batch: numbered(2) }));
  const again = produce(dataPlane, { batch: numbered(0) });
  await settle();
  replica.commitAll();
  assert.equal((await again).baseOffset, 0);
});

test("a retry has its own deadline, and the original continues", async () => {
  const { dataPlane, replica, clock } = fixture();
  replica.commitsAtOnce = false;
  const original = produce(dataPlane, { batch: numbered(0), timeoutMs: 10_000 });
  const retry = produce(dataPlane, { batch: numbered(0), timeoutMs: 200 });
  await settle();
  clock.advance(300);
  const error = await refusal("WRITE_OUTCOME_UNKNOWN", () => retry);
  assert.match(error.message, /send the same batch again/);
  replica.commitAll();
  assert.equal((await original).baseOffset, 0);
  assert.equal(dataPlane.inflightBytes, 0);
});

test("an uncompressed batch that omits its largest timestamp is stored with it", async () => {
  const { dataPlane, replica } = fixture();
  const encoder = new RecordsEncoder();
  for (const deltaMs of [0, 70, -5]) encoder.append(undefined, "v", deltaMs);
  const body = encoder.take();
  await produce(dataPlane, {
    batch: { ...plainHeader(body, { recordCount: 3, baseTimestampMs: 100, maxTimestampMs: 0 }), body },
  });
  assert.equal(replica.frames[0]?.batch.maxTimestampMs, 170);
});

test("large batches wait for each other, and usual ones pass them", async () => {
  const { dataPlane, replica, topic } = fixture();
  Object.assign(topic.settings, { recordBytesMax: 4_000_000 });
  replica.commitsAtOnce = false;
  const batch = batchOf(["x".repeat(3_000_000)]);
  const admitted = [produce(dataPlane, { batch }), produce(dataPlane)];
  await refusal("THROTTLED", () => produce(dataPlane, { batch }));
  let isDrained = false;
  dataPlane.largeAdmission.onDrain(() => (isDrained = true));

  replica.commitAll();
  await Promise.all(admitted);
  await settle();

  assert.deepEqual([isDrained, dataPlane.largeAdmission.inflightBytes], [true, 0]);
});
