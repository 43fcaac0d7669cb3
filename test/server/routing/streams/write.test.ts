import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { offset } from "../../../../src/base/ids.ts";
import { KIB, limits, writeLimits } from "../../../../src/base/limits.ts";
import { NO_JOB_OPTIONS } from "../../../../src/base/queues/job-options.ts";
import { WriteChain } from "../../../../src/server/routing/streams/write/write-chain.ts";
import { write, writeBacklog } from "../../../../src/server/routing/streams/write.ts";
import { batchOf } from "../../../support/batches.ts";
import { settle } from "../../../support/fake-clock.ts";
import type { FakeReplica } from "../../../support/fake-replica.ts";
import { fakeSessionCall } from "../../../support/fake-session-call.ts";
import { lostAnswer, recordOf, recordsOf, writeFixture } from "./write-fixture.ts";

const OVERDUE_MS = writeLimits.timeoutMs + 200;
const FIRST = { topic: "orders", partition: 0 };

test("a partition has one batch in flight, and the writes of all callers that arrive meanwhile form the next one", async (context) => {
  const { send, next, arrive, deliver, attempts, stored, replicas, clock } = writeFixture(context);
  const results = [send("a")];
  const first = await next();
  results.push(send([recordOf("b"), recordOf("c")]));
  await settle();
  results.push(send("d", { call: fakeSessionCall(clock).call }));
  await settle();
  assert.equal(attempts.length, 0);

  first.answer(await arrive(first));
  await deliver();
  assert.deepEqual(await Promise.all(results), [0, 1, 3]);
  assert.deepEqual(stored(), ["a", "b", "c", "d"]);
  assert.equal(replicas[0]?.frames.length, 2);
});

for (const spreadMs of [1_000, limits.timestampMsMax - 5]) {
  test(`records that share a batch keep timestamps that are ${spreadMs} ms apart`, async (context) => {
    const { send, deliver, replicas } = writeFixture(context);
    const records = [5 + spreadMs, 5, 7].map((timestampMs) => ({ value: `at ${timestampMs}`, timestampMs }));
    for (const { value, timestampMs } of records) void send([recordOf(value, { timestampMs })]);
    await deliver();
    assert.deepEqual(recordsOf(replicas[0] as FakeReplica), records);
    assert.equal(replicas[0]?.frames.length, 1);
  });
}

test("a partition that this broker leads is written without the relay", async (context) => {
  const { asked, send, attempts } = writeFixture(context);
  const replica = asked.lead("orders", 0);
  assert.deepEqual([await send("a"), await send("b")], [0, 1]);
  assert.equal(recordsOf(replica).length, 2);
  assert.equal(attempts.length, 0);
});

test("while the memory of this broker is full, a write gets its turn before a producer that has waited less long", async (context) => {
  const { asked, send } = writeFixture(context);
  const { dataPlane } = asked;
  const replica = asked.lead("orders", 0);
  await send("takes the producer id");
  replica.commitsAtOnce = false;
  const batch = batchOf(new Array(30).fill("x".repeat(60 * KIB)));
  const fill = (): void => {
    while (dataPlane.inflightBytes < dataPlane.inflightBytesMax)
      dataPlane.produce({ ...FIRST, acks: "quorum", timeoutMs: 60_000, batch }, () => {});
  };
  fill();
  const before = replica.log.endOffset;
  const result = send("a");
  await settle();
  dataPlane.onDrain(fill);
  replica.commitAll();
  await settle();
  replica.commitAll();
  assert.equal(await Promise.race([result, settle()]), before);
});

