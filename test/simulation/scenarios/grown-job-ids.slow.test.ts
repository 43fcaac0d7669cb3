import assert from "node:assert/strict";
import { test } from "node:test";
import { partitionOfKey } from "../../../src/base/algorithms/murmur2.ts";
import { METADATA_REPLICA_SET } from "../../../src/base/ids.ts";
import { IdMode, NO_JOB_OPTIONS } from "../../../src/base/queues/job-options.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import type { Topic, WorkOptions } from "../../../src/client/index.ts";
import type { Replica } from "../../../src/core/replica/replica-ports.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { produceService, transactionService } from "../../../src/wire/services.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { DAY_MS, GROUP, hang, MINUTE_MS, numbers, Scenario, SECOND_MS } from "./scenario.ts";
import { follower, openSend, reasonOf, recordOf } from "./send-client.ts";

/** These ids move from partition 0 to 1, and then to 3. */
const [A, B, C, D] = numbers(100)
  .map((number) => `id-${number}`)
  .filter((id) => partitionOfKey(Buffer.from(id), 4) === 3) as [string, string, string, string];
const LATER = { delayMs: DAY_MS };
const WAIT = { timeoutMs: MINUTE_MS };
const KEEPING = { keepFinished: { ms: DAY_MS } };

const grow = (topic: Topic<number>, partitions: number) => topic.update({ partitions, keepOrder: true });

async function collect(topic: Topic<number>, group = GROUP, options: WorkOptions = {}): Promise<number[]> {
  const values: number[] = [];
  await topic.work(group, (value) => values.push(value) && value, options);
  return values;
}

/** Returns the sorted values that a new worker gets within some seconds. */
async function runAll(scenario: Scenario, topic: Topic<number>, group = GROUP): Promise<number[]> {
  const values = await collect(topic, group);
  await scenario.sleep(3 * SECOND_MS);
  return values.toSorted((a, b) => a - b);
}

/** Partitions are counted through all topics, in the order of their creation. -1 is the newest. */
async function leaderOf(scenario: Scenario, partition: number): Promise<{ broker: SimBroker; replica: Replica }> {
  const all = () =>
    scenario.brokers.flatMap((broker) => [...(broker.replicas?.all() ?? [])].map((replica) => ({ broker, replica })));
  const ids = [...new Set(all().map(({ replica }) => replica.replicaSetId))].filter(
    (id) => id !== METADATA_REPLICA_SET,
  );
  const id = ids.sort((a, b) => a - b).at(partition);
  const find = () => all().find(({ replica }) => replica.replicaSetId === id && replica.serving);
  await scenario.until(find);
  return find() as { broker: SimBroker; replica: Replica };
}

/** Holds back the steps of a leader's queue groups, until the returned function is called. */
function stall(replica: Replica): () => void {
  const propose = replica.propose.bind(replica);
  const held: Parameters<Replica["propose"]>[] = [];
  replica.propose = (...call) => (call[0].kind === EntryKind.queueSteps ? void held.push(call) : propose(...call));
  return () => {
    replica.propose = propose;
    for (const call of held) propose(...call);
  };
}

/** Leaves a transaction open, by killing its client before the record is acknowledged. */
async function leaveOpen(scenario: Scenario, partition: number, jobId: string): Promise<void> {
  const client = await scenario.connect();
  const { log } = (await leaderOf(scenario, partition)).replica;
  const before = log.endOffset;
  void client.quire.transaction((tx) => tx.send(client.topic, -1, { jobId, replace: true }));
  for (let left = 10_000; log.endOffset === before; await scenario.sleep(0.05)) assert.ok(left-- > 0);
  client.process.die();
}

async function hasSettled(scenario: Scenario, promise: Promise<unknown>, ms = SECOND_MS): Promise<boolean> {
  return await Promise.race([promise.then(() => true), scenario.sleep(ms).then(() => false)]);
}

