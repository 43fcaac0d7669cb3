import assert from "node:assert/strict";
import { test } from "node:test";
import { partitionOfKey } from "../../../src/base/algorithms/murmur2.ts";
import type { Topic } from "../../../src/client/index.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { produceService, queueService, transactionService } from "../../../src/wire/services.ts";
import { grow, holdGrowth } from "../../support/growth.ts";
import { GROUP, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";
import { follower, openSend, reasonOf, recordOf } from "./send-client.ts";

const KEYS = 12;
const PERIOD_MS = 10;
const keyOf = (value: number): string => `key-${value % KEYS}`;
const keyed = (value: number) => ({ ...recordOf(value), key: Buffer.from(keyOf(value)) });

/** Resolves with the place of each value. */
type Write = (values: readonly number[]) => Promise<readonly { partition: number; offset: number }[]>;

interface Writer {
  /** Whether the next write may begin before this one has ended. */
  readonly isPipelined?: boolean;
  open(scenario: Scenario, client: ScenarioClient): Write | Promise<Write>;
}

const channelOf = async (scenario: Scenario, { process }: ScenarioClient) =>
  scenario.network.portsOf(process).dial((await follower(scenario)).address, {});

const WRITERS: Record<string, Writer> = {
  send: {
    isPipelined: true,
    open:
      (_, { topic }) =>
      (values) =>
        Promise.all(values.map((value) => topic.send(value, { key: keyOf(value) }))),
  },
  "a transaction": {
    open:
      (_, { quire, topic }) =>
      async (values) =>
        (await quire.transaction((tx) => values.forEach((value) => tx.send(topic, value, { key: keyOf(value) }))))
          .records,
  },
  "a Send stream": {
    isPipelined: true,
    async open(scenario) {
      const stream = openSend(scenario, await follower(scenario));
      let requests = 0;
      return async (values) => {
        const request = requests++;
        stream.send({ records: values.map(keyed) });
        await scenario.until(() => stream.responses[request]);
        const response = stream.responses[request] ?? assert.fail();
        assert.equal(reasonOf(response), undefined);
        return response.records;
      };
    },
  },
  Append: {
    async open(scenario, client) {
      const channel = await channelOf(scenario, client);
      return async (values) =>
        (await callUnary(channel, produceService.Append, { topic: "jobs", records: values.map(keyed) })).records;
    },
  },
  Transact: {
    async open(scenario, client) {
      const channel = await channelOf(scenario, client);
      return async (values) => {
        const topics = [{ topic: "jobs", records: values.map(keyed) }];
        return (await callUnary(channel, transactionService.Transact, { topics })).records;
      };
    },
  },
};

/** Returns the place of each value. Asserts that each key is in order, and has left its ancestors at their fences. */
async function checkedPlaces(topic: Topic<number>): Promise<Map<number, string>> {
  const { growths = [] } = await topic.describe();
  const records = [];
  for await (const record of topic.read({ from: "earliest", to: "latest" })) records.push(record);
  // The partition of a key only rises.
  records.sort((a, b) => a.partition - b.partition || a.offset - b.offset);
  const newest = new Map<string, number>();
  for (const { key = "", value, partition, offset } of records) {
    assert.ok(value > (newest.get(key) ?? -1), `${value} follows ${newest.get(key)}`);
    newest.set(key, value);
    for (const { to, fences } of growths)
      if (offset >= (fences[partition] ?? Number.POSITIVE_INFINITY))
        assert.equal(partitionOfKey(Buffer.from(key), to), partition, `${value} is behind a fence`);
  }
  return new Map(records.map(({ value, partition, offset }) => [value, `${partition}:${offset}`]));
}

/** Writes all keys again and again while `run` runs. Returns the longest time of a write. */
async function writeDuring(scenario: Scenario, client: ScenarioClient, writer: Writer, run: () => Promise<void>) {
  const write = await writer.open(scenario, client);
  await write(numbers(KEYS));
  let isOver = false;
  const over = run().finally(() => (isOver = true));
  const writes: ReturnType<Write>[] = [];
  let longestMs = 0;
  while (!isOver) {
    const beganMs = scenario.world.nowMs;
    const written = write(numbers(KEYS).map((at) => (writes.length + 1) * KEYS + at));
    writes.push(written.finally(() => (longestMs = Math.max(longestMs, scenario.world.nowMs - beganMs))));
    await (writer.isPipelined === true ? scenario.sleep(PERIOD_MS) : written);
  }
  await over;
  const reported = (await Promise.all(writes)).flat().map(({ partition, offset }) => `${partition}:${offset}`);
  const places = await checkedPlaces(client.topic);
  assert.equal(places.size, KEYS + reported.length);
  assert.deepEqual(
    reported,
    reported.map((_, at) => places.get(KEYS + at)),
  );
  return longestMs;
}

/** Grows a topic, and keeps its fences from being recorded for a while, so that they refuse all keyed writes. */
async function growSlowly(scenario: Scenario, topic: Topic<number>, partitions: number): Promise<void> {
  using held = await holdGrowth(topic, { partitions, at: "unrecorded" });
  await scenario.sleep(10 * PERIOD_MS);
  await held.release();
}

for (const [name, writer] of Object.entries(WRITERS)) {
  test(`${name} writes each record once and in order across two growths, and names its final place`, () =>
    Scenario.run(
      async (scenario, client) => {
        await writeDuring(scenario, client, writer, async () => {
          for (const partitions of [4, 12]) await growSlowly(scenario, client.topic, partitions);
          await scenario.sleep(2 * PERIOD_MS);
        });
      },
      { partitions: 2 },
    ));
}

test("a growth delays a producer by less than 300 ms of simulated time", () =>
  Scenario.run(
    async (scenario, client) => {
      const admin = await scenario.connect();
      const longestMs = await writeDuring(scenario, client, WRITERS["send"] as Writer, async () => {
        for (const partitions of [4, 12]) await grow(admin.topic, partitions);
        await scenario.sleep(2 * PERIOD_MS);
      });
      assert.ok(longestMs < 300, `${longestMs} ms`);
    },
    { partitions: 2 },
  ));

test("a flow and a transactional worker meet a fence, and each job runs once", () =>
  Scenario.run(
    async (scenario, { quire, topic }) => {
      const input = quire.topic<number>("input");
      await input.create({ partitions: 1 });
      const runs: number[] = [];
      await topic.work(GROUP, (value) => void runs.push(value));
      await input.work(
        GROUP,
        (value, { tx }) => {
          runs.push(-value);
          tx.send(topic, value, { key: keyOf(value) });
        },
        { transactional: true },
      );
      using held = await holdGrowth(topic, { partitions: 4, at: "unrecorded" });
      const children = numbers(KEYS).map((value) => ({ topic, value, key: keyOf(value) }));
      const flow = quire.sendFlow({ topic, group: GROUP, value: 100, key: keyOf(100), children });
      await input.send(200);
      await scenario.sleep(10 * PERIOD_MS);
      await held.release();
      assert.deepEqual(
        (await flow).children.map(({ partition }) => partition),
        children.map(({ key }) => partitionOfKey(Buffer.from(key), 4)),
      );
      await scenario.sleep(5 * SECOND_MS);
      assert.deepEqual(
        runs.sort((a, b) => a - b),
        [-200, ...numbers(KEYS), 100, 200],
      );
    },
    { partitions: 2 },
  ));

test("Transact keeps the lease of its job when it meets a fence", () =>
  Scenario.run(async (scenario, client) => {
    const input = client.quire.topic<number>("input");
    await input.create({ partitions: 1 });
    await input.queue(GROUP).create();
    await input.send(1);
    const channel = await channelOf(scenario, client);
    const { jobs } = await callUnary(channel, queueService.Take, {
      topic: "input",
      group: GROUP,
      maxWaitMs: SECOND_MS,
    });
    const progress = { jobTokens: [jobs[0]?.token ?? ""] };
    using held = await holdGrowth(client.topic, { partitions: 2, at: "unrecorded" });
    const topics = [{ topic: "jobs", records: [keyed(1)] }];
    const committed = callUnary(channel, transactionService.Transact, { topics, progress });
    await scenario.sleep(10 * PERIOD_MS);
    await held.release();
    await committed;
    assert.equal((await checkedPlaces(client.topic)).size, 1);
  }));

test("dead letters pass a fence of their topic without a failure", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    const input = quire.topic<number>("input");
    await input.create({ partitions: 2 });
    await input.work(GROUP, (_, job) => job.deadLetter("refused"), { deadLetterTopic: "jobs" });
    using held = await holdGrowth(topic, { partitions: 2, at: "unrecorded" });
    await input.send(7, { partition: 1 });
    await scenario.sleep(SECOND_MS);
    await held.release();
    await scenario.sleep(10 * PERIOD_MS);
    assert.deepEqual(
      await topic.offsets("latest"),
      new Map([
        [0, 0],
        [1, 1],
      ]),
    );
  }));
