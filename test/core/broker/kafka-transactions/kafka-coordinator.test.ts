import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { MIB } from "../../../../src/base/limits.ts";
import { ChunkWriter } from "../../../../src/core/broker/compaction/chunk-writer.ts";
import { type ChunkStep, encodeStep } from "../../../../src/core/broker/compaction/pass-steps.ts";
import { transactionModules } from "../../../../src/core/broker/transactions/transaction-modules.ts";
import { EntryKind, type Proposal } from "../../../../src/core/replica/replica-ports.ts";
import { recordCodec } from "../../../../src/node/record-codec.ts";
import { refusal } from "../../../support/refusals.ts";
import { wallTime } from "../../../support/wall-time.ts";
import { proposeTo } from "../../replica/replica-cluster.ts";
import { COORDINATOR, GROUPS, orders, ShakenBroker } from "./shaken-broker.ts";

const AT = orders(0);

/** Returns a producer whose open transaction has the record "a". */
async function begun(timeoutMs = 60_000) {
  const broker = new ShakenBroker();
  const producer = await broker.until(broker.init("id", { timeoutMs }));
  await broker.until(broker.add(producer, AT));
  await broker.until(broker.write(producer, AT, 0, "a"));
  const answer = broker.dataPlane.transactions.answer.bind(broker.dataPlane.transactions);
  return { broker, producer, answer, name: { producerId: producer.producerId, epoch: 0 } };
}

test("the next transaction waits for the markers of the previous one, continues its sequences, and is not ended by a repeated marker", async () => {
  const { broker, producer, answer, name } = await begun();
  broker.isHeldBack = () => true;
  await broker.until(broker.coordinator.end(producer, true));
  let isAdded = false;
  const added = broker.add(producer, AT).then(() => {
    isAdded = true;
  });
  await broker.run(1_000);
  assert.equal(isAdded, false);
  broker.isHeldBack = () => false;
  await broker.until(added);
  await broker.until(broker.write(producer, AT, 1, "b"));
  assert.equal((await broker.until(broker.write(producer, AT, 0, "a"))).baseOffset, 0);
  await broker.until(
    answer({ kind: "marker", ...AT, ...name, participant: broker.replica(AT).replicaSetId, commit: true }),
  );
  await broker.until(broker.coordinator.end(producer, false));
  await broker.run(500);
  assert.deepEqual(broker.texts(AT), ["a"]);
});

test("a batch is refused outside a transaction, in a partition that was not added, and with the sequence of an aborted batch", async () => {
  const { broker, producer } = await begun();
  await refusal("INVALID_TRANSACTION", () => broker.until(broker.write(producer, orders(1), 0, "not added")));
  await broker.until(broker.coordinator.end(producer, false));
  await broker.run(500);
  await refusal("INVALID_TRANSACTION", () => broker.until(broker.write(producer, AT, 1, "late")));
  await broker.until(broker.add(producer, AT));
  await refusal("OUT_OF_ORDER_SEQUENCE", () => broker.until(broker.write(producer, AT, 0, "other records")));
});

test("a batch with the sequence of an aborted batch is also refused after compaction has removed that batch", async () => {
  const { broker, producer } = await begun();
  await broker.until(broker.coordinator.end(producer, false));
  await broker.run(500);
  const replica = broker.replica(AT);
  const append = (proposal: Proposal) => broker.until(proposeTo(replica, proposal));
  const { index: pass } = await append({ kind: EntryKind.compactionBegin, body: Buffer.alloc(0) });
  const write = async (step: ChunkStep) =>
    void (await append({ kind: EntryKind.compactionStep, body: encodeStep({ pass, sequence: 0, step }) }));
  const writer = new ChunkWriter({
    from: 0,
    write,
    records: recordCodec,
    now: wallTime(broker.clock).now(),
    spanMsMax: 0,
  });
  writer.passed(1, 0);
  await writer.flush();
  await broker.until(broker.add(producer, AT));
  await refusal("OUT_OF_ORDER_SEQUENCE", () => broker.until(broker.write(producer, AT, 0, "other records")));
});