test("a duplicate leads to its original through two growths and a failover, until its time is over", () =>
  Scenario.run(async (scenario, { quire, topic, queue }) => {
    await queue.create(KEEPING);
    await topic.send(0, { jobId: A, deduplicateMs: 15 * SECOND_MS });
    await grow(topic, 2);
    await topic.send(1, { jobId: B });
    await grow(topic, 4);
    await scenario.failOver();
    const sent = await Promise.all([
      topic.send(2, { jobId: A }),
      topic.send(3, { jobId: B }),
      topic.send(4, { key: C }),
    ]);
    assert.deepEqual(
      sent.map(({ partition, offset, duplicateOf, original }) => [partition, offset, duplicateOf, original]),
      [
        [3, 0, 0, { partition: 0, offset: 0 }],
        [3, 1, 1, { partition: 1, offset: 0 }],
        [3, 2, undefined, undefined],
      ],
    );
    await quire.transaction((tx) => tx.send(topic, 5, { jobId: A }));
    assert.deepEqual(await runAll(scenario, topic), [0, 1, 4]);
    // An earlier client knows only `duplicateOf`.
    const earlier = { partition: 3, offset: 1, duplicateOf: 1 };
    assert.deepEqual(await Promise.all([sent[0], earlier, A].map((job) => queue.result(job, WAIT))), [0, 1, 0]);
    await scenario.sleep(15 * SECOND_MS);
    assert.equal((await topic.send(6, { jobId: A })).duplicateOf, undefined);
  }));

test("a unique id is held by a job of an ancestor, for each group by its own jobs and its filter", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const send = (value: number, jobId: string, kind = "mail") =>
      topic.send(value, { jobId, unique: true, headers: { kind } });
    await queue.create();
    await topic.queue("mails").create({ filter: { where: "kind = 'mail'" } });
    await Promise.all([send(0, A), send(1, B, "sms"), send(2, C)]);
    await grow(topic, 2);
    assert.deepEqual((await send(3, A)).original, { partition: 0, offset: 0 });
    await grow(topic, 4);
    assert.equal((await send(4, B)).duplicateOf, undefined);
    assert.equal(await queue.cancel(await send(5, C)), "waiting");
    assert.equal((await send(6, C)).duplicateOf, undefined);
    assert.deepEqual(await runAll(scenario, topic), [0, 1, 6]);
    assert.deepEqual(await runAll(scenario, topic, "mails"), [0, 2, 4]);
    assert.equal((await send(7, A)).duplicateOf, undefined);
  }));

test("a record that the ancestor's filter has not reached holds its unique id only if it matches", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const send = (jobId: string, kind: string) => topic.send(0, { jobId, unique: true, headers: { kind } });
    await queue.create({ filter: { where: "kind = 'mail'" } });
    await leaveOpen(scenario, 0, D);
    await Promise.all([send(A, "mail"), send(B, "sms")]);
    await grow(topic, 2);
    assert.deepEqual(
      [(await send(A, "mail")).original, (await send(B, "mail")).original],
      [{ partition: 0, offset: 1 }, undefined],
    );
  }));

test("a unique job waits while a group has begun only in the ancestor", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await queue.create();
    await topic.send(0, { jobId: A });
    await grow(topic, 2);
    await scenario.sleep(SECOND_MS);
    const resume = stall((await leaderOf(scenario, 1)).replica);
    const created = topic.queue("late").create({ from: "latest" });
    await scenario.sleep(SECOND_MS);
    const sent = topic.send(1, { jobId: A, unique: true });
    await scenario.sleep(SECOND_MS);
    resume();
    await Promise.all([created, sent]);
    assert.deepEqual([await runAll(scenario, topic), await runAll(scenario, topic, "late")], [[0], [1]]);
  }));

test("an ancestor is asked only about the ids that still matter, and never for a batch without ids", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await queue.create();
    await topic.send(0, { jobId: A, unique: true });
    await grow(topic, 2);
    const { replica } = await leaderOf(scenario, 0);
    const readIndex = replica.readIndex.bind(replica);
    let [questions, isConfirmed] = [0, false];
    replica.readIndex = () => {
      questions += 1;
      return isConfirmed ? readIndex() : hang();
    };
    const count = async (options: object): Promise<number> => {
      questions = 0;
      await topic.send(1, options);
      return questions;
    };
    assert.equal(await count({ key: A, priority: 1 }), 0);
    const unconfirmed = topic.send(1, { jobId: B });
    assert.equal(await hasSettled(scenario, unconfirmed), false);
    isConfirmed = true;
    await unconfirmed;
    await scenario.sleep(6 * SECOND_MS);
    await count({ jobId: C });
    assert.deepEqual([await count({ jobId: D }), await count({ jobId: A, unique: true })], [0, 1]);
    await queue.cancel(A);
    await scenario.sleep(6 * SECOND_MS);
    assert.deepEqual([await count({ jobId: A, unique: true }), await count({ jobId: A, unique: true })], [1, 0]);
  }));

