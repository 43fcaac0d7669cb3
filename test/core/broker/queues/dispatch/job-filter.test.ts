import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Queue, SendOptions, Topic, WorkOptions } from "../../../../../src/client/index.ts";
import { JobFilter } from "../../../../../src/core/broker/queues/dispatch/job-filter.ts";
import type { JobBatch } from "../../../../../src/core/broker/queues/leader/job-batch.ts";
import { recordCodec } from "../../../../../src/node/record-codec.ts";
import { clusterWithTopic } from "../../../../testing/support.ts";
import { leaderOf } from "../leader/led-partition.ts";
import { Partition } from "../state/partition.ts";
import { withGroup } from "../with-group.ts";

const EU = { key: "eu.#" };
const US = { key: "us.#" };
const HOUR_MS = 3_600_000;

async function setUp(context: TestContext) {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const settle = () => cluster.clock.advance("3 seconds");
  /** Returns the values that a worker gets within a few seconds. */
  const work = async (options: WorkOptions = {}): Promise<unknown[]> => {
    const values: unknown[] = [];
    const worker = await topic.work("run", (value) => void values.push(value), options);
    await settle();
    await worker.close();
    return values;
  };
  return { clock: cluster.clock, quire, topic, queue: topic.queue("run"), settle, work };
}

/** Sends 0 with a key of `EU`, 1 with a key of `US`, and so on. */
async function sendInTurn(topic: Topic<number>, count: number, options: SendOptions = {}): Promise<void> {
  await Promise.all(
    Array.from({ length: count }, (_, value) =>
      topic.send(value, { ...options, key: value % 2 === 0 ? "eu.order" : "us.order" }),
    ),
  );
}

const offsetsIn = async (queue: Queue, state: "waiting" | "delayed"): Promise<number[]> =>
  (await queue.jobs(state)).map(({ offset }) => offset);

test("a worker gets only the records that match, and the others neither wait for their key nor use up the rate", async (context) => {
  const { topic, queue, work } = await setUp(context);
  await topic.sendAll([0, 1, 2, 3, 4, 5, 6, 7, 8, 9], {
    key: () => "k",
    headers: (value) => ({ amount: String(value) }),
  });
  const filter = { where: "amount IN (3, 9)" };
  assert.deepEqual(await work({ filter, order: "key", limits: { rate: 1 } }), [3, 9]);
  const described = await queue.describe();
  assert.deepEqual(
    [described.filter, described.totals.done, described.totals.skipped, described.waiting],
    [filter, 2, 8, 0],
  );
});

test("a waiting worker gets no other record of a large batch, although its jobs are sent before their leases are committed", async (context) => {
  const { topic, settle } = await setUp(context);
  const values: number[] = [];
  await topic.work("run", (value) => void values.push(value), { filter: EU, concurrency: 1_000 });
  await settle();
  await sendInTurn(topic, 600);
  await settle();
  assert.deepEqual([values.length, values.filter((value) => value % 2 === 1)], [300, []]);
});

test("a paused group without a worker skips records with a delay, a priority or an expiry, and counts and lists only its jobs", async (context) => {
  const { topic, queue, settle } = await setUp(context);
  await queue.create({ filter: EU });
  await queue.pause();
  for (const options of [{}, { priority: 5 }, { delayMs: HOUR_MS }, { expiresAt: new Date(1) }])
    await sendInTurn(topic, 2, options);
  await settle();
  const { waiting, waitingByPriority, delayed, dead, unfiltered, totals } = await queue.describe();
  assert.deepEqual([waiting, waitingByPriority[5], delayed, dead, unfiltered, totals.skipped], [2, 1, 1, 1, 0, 4]);
  assert.deepEqual(
    [await offsetsIn(queue, "waiting"), await offsetsIn(queue, "delayed"), await queue.drain()],
    [[0, 2], [4], 3],
  );
});

test("a record that does not match is never counted, listed or announced as a job, even before its step is applied", async (context) => {
  const { topic, queue } = await setUp(context);
  await queue.create({ filter: EU });
  const events = await queue.events();
  for (const options of [{}, { priority: 5 }, { delayMs: HOUR_MS }]) await topic.send(0, { ...options, key: "us" });
  const { waiting, delayed, oldestWaitingMs, unfiltered, totals } = await queue.describe();
  assert.deepEqual([waiting, delayed, oldestWaitingMs, unfiltered + totals.skipped], [0, 0, 0, 3]);
  assert.ok(unfiltered > 0);
  assert.deepEqual([await offsetsIn(queue, "waiting"), await offsetsIn(queue, "delayed")], [[], []]);
  await topic.send(1, { key: "eu" });
  for await (const { kind, offset } of events) return assert.deepEqual([kind, offset], ["waiting", 3]);
});