test("the jobs of a shared batch keep their records, and each caller gets its own duplicates", async (context) => {
  const { routing, session, next } = writeFixture(context);
  const job = (jobId: string) => recordOf(jobId, { job: { ...NO_JOB_OPTIONS, jobId } });
  const writes = [[job("x"), recordOf("")], [recordOf(""), job("y"), job("x")], [job("y")]];
  const results = writes.map((records) => write(routing, "orders", records, session.call, { partition: 0 }));
  const { request, answer } = await next();
  assert.deepEqual(
    request.jobs?.map(({ position, options }) => `${position} ${options?.jobId}`),
    ["0 x", "3 y", "4 x", "5 y"],
  );

  const duplicate = (position: number, originalOffset: number) => ({ position, originalOffset });
  answer({ baseOffset: offset(10), replicasOnDisk: 2, duplicates: [duplicate(4, 10), duplicate(5, 13)] });
  assert.deepEqual(
    (await Promise.all(results)).map(([part]) => part?.outcome),
    [
      { baseOffset: 10, replicasOnDisk: 2, duplicates: [] },
      { baseOffset: 12, replicasOnDisk: 2, duplicates: [duplicate(2, 10)] },
      { baseOffset: 15, replicasOnDisk: 2, duplicates: [duplicate(0, 13)] },
    ],
  );
});

test("a batch whose answer is lost is repeated unchanged, also after refusals, and written once", async (context) => {
  const { send, next, arrive, deliver, stored } = writeFixture(context);
  const results = [send("a")];
  const first = await next();
  await arrive(first);
  first.answer(lostAnswer);
  results.push(send("b"));
  for (const reason of ["NOT_LEADER", "DISK_FULL"] as const) (await next()).answer(new QuireError(reason, "not now"));
  await deliver();
  assert.deepEqual(await Promise.all(results), [0, 1]);
  assert.deepEqual(stored(), ["a", "b"]);
});

test("a new leader gets the batch although its predecessor stays silent, whose late answer is ignored", async (context) => {
  const { send, next, arrive, deliver, view, stored } = writeFixture(context);
  const results = [send("a")];
  const silent = await next();
  const late = await arrive(silent);
  results.push(send("b"));
  view.setLeader(FIRST, 2, 4);
  (await next()).answer(new QuireError("NOT_READY", "just elected"));
  await deliver();
  results.push(send("c"));
  silent.answer(late);
  await deliver();
  assert.deepEqual(await Promise.all(results), [0, 1, 2]);
  assert.deepEqual(stored(), ["a", "b", "c"]);
});

test("a batch is repeated without a pause if its leader has announced itself while the refusal was on its way", async (context) => {
  const { send, next, advance, attempts, deliver, view } = writeFixture(context);
  const result = send("a");
  const early = await next();
  view.setLeader(FIRST, 2, 3);
  await advance(0);
  early.answer(new QuireError("NOT_READY", "just elected"));
  await advance(0);
  (attempts.shift() ?? assert.fail("no pause")).answer(new QuireError("NOT_READY", "still not"));
  await advance(0);
  assert.equal(attempts.length, 0, "a refusal without news is followed by a pause");
  await deliver();
  assert.equal(await result, 0);
});

for (const arrives of ["before", "after"] as const) {
  test(`after an unknown outcome, the next write is stored, and an old batch that arrives ${arrives} it does not follow it`, async (context) => {
    const { send, next, arrive, advance, deliver, stored } = writeFixture(context);
    const old = send("old");
    const attempt = await next();
    const waiting = send("never sent");
    await advance(OVERDUE_MS);
    assert.deepEqual([await old, await waiting], ["WRITE_OUTCOME_UNKNOWN", "QUORUM_UNAVAILABLE"]);

    if (arrives === "before") await arrive(attempt);
    else await advance(2 * writeLimits.idleMs);
    void send("new");
    await deliver();
    await arrive(attempt);
    assert.deepEqual(stored(), arrives === "before" ? ["old", "new"] : ["new"]);
  });
}

test("records that every attempt has refused are reported as not written, at the deadline of their call", async (context) => {
  const { send, next, advance, deliver, session, stored, view } = writeFixture(context);
  const results = [send("hurried", { call: { ...session.call, remainingMs: () => 2_000 } }), send("patient")];
  (await next()).answer(new QuireError("NOT_LEADER", "not here"));
  view.setLeader(FIRST, 0, 0);
  await advance(2_200);
  view.setLeader(FIRST, 2, 4);
  await deliver();
  assert.deepEqual(await Promise.all(results), ["QUORUM_UNAVAILABLE", 0]);
  assert.deepEqual(stored(), ["patient"]);
});