test("batches keep their order while some of them wait for an ancestor", () =>
  Scenario.run(async (scenario, { topic }) => {
    await topic.send(0, { jobId: A });
    await grow(topic, 2);
    const { replica } = await leaderOf(scenario, 0);
    const readIndex = replica.readIndex.bind(replica);
    replica.readIndex = () => scenario.sleep(50).then(readIndex);
    // Only full batches are in flight together.
    const headers = { filling: "x".repeat(1_024) };
    for (const idempotence of [true, false]) {
      const other = await scenario.connect({ idempotence, batchBytes: 1_024 });
      await other.topic.send(0, { key: A });
      const sends = [];
      for (const value of numbers(30)) {
        sends.push(other.topic.send(value, { key: A, headers, ...(value % 10 === 0 && { jobId: A }) }));
        await scenario.sleep(10);
      }
      const offsets = (await Promise.all(sends)).map(({ offset }) => offset);
      assert.deepEqual(
        offsets,
        numbers(30).map((at) => (offsets[0] as number) + at),
      );
    }
  }));

test("a job is replaced through two growths, also by a transaction and in later groups", () =>
  Scenario.run(async (scenario, { quire, topic, queue }) => {
    await queue.create(KEEPING);
    await Promise.all([A, B, C].map((jobId, value) => topic.send(value, { jobId })));
    const waiting = queue.result(A, WAIT);
    await grow(topic, 2);
    await topic.send(3, { jobId: A, replace: true });
    await grow(topic, 4);
    await topic.send(4, { jobId: A, replace: true });
    await quire.transaction((tx) => tx.send(topic, 5, { jobId: B, replace: true }));
    await scenario.sleep(SECOND_MS);
    await scenario.failOver();
    for (const group of [GROUP, "later"]) assert.deepEqual(await runAll(scenario, topic, group), [2, 4, 5]);
    assert.equal(await waiting, 4);
  }));

test("a replacement is neither answered nor run until the ancestor has applied it, also after an election", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await queue.create();
    await topic.send(0, { jobId: A });
    await grow(topic, 2);
    const [parent, child] = [await leaderOf(scenario, 0), await leaderOf(scenario, 1)];
    assert.notEqual(parent.broker, child.broker);
    const resume = stall(parent.replica);
    const sent = topic.send(1, { jobId: A, replace: true });
    assert.equal(await hasSettled(scenario, sent), false);
    const values = await collect(topic);
    await scenario.sleep(SECOND_MS);
    child.broker.process?.die();
    await leaderOf(scenario, 1);
    assert.deepEqual([await hasSettled(scenario, sent), values], [false, []]);
    resume();
    await sent;
    assert.equal(await queue.cancel({ partition: 0, offset: 0 }), undefined);
    await scenario.until(() => values.length > 0);
    assert.deepEqual(values, [1]);
  }));

test("a job that is being replaced holds no unique id for a group that skips its successor", () =>
  Scenario.run(async (scenario, { quire, topic, queue }) => {
    const send = (value: number, kind: string, options: object) => topic.send(value, { headers: { kind }, ...options });
    await queue.create({ filter: { where: "kind = 'mail'" } });
    for (const jobId of [A, B, C]) await send(0, "mail", { jobId });
    await grow(topic, 2);
    await Promise.all([send(1, "sms", { jobId: A, replace: true }), send(2, "mail", { jobId: A, unique: true })]);
    const resume = stall((await leaderOf(scenario, 0)).replica);
    await quire.transaction((tx) => {
      for (const jobId of [B, C]) tx.send(topic, 1, { jobId, replace: true, headers: { kind: "sms" } });
    });
    await scenario.sleep(SECOND_MS);
    const sent = [send(3, "mail", { jobId: B, unique: true })];
    await scenario.sleep(SECOND_MS);
    await grow(topic, 4);
    const other = await scenario.connect();
    sent.push(other.topic.send(4, { jobId: C, unique: true, headers: { kind: "mail" } }));
    await scenario.sleep(SECOND_MS);
    resume();
    await Promise.all(sent);
    assert.deepEqual(await runAll(scenario, topic), [2, 3, 4]);
  }));

