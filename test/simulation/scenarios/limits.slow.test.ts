import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { queueLimits } from "../../../src/base/limits.ts";
import { assertBetween, GROUP, hang, MINUTE_MS, numbers, Scenario, SECOND_MS } from "./scenario.ts";

/** Lowers limits for one test, because reaching the real ones takes minutes. */
function lower(context: TestContext, limits: Partial<Record<keyof typeof queueLimits, number>>): void {
  const real = { ...queueLimits };
  Object.assign(queueLimits, limits);
  context.after(() => void Object.assign(queueLimits, real));
}

test("when too many jobs have failed, no new job begins, and every result still counts", (context) => {
  lower(context, { triedBytesPerPartition: 500 });
  return Scenario.run(async (scenario, { topic, queue }) => {
    await topic.sendAll(numbers(100));
    let isBroken = true;
    const handler = async (): Promise<void> => {
      await scenario.sleep(SECOND_MS);
      if (isBroken) throw new Error("broken");
    };

    const worker = await topic.work(GROUP, handler, { concurrency: 30, retries: { delayMsMin: MINUTE_MS } });
    await scenario.sleep(20 * SECOND_MS);
    const { retrying, waiting, running, fullPartitions } = await queue.describe();

    // The second round of jobs may begin before the failures of the first are committed.
    assertBetween(retrying, 30, 60);
    assert.deepEqual({ waiting, running, fullPartitions }, { waiting: 100 - retrying, running: 0, fullPartitions: 1 });
    assert.deepEqual(worker.results, { accepted: retrying, late: 0, lost: 0, unknown: 0 });
    isBroken = false;
    await scenario.until(async () => (await queue.describe()).totals.done === 100, 2 * MINUTE_MS);
  });
});

test("the limit of running jobs counts the jobs, not the distance between the first and the last", (context) => {
  lower(context, { leasedPerPartition: 10 });
  return Scenario.run(async (scenario, { topic, queue }) => {
    await topic.sendAll(numbers(100));

    await topic.work(GROUP, (value) => (value % 5 === 0 ? hang() : undefined), { concurrency: 50 });
    await scenario.sleep(5 * SECOND_MS);
    const { running, totals, fullPartitions } = await queue.describe();

    assert.deepEqual({ running, done: totals.done, fullPartitions }, { running: 10, done: 36, fullPartitions: 1 });
  });
});

test("a key that is blocked with thousands of jobs does not stop other keys", () =>
  Scenario.run(async (scenario, { topic }) => {
    await topic.sendAll(numbers(3_000), { key: () => "blocked" });
    await topic.send(-1, { key: "other" });
    const begun: number[] = [];

    await topic.work(GROUP, (value) => begun.push(value) && hang(), { order: "key", concurrency: 10 });
    await scenario.sleep(5 * SECOND_MS);

    assert.deepEqual(begun, [0, -1]);
  }));

test("the single job of a quiet tenant overtakes the backlog of a noisy one", () =>
  Scenario.run(async (scenario, { topic }) => {
    await topic.sendAll(numbers(200), { key: () => "noisy" });
    await topic.send(-1, { key: "quiet" });
    const begun: number[] = [];

    await topic.work(GROUP, (value) => begun.push(value) && scenario.sleep(100));
    await scenario.until(() => begun.includes(-1));

    assert.ok(begun.indexOf(-1) < 30, `it is job number ${begun.indexOf(-1)}`);
  }));

for (const isShared of [true, false]) {
  test(`the low priority of two partitions on ${isShared ? "one broker" : "two brokers"} gets turns beside the urgent jobs of one`, () =>
    Scenario.run(
      async (scenario, { topic }) => {
        await topic.transferLeader(0, 1);
        await topic.transferLeader(1, isShared ? 1 : 2);
        const kinds = [{ partition: 0, priority: 9 }, { partition: 0 }, { partition: 1 }];
        await Promise.all(kinds.flatMap((options, kind) => numbers(100).map(() => topic.send(kind, options))));
        const begun: number[] = [];

        await topic.work(GROUP, (kind) => begun.push(kind) && scenario.sleep(60));
        await scenario.until(() => begun.length >= 100);

        for (const low of [1, 2]) assertBetween(begun.slice(30, 100).filter((kind) => kind === low).length, 3, 6);
      },
      { partitions: 2 },
    ));
}