test("a partition that has forgotten the producer gets a new epoch, unless the batch may be written already", async (context) => {
  const { send, next, arrive, deliver, replicas, stored } = writeFixture(context);
  const results = [send("a")];
  await deliver();
  replicas[0]?.producers.clear();
  results.push(send("b"));
  await deliver();
  results.push(send("c"));
  const attempt = await next();
  await arrive(attempt);
  replicas[0]?.producers.clear();
  attempt.answer(lostAnswer);
  results.push(send("d"));
  await deliver();
  assert.deepEqual(await Promise.all(results), [0, 1, "WRITE_OUTCOME_UNKNOWN", 3]);
  assert.deepEqual(stored(), ["a", "b", "c", "d"]);
});

const intrusions = { DUPLICATE_SEQUENCE: [0, 1, 6], INVALID_FIELD: [0, 2, 1], PRODUCER_FENCED: [900, 1, 1] } as const;
for (const [reason, [producerEpoch, recordCount, batches]] of Object.entries(intrusions)) {
  test(`${reason} for a batch that was never written is not taken for a success`, async (context) => {
    const { send, next, arrive, deliver, stored } = writeFixture(context);
    const result = send("own");
    const attempt = await next();
    const { batch } = attempt.request;
    const body = Buffer.concat(new Array(recordCount).fill(batch.body));
    for (let at = 0; at < batches; at++) {
      const foreign = {
        ...batch,
        body,
        crc32: undefined,
        uncompressedBytes: 0,
        recordCount,
        producerEpoch,
        baseSequence: at,
      };
      await arrive({ ...attempt, request: { ...attempt.request, batch: foreign } });
    }
    const refusal = await arrive(attempt);
    assert.equal((refusal as QuireError).reason, reason);
    attempt.answer(refusal);
    await deliver();
    assert.equal(await result, recordCount * batches);
    assert.equal(stored().length, recordCount * batches + 1);
  });
}

test("a producer that has used up its epochs takes a new id", async (context) => {
  const { send, deliver, producer, stored } = writeFixture(context);
  producer.epochs = 1;
  for (const partition of [0, 1]) void send("a", { partition });
  await deliver();
  assert.deepEqual([stored(0), stored(1), producer.ids], [["a"], ["a"], 2]);
});

test("records that wait for a deleted topic are not written to its successor", async (context) => {
  const { send, next, advance, attempts, view } = writeFixture(context);
  const results = [send("in doubt")];
  (await next()).answer(lostAnswer);
  results.push(send("waiting"));
  view.removeTopic("orders");
  view.addTopic("orders", 1);
  view.setLeader(FIRST, 2, 1);
  await advance(400);
  assert.equal(attempts.length, 0);
  assert.deepEqual(await Promise.all(results), ["WRITE_OUTCOME_UNKNOWN", "TOPIC_NOT_FOUND"]);
  void send("new");
  assert.equal((await next()).request.batch.baseSequence, 0);
});

test("a partition that was added since the stream began is looked up each time that it is missing", async (context) => {
  const { send, leader, view, next } = writeFixture(context);
  assert.equal(await send("a", { partition: 2 }), "PARTITION_NOT_FOUND");
  leader.view.addTopic("orders", 3);
  const result = send("a", { partition: 2 });
  await settle();
  view.addTopic("orders", 3);
  view.setLeader({ topic: "orders", partition: 2 }, 2, 1);
  (await next()).answer({ baseOffset: offset(0), replicasOnDisk: 2 });
  assert.equal(await result, 0);
});

