import assert from "node:assert/strict";
import { test } from "node:test";
import { GROUP, hang, numbers, Scenario, SECOND_MS } from "./scenario.ts";

const ascending = (a: number, b: number): number => a - b;

for (const { batchSize, concurrency, handlerMs } of [
  { batchSize: 7, concurrency: 1, handlerMs: 0 },
  { batchSize: 50, concurrency: 3, handlerMs: 400 },
  { batchSize: 1_200, concurrency: 1, handlerMs: 30 },
]) {
  test(`a backlog in three brokers fills all batches of ${batchSize}, which run ${concurrency} at a time for ${handlerMs} ms`, () =>
    Scenario.run(
      async (scenario, { topic }) => {
        await topic.sendAll(numbers(12 * batchSize), { key: String });
        const sizes: number[] = [];
        let [running, runningMax] = [0, 0];
        const handler = async (values: number[]): Promise<void> => {
          sizes.push(values.length);
          runningMax = Math.max(runningMax, ++running);
          await scenario.sleep(handlerMs);
          running -= 1;
        };
        const worker = await topic.workBatches(GROUP, handler, { batchSize, concurrency });
        await scenario.until(() => worker.results.accepted === 12 * batchSize);
        assert.deepEqual([sizes, runningMax], [new Array(12).fill(batchSize), concurrency]);
      },
      { partitions: 3 },
    ));
}

test("a worker whose small batch takes long leaves the next jobs to the others", () =>
  Scenario.run(async (scenario, { topic }) => {
    await topic.send(0);
    const stuck = await topic.workBatches(GROUP, hang);
    await scenario.until(() => stuck.running === 1);
    await scenario.sleep(100);
    await topic.sendAll(numbers(20));
    const other = await topic.work(GROUP, () => {}, { concurrency: 20 });
    await scenario.until(() => other.results.accepted === 20, 150);
  }));

test("batches keep the order of keys and the group's limit, and write their output once, through failures and failovers", () =>
  Scenario.run(async (scenario, { quire, topic, queue }) => {
    const output = quire.topic<number>("output");
    await output.create({ partitions: 1 });
    await topic.sendAll(numbers(240), { key: (value) => String(value % 12) });
    const batches: number[][] = [];
    const options = {
      batchSize: 10,
      order: "key",
      limits: { concurrency: 8 },
      transactional: true,
      retries: { delayMsMin: 10 },
    } as const;
    await topic.workBatches(
      GROUP,
      async (values, jobs) => {
        batches.push(values);
        for (const { tx, value } of jobs) tx.send(output, value);
        await scenario.sleep(50);
        return jobs.map(({ value, attempt }) => value % 7 === 0 && attempt === 1 && new Error("not yet"));
      },
      options,
    );
    for (const count of [5, 15]) {
      await scenario.until(() => batches.length >= count);
      await scenario.failOver();
      await scenario.sleep(SECOND_MS);
    }
    await scenario.until(async () => (await queue.describe()).totals.done === 240);
    await scenario.sleep(SECOND_MS);

    const written: number[] = [];
    for await (const { value } of output.read({ from: "earliest", to: "latest" })) written.push(value);
    assert.deepEqual(written.toSorted(ascending), numbers(240));
    for (const value of numbers(228)) assert.ok(written.indexOf(value) < written.indexOf(value + 12));
    for (const values of batches) assert.equal(new Set(values.map((value) => value % 12)).size, values.length);
    assert.equal(Math.max(...batches.map(({ length }) => length)), 8);
  }));
