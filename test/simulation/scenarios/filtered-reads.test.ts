/** Filters of readers and consumer groups, together with other features. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PartitionBuffers } from "../../../src/client/consume/partition-buffers.ts";
import type { ReadOptions, Topic } from "../../../src/client/index.ts";
import { ReadSession } from "../../../src/client/read/read-session.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { clientChannelOptions } from "../../../src/wire/channel-options.ts";
import { fetchService, produceService, transactionService } from "../../../src/wire/services.ts";
import { assertBetween, GROUP, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

const filter = { key: "even.#" };
const keyOf = (value: number): string => `${value % 2 === 0 ? "even" : "odd"}.${value}`;
const send = (topic: Topic<number>, values: readonly number[]) =>
  Promise.all(values.map((value) => topic.send(value, { key: keyOf(value) })));

const channelOf = (scenario: Scenario, { process }: ScenarioClient) =>
  scenario.network.portsOf(process).dial(scenario.leader?.address ?? assert.fail(), clientChannelOptions);

async function read(topic: Topic<number>, options: ReadOptions = { filter }) {
  const records: { value: number; offset: number; timestampMs: number }[] = [];
  for await (const { value, offset, timestampMs } of topic.read({ to: "latest", ...options }))
    records.push({ value, offset, timestampMs });
  return records;
}

const readValues = async (topic: Topic<number>, options?: ReadOptions): Promise<number[]> =>
  (await read(topic, options)).map(({ value }) => value);

const committedOf = async ({ quire }: ScenarioClient): Promise<number | undefined> =>
  (await quire.groups().describe(GROUP)).partitions[0]?.committed;

test("the matches in merged batches keep their offsets and timestamps", () =>
  Scenario.run(async (scenario, client) => {
    const { topic } = client;
    const producers = await Promise.all(numbers(6).map(() => scenario.connect()));
    for (const round of numbers(3)) {
      await Promise.all(
        producers.flatMap((producer, at) =>
          numbers(3).map((each) => {
            const value = 18 * round + 3 * at + each;
            return producer.topic.send(value, { key: keyOf(value), timestampMs: scenario.nowMs - 7 * value });
          }),
        ),
      );
    }
    const { batches } = await callUnary(channelOf(scenario, client), fetchService.Fetch, { topic: topic.name });
    assert.ok(
      batches.some(({ recordCount }) => recordCount > 3),
      "some batches are merged",
    );
    const expected = (await read(topic, {})).filter(({ value }) => value % 2 === 0);
    assert.equal(expected.length, 27);
    for (const from of [0, 10, 23]) {
      const rest = expected.filter(({ offset }) => offset >= from);
      assert.deepEqual(await read(topic, { filter, from: { offset: from } }), rest);
    }
  }));

test("a group skips aborted matches, and its commits stop before an open transaction", () =>
  Scenario.run(async (scenario, client) => {
    const { topic } = client;
    await send(topic, [0, 1]);
    const channel = channelOf(scenario, client);
    const begin = async (values: readonly number[]) => {
      const { producerId } = await callUnary(channel, transactionService.RegisterProducer, {
        timeoutMs: 60 * SECOND_MS,
      });
      const records = values.map((value) => ({ key: Buffer.from(keyOf(value)), value: Buffer.from(String(value)) }));
      const { participant = 0 } = await callUnary(channel, produceService.Append, {
        topic: topic.name,
        partition: 0,
        records,
        producerId,
        transactional: true,
      });
      return (commit: boolean) =>
        callUnary(channel, transactionService.EndTransaction, { producerId, commit, participants: [participant] });
    };
    const endFirst = await begin([2, 3]);
    await send(topic, [4, 5]);
    const endSecond = await begin([6, 7]);
    await send(topic, [8, 9]);
    const handled: number[] = [];
    await topic.consume(GROUP, ({ value }) => handled.push(value), { filter });
    const state = async () => {
      await scenario.sleep(10 * SECOND_MS);
      return [handled, await committedOf(client)];
    };
    assert.deepEqual(await state(), [[0], 2]);
    await endFirst(false);
    assert.deepEqual(await state(), [[0, 4], 6]);
    await endSecond(true);
    assert.deepEqual(await state(), [[0, 4, 6, 8], 10]);
    assert.deepEqual(await readValues(topic), [0, 4, 6, 8]);
    assert.deepEqual(await readValues(topic, { filter, isolation: "uncommitted" }), [0, 2, 4, 6, 8]);
  }));

test("a group gets the newest match of each key from a compacted topic, and commits its end", () =>
  Scenario.run(
    async (scenario, client) => {
      const { topic } = client;
      await send(topic, numbers(10));
      await send(topic, [2, 3, 4, 9]);
      while ((await read(topic, {})).length > 10) await scenario.sleep(10 * SECOND_MS);
      const offsets: number[] = [];
      await topic.consume(GROUP, ({ offset }) => offsets.push(offset), { filter });
      await scenario.until(async () => (await committedOf(client)) === 14);
      assert.deepEqual(offsets, [0, 6, 8, 10, 12]);
    },
    { settings: { cleanup: "compact" } },
  ));

test("a quota counts only the matching records, and loses none", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    const values = numbers(600).map((at) => (at % 10 === 0 ? 2 * at : 2 * at + 1));
    for (const batch of numbers(12)) await send(topic, values.slice(50 * batch, 50 * (batch + 1)));
    await quire.security.setQuota({ clientId: "limited", recordsOutPerSecond: 10 });
    const limited = await scenario.connect({ clientId: "limited" });
    const matching = values.filter((value) => value % 2 === 0);
    const startMs = scenario.nowMs;
    // The second read waits for the debt of the first.
    for (const _ of numbers(2)) assert.deepEqual(await readValues(limited.topic), matching);
    assertBetween(scenario.nowMs - startMs, 4 * SECOND_MS, 13 * SECOND_MS);
  }));

test("skipped records take no memory while a handler or a reader is busy", (context) =>
  Scenario.run(async (scenario, client) => {
    const { topic } = client;
    await send(topic, [0]);
    const buffered = context.mock.method(PartitionBuffers.prototype, "push");
    const { promise: busy, resolve: finish } = Promise.withResolvers<void>();
    const handled: number[] = [];
    await topic.consume(GROUP, ({ value }) => busy.then(() => handled.push(value)), { filter });
    const reader = topic.read({ filter })[Symbol.asyncIterator]();
    await reader.next();
    for (const values of [...Array<number[]>(10).fill([1]), [2], ...Array<number[]>(10).fill([3])]) {
      await send(topic, values);
      await scenario.sleep(300);
    }
    assert.equal(buffered.mock.callCount(), 4, "two records, each followed by one gap");
    const taken = context.mock.method(ReadSession.prototype, "shift");
    assert.equal((await reader.next()).value?.value, 2);
    assert.equal(taken.mock.callCount(), 2);
    finish();
    await scenario.until(async () => (await committedOf(client)) === 22);
    assert.deepEqual(handled, [0, 2]);
  }));