test("a bad write is refused before it is queued", async (context) => {
  const { send, routing, session, view, writer } = writeFixture(context);
  const header = { key: "k", value: Buffer.alloc(0) };
  const large = recordOf("x".repeat(60 * KIB));
  const wordy = recordOf("", { job: { ...NO_JOB_OPTIONS, jobId: "i".repeat(128), tenant: "t".repeat(128) } });
  assert.equal(await send([]), "INVALID_FIELD");
  assert.equal(await send([recordOf("", { headers: new Array(101).fill(header) })]), "INVALID_FIELD");
  assert.equal(await send([recordOf("", { job: { ...NO_JOB_OPTIONS, priority: 10 } })]), "INVALID_FIELD");
  assert.equal(await send("x".repeat(64 * KIB)), "RECORD_TOO_LARGE");
  assert.equal(await send(new Array(40).fill(large)), "BATCH_TOO_LARGE");
  assert.equal(await send(new Array(25_000).fill(wordy)), "BATCH_TOO_LARGE");
  assert.equal(await send("a", { partition: -1 }), "INVALID_FIELD");
  view.addTopic("$internal");
  await assert.rejects(write(routing, "$internal", [large], session.call), { reason: "INVALID_NAME" });
  const { settings } = view.addTopic("orders", 2);
  view.addTopic("orders", 2, { settings: { ...settings, cleanup: "compact" } });
  assert.equal(await send("no key"), "INVALID_FIELD");
  assert.equal(writer.bytes, 0);
});

const LENIENT = { limits: { recordBytesMax: 128 * KIB, batchBytesMax: 1_024 * KIB } };
const REFUSED_BY_LEADER = "x".repeat(65 * KIB);

test("a record that only the leader refuses fails no other write of its batch", async (context) => {
  const { send, deliver, stored } = writeFixture(context, LENIENT);
  const results = ["a", "b", REFUSED_BY_LEADER, "c", "d"].map((value) => send(value));
  await deliver();
  assert.deepEqual(await Promise.all(results), [0, 1, "RECORD_TOO_LARGE", 2, 3]);
  assert.deepEqual(stored(), ["a", "b", "c", "d"]);
});

test("a failed write stops the later writes of its chain, but neither the earlier ones nor those of others", async (context) => {
  const { send, deliver, stored } = writeFixture(context, LENIENT);
  const [chain, other] = [new WriteChain(), new WriteChain()];
  const results = [
    send("a", { chain }),
    send(REFUSED_BY_LEADER, { chain }),
    send("b", { chain }),
    send("c", { chain: other }),
    send([], { chain: other }),
  ];
  await deliver();
  assert.deepEqual(await Promise.all(results), [0, "RECORD_TOO_LARGE", "EARLIER_BATCH_REFUSED", 1, "INVALID_FIELD"]);
  assert.deepEqual(stored(), ["a", "c"]);
});

test("every write is charged and checked, and a denial is audited", async (context) => {
  const { send, deliver, session, stored } = writeFixture(context);
  const allowed = send([recordOf("abc"), recordOf("de")]);
  session.deny({ operation: "write", resource: "topic", name: "orders" });
  const denied = send("f");
  await deliver();
  assert.deepEqual([await allowed, await denied, stored()], [0, "PERMISSION_DENIED", ["abc", "de"]]);
  assert.deepEqual(session.usages[0], { requestsPerSecond: 1, recordsInPerSecond: 2, bytesInPerSecond: 5 });
  assert.equal(session.audited.length, 1);
});

test("a write that waits for its turn is overtaken by other sessions, but not by its own", async (context) => {
  const { send, deliver, session, routing, stored, clock } = writeFixture(context);
  let giveTurn = (): void => {};
  void send("first", { call: { ...session.call, turn: () => new Promise((resolve) => (giveTurn = resolve)) } });
  void send("second");
  void send("other", { call: fakeSessionCall(clock).call });
  await deliver();
  assert.deepEqual(stored(), ["other"]);
  assert.notEqual(writeBacklog(routing, session.call), undefined);

  giveTurn();
  await deliver();
  assert.deepEqual(stored(), ["other", "first", "second"]);
  assert.equal(writeBacklog(routing, session.call), undefined);
});

test("a write waits until the broker has read the metadata", async (context) => {
  const { send, deliver, view, stored } = writeFixture(context);
  view.ready = false;
  const result = send("a");
  await deliver();
  assert.deepEqual(stored(), []);
  view.ready = true;
  view.changed();
  await deliver();
  assert.equal(await result, 0);
});