test("a batch that has waited for its coordinator is not refused because a later one has filled the memory", async () => {
  const { broker, producer } = await begun();
  await broker.until(broker.add(producer, orders(1)));
  // With its headers, the second batch nearly fills the memory alone.
  const large = "x".repeat(MIB - 100);
  await broker.until(
    Promise.all([broker.write(producer, orders(1), 0, "small"), broker.write(producer, orders(1), 1, large)]),
  );
  assert.deepEqual([broker.texts(orders(1)).length, broker.dataPlane.inflightBytes], [2, 0]);
});

test("only a limited number of batches of one producer wait for its coordinator", async () => {
  const { broker, producer } = await begun();
  for (let sequence = 0; sequence <= 1_000; sequence++)
    broker.write(producer, orders(1), sequence, "waits").catch(() => {});
  await refusal("THROTTLED", () => broker.write(producer, orders(1), 1_001, "too many"));
});

test("a new instance aborts the open transaction before it gets its answer, and the old one can neither write nor commit", async () => {
  const { broker, producer } = await begun();
  await broker.until(broker.add(producer, GROUPS).then(() => broker.hold(producer, "g")));
  assert.equal(broker.offsetOf("g"), "held");
  const next = await broker.until(broker.init("id"));
  assert.deepEqual([broker.texts(AT), broker.offsetOf("g")], [[], "none"]);
  await broker.until(broker.add(next, AT));
  await refusal("OUT_OF_ORDER_SEQUENCE", () => broker.until(broker.write(next, AT, 1, "gap")));
  await broker.until(broker.write(next, AT, 0, "b"));
  await refusal("PRODUCER_FENCED", () => broker.until(broker.write(producer, AT, 1, "zombie")));
  await refusal("PRODUCER_FENCED", () => broker.until(broker.coordinator.end(producer, true)));
});

test("a new coordinator aborts a transaction at its timeout, and the producer continues only with a new epoch", async () => {
  const { broker, producer } = await begun(1_000);
  broker.elect(COORDINATOR);
  await broker.run(2_000);
  assert.deepEqual(broker.texts(AT), []);
  await refusal("PRODUCER_FENCED", () => broker.until(broker.add(producer, AT)));
  assert.equal((await broker.until(broker.init("id", { replaces: producer }))).producerEpoch, 1);
});

test("a transaction that was dated by a clock of the future is aborted at its timeout", async () => {
  const { broker, producer } = await begun(1_000);
  broker.clock.adjustWallClock(-86_400_000);
  await broker.run(2_000);
  await refusal("PRODUCER_FENCED", () => broker.until(broker.add(producer, AT)));
});

test("an operator sees and aborts a Kafka transaction, but cannot commit it", async () => {
  const { broker, producer, answer, name } = await begun();
  const end = (commit: boolean) =>
    broker.until(answer({ kind: "end", ...COORDINATOR, ...name, commit, participants: [] }));
  assert.deepEqual(await answer({ kind: "describe", ...COORDINATOR, ...name }), {
    description: "id",
    timeoutMs: 60_000,
  });
  await refusal("PERMISSION_DENIED", () => end(true));
  await end(false);
  await refusal("PRODUCER_FENCED", () => broker.until(broker.coordinator.end(producer, true)));
});

test("the pause of a backup waits for the markers of a commit, holds up the next commit, and counts it", async () => {
  const { broker, producer, answer } = await begun();
  broker.isHeldBack = () => true;
  await broker.until(broker.coordinator.end(producer, true));
  await refusal("NOT_READY", () => broker.until(answer({ kind: "pause", ...COORDINATOR, pauseMs: 200 })));
  broker.isHeldBack = () => false;
  await broker.until(broker.add(producer, GROUPS).then(() => broker.hold(producer, "g")));
  const token = await broker.until(answer({ kind: "pause", ...COORDINATOR, pauseMs: 5_000 }));
  const committed = broker.coordinator.end(producer, true);
  await broker.run(1_000);
  assert.equal(broker.offsetOf("g"), "held");
  assert.equal(await broker.until(answer({ kind: "resume", ...COORDINATOR })), token);
  await broker.until(committed);
  assert.notEqual(await broker.until(answer({ kind: "resume", ...COORDINATOR })), token);
});

test("an unused transactional id expires, but not while it has a transaction", async () => {
  const { broker, producer } = await begun(900_000);
  const idle = await broker.until(broker.init("idle"));
  broker.clock.stall(61_000);
  for (const module of transactionModules) broker.dataPlane.leaderships.tick(module, broker.replica(COORDINATOR));
  await refusal("PRODUCER_NOT_FOUND", () => broker.until(broker.add(idle, AT)));
  await broker.until(broker.coordinator.end(producer, true));
});