test("skipped records do not hold back retention, and a new group gets none of them", async (context) => {
  const { clock, topic, queue } = await setUp(context);
  await topic.update({ settings: { retentionMs: 60_000, segmentAgeMs: 60_000 } });
  await queue.create({ filter: { key: "none" } });
  await sendInTurn(topic, 4, { delayMs: HOUR_MS });
  await clock.advance("5 minutes");
  await topic.queue("later").create();
  const { waiting, delayed } = await topic.queue("later").describe();
  assert.deepEqual([(await topic.offsets("earliest")).get(0), waiting + delayed], [4, 0]);
});

test("only an update changes the filter: a worker that names another one is refused, and one that names none gets that of the group", async (context) => {
  const { topic, queue, work } = await setUp(context);
  await queue.create({ filter: EU });
  await topic.queue("all").create();
  await sendInTurn(topic, 2);
  await assert.rejects(work({ filter: US }), {
    reason: "INCONSISTENT_GROUP",
    message: /has the filter "key eu.#", and the request names the filter "key us.#"/,
  });
  await assert.rejects(work({ filter: null }), { reason: "INCONSISTENT_GROUP" });
  await assert.rejects(topic.queue("all").create({ filter: EU }), {
    reason: "INCONSISTENT_GROUP",
    message: /has no filter/,
  });
  await assert.rejects(work({ filter: { where: "amount >" } }), { reason: "INVALID_SETTING" });
  assert.deepEqual([await work(), await work({ filter: { ...EU, separator: "." } })], [[0], []]);
});

test("a new filter applies to the jobs that no worker has got, and brings no skipped record back", async (context) => {
  const { clock, topic, queue, settle, work } = await setUp(context);
  await sendInTurn(topic, 2);
  const worker = await topic.work("run", () => Promise.reject(new Error("later")), {
    filter: EU,
    retries: { delayMsMin: 60_000 },
  });
  await settle();
  await worker.close();
  await topic.send(2, { key: "eu.order" });
  await settle();
  assert.deepEqual((await queue.update({ filter: US })).filter, US);
  await topic.send(3, { key: "us.order" });
  assert.deepEqual(await work(), [3]);
  assert.equal((await queue.update({ filter: null })).filter, undefined);
  await topic.send(4);
  await clock.advance("1 minute");
  assert.deepEqual([(await work()).sort(), (await queue.describe()).totals.skipped], [[0, 4], 2]);
});

for (const [records, keyBytes, prompt, perTurn] of [
  ["small", 2, 256, 8_192] as const,
  ["large", 50_000, 1, 10] as const,
]) {
  test(`${perTurn} ${records} records are examined in one turn of the event loop, and the rest waits for further turns`, async () => {
    const partition = new Partition();
    partition.append(20_000);
    partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
    const record = recordCodec.encode({
      key: Buffer.alloc(keyBytes, "u"),
      value: undefined,
      headers: [],
      timestampDeltaMs: 0,
    });
    const { led, written } = leaderOf(
      partition,
      () =>
        ({
          positionOf: () => 0,
          problem: () => undefined,
          job: () => undefined,
          slice: () => record,
        }) as unknown as JobBatch,
    );
    const turns: (() => void)[] = [];
    Object.assign(led.services, {
      records: recordCodec,
      background: { turn: () => new Promise<void>((resolve) => turns.push(resolve)) },
    });
    Object.assign(led.writer, { addLater: led.writer.add });
    const group = { info: withGroup(1, { filter: EU }).group(1) ?? assert.fail(), visits: 0 };
    const filter = new JobFilter({
      partition: led,
      group,
      state: partition.group(),
      loader: { load() {}, take: () => undefined },
      wake() {},
    });
    filter.advance();
    filter.advance();
    assert.equal(filter.end, prompt);
    turns.shift()?.();
    await Promise.resolve();
    assert.deepEqual([filter.end, turns.length], [prompt + perTurn, 1]);
    assert.deepEqual(written.at(-1), {
      kind: "filter",
      group: 1,
      version: 0,
      before: filter.end,
      offsets: [prompt, filter.end],
    });
  });
}