test("a partition without a leader takes a bounded share of the memory, holds back its writers, and delays no other", async (context) => {
  const bytesMax = 1_024 * KIB;
  const { send, deliver, advance, session, routing, view, writer, clock } = writeFixture(context, { bytesMax });
  view.setLeader(FIRST, 0, 0);
  for (let count = 0; count < 100; count++) void send("x".repeat(10 * KIB));
  assert.ok(writer.bytes < bytesMax / 4, `${writer.bytes} bytes are queued`);
  assert.notEqual(writeBacklog(routing, session.call), undefined);

  const { call } = fakeSessionCall(clock);
  const results = [send("a", { call, partition: 1 }), send("b", { call, partition: 1 })];
  assert.equal(writeBacklog(routing, call), undefined);
  await deliver();
  assert.deepEqual(await Promise.all(results), [0, 1]);

  view.setLeader(FIRST, 2, 4);
  await deliver();
  await advance(0);
  assert.deepEqual([writeBacklog(routing, session.call), writer.bytes], [undefined, 0]);
});

for (const ends of ["before", "after"] as const) {
  test(`calls that end ${ends} their records enter a full queue do not pile them up beyond the memory`, async (context) => {
    const bytesMax = 1_024 * KIB;
    const { send, deliver, view, writer, clock, stored } = writeFixture(context, { bytesMax });
    view.setLeader(FIRST, 0, 0);
    const results = Array.from({ length: 100 }, () => {
      const { call, end } = fakeSessionCall(clock);
      if (ends === "before") end();
      const result = send("x".repeat(50 * KIB), { call });
      end();
      return result;
    });
    assert.ok(writer.bytes > bytesMax / 2 && writer.bytes <= bytesMax, `${writer.bytes} bytes are queued`);

    view.setLeader(FIRST, 2, 4);
    await deliver();
    const written = stored().map((_, at) => at);
    assert.deepEqual(await Promise.all(results), [...written, ...new Array(100 - written.length).fill("THROTTLED")]);
  });
}

test("records that are sent keep their outcome when their call ends while the memory is full", async (context) => {
  const { send, next, arrive, session } = writeFixture(context, { bytesMax: 0 });
  const result = send("a");
  const attempt = await next();
  session.end();
  attempt.answer(await arrive(attempt));
  assert.equal(await result, 0);
});

test("a session that ignores its backlog is refused at a limit", async (context) => {
  const { send, session } = writeFixture(context);
  void send("a", { call: { ...session.call, turn: () => new Promise(() => {}) } });
  for (let count = 0; count < writeLimits.waitingPerSession; count++) void send([]);
  assert.equal(await send("b"), "THROTTLED");
});

test("an idle writer has no timer and does not watch the view", async (context) => {
  const { send, deliver, advance, clock, view } = writeFixture(context);
  const before = [clock.timers, view.watchers.size];
  void send("a");
  await deliver();
  await advance(2 * writeLimits.idleMs);
  assert.deepEqual([clock.timers, view.watchers.size], before);
});

test("a writer that closes says which writes may be stored, and leaves no timer", async (context) => {
  const { send, next, writer, clock } = writeFixture(context);
  const results = [send("sent")];
  (await next()).answer(lostAnswer);
  results.push(send("waiting"));
  writer.close();
  results.push(send("late"));
  assert.deepEqual(await Promise.all(results), ["WRITE_OUTCOME_UNKNOWN", "SHUTTING_DOWN", "SHUTTING_DOWN"]);
  await settle();
  assert.equal(clock.timers, 0);
});

test("a large write holds back its own session, and fills no other queue", (context) => {
  const { send, session, routing, view, clock } = writeFixture(context, { bytesMax: 1_024 * KIB });
  Object.assign(view.topic("orders")?.settings ?? {}, { recordBytesMax: limits.largeRecordBytes });
  const { call } = fakeSessionCall(clock);

  void send("x".repeat(3_000 * KIB));
  void send("a", { call, partition: 1 });

  assert.notEqual(writeBacklog(routing, session.call), undefined);
  assert.equal(writeBacklog(routing, call), undefined);
});