test("an unknown idempotent producer begins at any sequence, continues at 0 after the last one, and begins a new epoch at 0", async () => {
  const broker = new ShakenBroker();
  const write = (producerEpoch: number, sequence: number) =>
    broker
      .until(broker.write({ transactionalId: "", producerId: 7, producerEpoch }, AT, sequence, "x"))
      .then(({ baseOffset }) => baseOffset);
  const last = 2 ** 31 - 1;
  assert.deepEqual(
    [await write(0, last - 1), await write(0, last), await write(0, 0), await write(0, last)],
    [0, 1, 2, 1],
  );
  await refusal("OUT_OF_ORDER_SEQUENCE", () => write(0, 2));
  for (const sequence of [1, 2, 3]) await write(0, sequence);
  // That batch was never written, and a client would take DUPLICATE_SEQUENCE for a success.
  await refusal("OUT_OF_ORDER_SEQUENCE", () => write(0, last - 2));
  await refusal("OUT_OF_ORDER_SEQUENCE", () => write(1, 4));
  await write(1, 0);
  await refusal("PRODUCER_FENCED", () => write(0, 4));
});

test("the second batch of an unknown producer does not overtake a first one that a new leader has refused", async () => {
  const broker = new ShakenBroker();
  const write = (sequence: number) =>
    broker.until(broker.write({ transactionalId: "", producerId: 7, producerEpoch: 0 }, AT, sequence, `${sequence}`));
  broker.replica(AT).serving = false;
  await refusal("NOT_READY", () => write(0));
  broker.replica(AT).serving = true;
  await refusal("NOT_READY", () => write(1));
  await Promise.all([write(0), write(1)]);
  assert.deepEqual(broker.texts(AT), ["0", "1"]);
});

test("the batch after one that a transfer of the leadership has refused is neither written nor out of order", async (context) => {
  const broker = new ShakenBroker();
  const write = (sequence: number, text = `${sequence}`) =>
    broker.until(broker.write({ transactionalId: "", producerId: 7, producerEpoch: 0 }, AT, sequence, text));
  // The partition does not know the producer in the first round.
  for (const first of [0, 2]) {
    const refuse = (_: unknown, done: (error: Error) => void) =>
      done(new QuireError("LEADER_UNKNOWN", "the leadership is being transferred"));
    context.mock.method(broker.replica(AT), "propose", refuse, { times: 1 });
    await refusal("LEADER_UNKNOWN", () => write(first));
    await refusal("NOT_READY", () => write(first + 1));
    await Promise.all([write(first), write(first + 1)]);
  }
  await refusal("BATCH_TOO_LARGE", () => write(4, "x".repeat(2 * MIB)));
  await refusal("OUT_OF_ORDER_SEQUENCE", () => write(5));
  assert.deepEqual(broker.texts(AT), ["0", "1", "2", "3"]);
});

test("a refused batch that was written later does not stop a producer that the partition has forgotten", async () => {
  const broker = new ShakenBroker();
  const write = (sequence: number) =>
    broker.until(broker.write({ transactionalId: "", producerId: 7, producerEpoch: 0 }, AT, sequence, `${sequence}`));
  broker.replica(AT).serving = false;
  await refusal("NOT_READY", () => write(0));
  broker.replica(AT).serving = true;
  await write(0);
  broker.replica(AT).producers.clear();
  await write(1);
  assert.deepEqual(broker.texts(AT), ["0", "1"]);
});

test("a producer that gives up refused batches continues in order with the later ones", async () => {
  const broker = new ShakenBroker();
  const write = (sequence: number) =>
    broker.until(broker.write({ transactionalId: "", producerId: 7, producerEpoch: 0 }, AT, sequence, `${sequence}`));
  const refused = async (...sequences: number[]) => {
    for (const sequence of sequences) await refusal("NOT_READY", () => write(sequence));
  };
  broker.replica(AT).serving = false;
  await refused(0, 1);
  broker.replica(AT).serving = true;
  await refused(2, 3, 2, 3, 2, 3, 2);
  broker.clock.advance(10_000);
  await refused(3, 2, 3);
  await Promise.all([write(2), write(3)]);
  assert.deepEqual(broker.texts(AT), ["2", "3"]);
});