test("a job that the same transaction replaces holds no unique id, also after a further growth", () =>
  Scenario.run(async (scenario, { topic, queue, process }) => {
    await queue.create({ filter: { where: "kind = 'mail'" } });
    for (const jobId of [A, B]) await topic.send(0, { jobId, headers: { kind: "mail" } });
    await grow(topic, 2);
    const channel = scenario.network.portsOf(process).dial(scenario.leader?.address ?? "", {});
    await channel.ready(process.clock.wallMs() + SECOND_MS);
    const { producerId } = await callUnary(channel, transactionService.RegisterProducer, {});
    const append = async (partition: number, baseSequence: number, value: number, jobId: string, idMode: 1 | 2) => {
      const headers = [{ key: "kind", value: Buffer.from(idMode === IdMode.unique ? "mail" : "sms") }];
      const records = [{ ...recordOf(value), headers, job: { jobId, idMode } }];
      const batch = { topic: topic.name, partition, records, producerId, baseSequence, transactional: true };
      return (await callUnary(channel, produceService.Append, batch)).participant;
    };
    await append(1, 0, 1, A, IdMode.replace);
    await append(1, 1, 1, B, IdMode.replace);
    const participants = [await append(1, 2, 2, A, IdMode.unique)];
    await grow(topic, 4);
    participants.push(await append(3, 0, 3, B, IdMode.unique));
    await callUnary(channel, transactionService.EndTransaction, { producerId, commit: true, participants });
    await scenario.sleep(SECOND_MS);
    assert.deepEqual(await runAll(scenario, topic), [2, 3]);
  }));

test("an open transaction before the fence keeps its lock, and an aborted replacement cancels nothing", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await queue.create();
    await topic.send(0, { jobId: B });
    await leaveOpen(scenario, 0, A);
    await grow(topic, 2);
    await leaveOpen(scenario, -1, B);
    const sent = topic.send(1, { jobId: A, unique: true });
    assert.equal(await hasSettled(scenario, sent), false);
    assert.equal((await sent).duplicateOf, undefined);
    await scenario.sleep(2 * SECOND_MS);
    assert.deepEqual(await runAll(scenario, topic), [0, 1]);
  }));

test("an id stands for the job in the descendant, while the older one waits or still runs", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await queue.create(KEEPING);
    await topic.work(GROUP, (value) => (value === 0 ? hang() : value), { concurrency: 4 });
    await topic.send(0, { jobId: A });
    await topic.send(1, { jobId: B, deduplicateMs: 1, ...LATER });
    await topic.send(2, { jobId: C, ...LATER });
    await scenario.sleep(SECOND_MS);
    await grow(topic, 2);
    await topic.send(3, { jobId: A, replace: true, ...LATER });
    await topic.send(4, { jobId: B, ...LATER });
    const partitions = () => Promise.all([A, B, C].map(async (jobId) => (await queue.job(jobId))?.partition));
    assert.deepEqual(await partitions(), [1, 1, 0]);
    assert.deepEqual([await queue.cancel(A), await queue.promote(B), await queue.promote(C)], ["waiting", true, true]);
    await scenario.sleep(SECOND_MS);
    const { running, delayed } = await queue.describe();
    assert.deepEqual([running, delayed, await partitions(), await queue.result(C, WAIT)], [1, 1, [1, 0, 0], 2]);
  }));

test("a recall in a descendant cancels the job of an ancestor, unless a worker has it", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await topic.work(GROUP, hang);
    await topic.send(0, { jobId: A, ...LATER });
    await topic.send(1, { jobId: B });
    await grow(topic, 2);
    const stream = openSend(scenario, await follower(scenario));
    for (const [at, jobId] of [A, B, C].entries()) {
      stream.send({ records: [{ ...recordOf(2), job: { ...NO_JOB_OPTIONS, jobId, idMode: IdMode.recall } }] });
      await scenario.until(() => stream.responses.length > at);
    }
    stream.send({ records: [{ ...recordOf(3), job: { ...NO_JOB_OPTIONS, jobId: B } }] });
    await stream.close();
    assert.deepEqual(stream.responses.map(reasonOf), [undefined, "INVALID_FIELD", "INVALID_FIELD", undefined]);
    assert.deepEqual({ ...stream.responses[3]?.records[0]?.original }, { partition: 0, offset: 1 });
    const { running, delayed } = await queue.describe();
    assert.deepEqual([running, delayed], [1, 0]);
  }));

test("a copy repeats a replacement if it has the growth, and otherwise only stores the record", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    await topic.send(0, { jobId: A });
    await grow(topic, 2);
    await topic.send(1, { jobId: A, replace: true });
    const copier = quire.copier();
    for (const [name, expected] of Object.entries({ grown: [1], plain: [0, 1] })) {
      const target = quire.topic<number>(name);
      await target.create({ partitions: 1 });
      for (const partition of [0, 1]) {
        if (partition === 1)
          await target.update({ partitions: 2, ...(name === "grown" && { keepOrder: true, fences: [1] }) });
        const writer = await copier.writer({ topic: name, partition }, []);
        await writer.write(await copier.read({ topic: topic.name, partition }, 0));
      }
      assert.deepEqual(await runAll(scenario, target), expected);
    }
  }));
