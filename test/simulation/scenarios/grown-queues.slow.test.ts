/** Ordered queue groups in topics that grow. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { partitionOfKey } from "../../../src/base/algorithms/murmur2.ts";
import type { WorkOptions } from "../../../src/client/index.ts";
import { queueWaitNotes } from "../../../src/console/web/model/queues.ts";
import { FencedOrder } from "../../../src/core/broker/queues/order/fenced-order.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { produceService, transactionService } from "../../../src/wire/services.ts";
import { grow } from "../../support/growth.ts";
import { DAY_MS, GROUP, MINUTE_MS, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

/** Returns keys that a topic with `partitions` puts into `partition`. */
const keysOf = (partition: number, partitions: number): string[] =>
  numbers(100)
    .map((at) => `key-${at}`)
    .filter((key) => partitionOfKey(Buffer.from(key), partitions) === partition);

const [KEY = "", OTHER = "", THIRD = ""] = keysOf(1, 2);

/** Runs jobs whose values are distinct. A job ends unless it is `stalled`, and fails while it is `failing`. */
async function work(scenario: Scenario, { topic }: ScenarioClient, options: WorkOptions = {}) {
  const run = { begun: [] as number[], done: [] as number[], stalled: new Set<number>(), failing: new Set<number>() };
  const running = new Set<string>();
  const handle = async (value: number, key: string): Promise<void> => {
    if (running.has(key)) scenario.world.fail(new Error(`job ${value} runs beside another one of ${key}`));
    running.add(key);
    run.begun.push(value);
    do await scenario.sleep(20);
    while (run.stalled.has(value));
    running.delete(key);
    if (run.failing.has(value)) throw new Error("the test fails this job");
    run.done.push(value);
  };
  await topic.work(GROUP, (value, job) => handle(value, String(job.key)), {
    order: "key",
    concurrency: 20,
    leaseMs: MINUTE_MS,
    ...options,
  });
  const until = (...values: number[]): Promise<void> =>
    scenario.until(() => values.every((value) => run.done.includes(value)), 20 * SECOND_MS);
  return { ...run, until };
}

/** Gives partitions 0 and 1 the leaders 1 and 2. */
async function separateLeaders({ topic }: ScenarioClient): Promise<void> {
  for (const partition of [0, 1]) await topic.transferLeader(partition, partition + 1);
}

async function restart(scenario: Scenario, nodeId: number): Promise<void> {
  const broker = scenario.brokers[nodeId - 1];
  broker?.process?.die();
  await scenario.sleep(2 * SECOND_MS);
  broker?.start();
  await scenario.sleep(2 * SECOND_MS);
}

test("a group that begins after two growths runs the jobs of each key in order, while brokers restart", () =>
  Scenario.run(async (scenario, client) => {
    const { topic } = client;
    const send = (from: number): Promise<unknown> =>
      Promise.all(numbers(24).map((at) => topic.send(from + at, { key: `key-${at % 12}` })));
    await send(0);
    await grow(topic, 2);
    await send(24);
    await grow(topic, 6);
    await send(48);
    const run = await work(scenario, client, { limits: { rate: 8 } });
    for (const nodeId of [1, 2]) await restart(scenario, nodeId);
    await run.until(...numbers(72));
    for (const key of numbers(12)) {
      const values = run.done.filter((value) => value % 12 === key);
      assert.deepEqual(
        values,
        values.toSorted((a, b) => a - b),
      );
    }
  }));

for (const options of [{}, { tenantLimits: { concurrency: 5 } }]) {
  test(`with ${JSON.stringify(options)}, a retrying key and a delayed job in the parent stop no other key, and the wait is shown`, () =>
    Scenario.run(async (scenario, client) => {
      const { topic, queue } = client;
      const run = await work(scenario, client, { ...options, retries: { attempts: 1_000, delayMsMax: SECOND_MS } });
      run.failing.add(1);
      await topic.send(1, { key: KEY });
      await topic.send(2, { key: OTHER, delayMs: 30 * DAY_MS });
      await grow(topic, 2);
      assert.equal((await topic.send(3, { key: KEY })).partition, 1);
      await topic.send(4, { key: OTHER });
      await run.until(4);
      await scenario.sleep(3 * SECOND_MS);
      assert.ok(!run.begun.includes(3));
      const described = await queue.describe();
      assert.deepEqual(described.waits, [{ partition: 1, waitsFor: { partition: 0, offset: 2, remaining: 2 } }]);
      assert.deepEqual(queueWaitNotes(described), [
        "Keeping order: partition 1 waits for partition 0 to reach offset 2 (2 to go).",
      ]);
      const { problems } = await client.quire.statistics().cluster();
      assert.equal(
        problems.find(({ group }) => group === GROUP),
        undefined,
      );

      run.failing.clear();
      await run.until(3);
      assert.deepEqual([run.done, (await queue.describe()).waits], [[4, 1, 3], undefined]);
    }));
}

test("a dead letter in the parent holds only its own key in the child, also after elections", () =>
  Scenario.run(async (scenario, client) => {
    const { topic, queue } = client;
    const run = await work(scenario, client, { retries: { attempts: 1 }, afterDeadLetter: "hold" });
    run.failing.add(1);
    await topic.send(1, { key: KEY });
    await scenario.until(async () => (await queue.describe()).heldKeys === 1);
    await grow(topic, 2);
    await separateLeaders(client);
    await topic.send(2, { key: KEY });
    for (const partition of [0, 1]) await topic.transferLeader(partition, 3);
    await topic.send(3, { key: OTHER });
    await run.until(3);
    await queue.discardDead("all");
    await run.until(2);
    assert.deepEqual(run.done, [3, 2]);
  }));

test("a job that becomes a dead letter in the parent gives its key to the child", () =>
  Scenario.run(async (scenario, client) => {
    const { topic } = client;
    const run = await work(scenario, client, { retries: { attempts: 1 } });
    run.stalled.add(1);
    run.failing.add(1);
    await topic.send(1, { key: KEY });
    await grow(topic, 2);
    await topic.send(2, { key: KEY });
    await topic.send(3, { key: OTHER });
    await run.until(3);
    run.stalled.clear();
    await run.until(2);
  }));

test("a flow's parent before the fence holds its key only once its children have passed", () =>
  Scenario.run(async (scenario, client) => {
    const { quire, topic } = client;
    const run = await work(scenario, client, { limits: { concurrency: 3 } });
    const job = { topic, group: GROUP };
    run.stalled.add(2).add(3);
    await quire.sendFlow({ ...job, value: 1, key: KEY, children: [{ ...job, value: 2, key: OTHER }] });
    await grow(topic, 2);
    await topic.sendAll([3, 4], { key: () => KEY });
    await scenario.until(() => run.begun.includes(3));
    run.stalled.delete(2);
    await scenario.sleep(SECOND_MS);
    run.stalled.delete(3);
    await run.until(1);
    assert.deepEqual(run.done, [2, 3, 4, 1]);
  }));

test("a replacement in the child follows the running job that it replaces, and the parent's next job", () =>
  Scenario.run(async (scenario, client) => {
    const { topic, queue } = client;
    const run = await work(scenario, client);
    const version = (jobId: string) => ({ key: KEY, jobId, replace: true });
    run.stalled.add(1);
    await topic.send(1, version("running"));
    await topic.send(2, version("waiting"));
    await topic.send(3, { key: KEY });
    await scenario.until(() => run.begun.includes(1));
    await queue.pause();
    await grow(topic, 2);
    await topic.send(4, version("running"));
    await topic.send(5, version("waiting"));
    await queue.resume();
    await scenario.sleep(SECOND_MS);
    run.stalled.clear();
    await run.until(5);
    assert.deepEqual(run.done, [1, 3, 4, 5]);
  }));

for (const late of ["delayed job", "retried dead letter"]) {
  test(`a ${late} in an ancestor waits for the earlier jobs of its key two growths later, and a later one for it`, () =>
    Scenario.run(async (scenario, client) => {
      const { topic, queue } = client;
      const [key = ""] = keysOf(3, 4);
      const run = await work(scenario, client, { retries: { attempts: 1 } });
      run.failing.add(1);
      await topic.send(1, { key, ...(late === "delayed job" && { delayMs: 5 * SECOND_MS }) });
      await grow(topic, 2);
      await grow(topic, 4);
      await separateLeaders(client);
      run.stalled.add(2);
      await topic.sendAll([2, 3], { key: () => key });
      await scenario.until(() => run.begun.includes(2));
      run.failing.clear();
      run.stalled.add(1);
      await scenario.sleep(SECOND_MS);
      await queue.retryDead("all");
      await scenario.sleep(5 * SECOND_MS);
      await topic.send(4, { key });
      if (late === "delayed job") await restart(scenario, 1);
      run.stalled.delete(2);
      await scenario.until(() => run.begun.at(-1) === 1, SECOND_MS);
      const [, , , { leader = 1 } = {}] = await topic.partitions();
      await topic.transferLeader(3, (leader % 3) + 1);
      await scenario.sleep(SECOND_MS);
      run.stalled.delete(1);
      await run.until(4);
      assert.deepEqual(run.done, [2, 3, 1, 4]);
    }));
}

test("a delayed job waits for an earlier one of a grandchild while the child retries a job, and gets a new leader", (t) =>
  Scenario.run(async (scenario, client) => {
    const { topic } = client;
    const [key = ""] = keysOf(3, 4);
    const run = await work(scenario, client, { retries: { attempts: 1_000, delayMsMax: SECOND_MS } });
    run.failing.add(2);
    await topic.send(1, { key, delayMs: 5 * SECOND_MS });
    await grow(topic, 2);
    await topic.send(2, { key });
    await grow(topic, 4);
    await topic.send(3, { key });
    await separateLeaders(client);
    await scenario.sleep(8 * SECOND_MS);
    // The new leader needs a second to examine its records.
    const { advance } = FencedOrder.prototype;
    let slow: FencedOrder | undefined;
    let isTransferring = false;
    const known = new Set<FencedOrder>();
    const examining = t.mock.method(
      FencedOrder.prototype,
      "advance",
      function (this: FencedOrder, ...[waitlists, found]: Parameters<FencedOrder["advance"]>) {
        if (!known.has(this) && isTransferring) slow ??= this;
        known.add(this);
        advance.call(this, waitlists, this === slow ? { foundTo: 0, isReplaying: true } : found);
      },
    );
    await topic.sendAll(
      numbers(20).map((at) => 100 + at),
      { key: (value) => `key-${value}` },
    );
    await scenario.sleep(SECOND_MS);
    isTransferring = true;
    await topic.transferLeader(1, 3);
    await scenario.sleep(SECOND_MS);
    examining.mock.restore();
    run.failing.clear();
    await run.until(1, 2, 3);
    assert.deepEqual(
      run.done.filter((value) => value < 100),
      [2, 3, 1],
    );
  }));

test("a group that begins late merges the delayed and the plain jobs of a key in three partitions by their times", () =>
  Scenario.run(async (scenario, client) => {
    const { topic } = client;
    const [key = ""] = keysOf(3, 4);
    const send = (value: number, seconds?: number) =>
      topic.send(value, { key, delayMs: seconds && seconds * SECOND_MS });
    await client.queue.create({ order: "key" });
    await Promise.all([send(1), send(3, 4), send(7, 20)]);
    await grow(topic, 2);
    await Promise.all([send(2), send(5, 12)]);
    await grow(topic, 4);
    for (const value of [4, 6, 8]) {
      await scenario.sleep(7.5 * SECOND_MS);
      await send(value);
    }
    for (const nodeId of [1, 2, 3]) await restart(scenario, nodeId);
    const run = await work(scenario, client);
    await run.until(1, 2, 3, 4, 5, 6, 7, 8);
    assert.deepEqual(run.done, [1, 2, 3, 4, 5, 6, 7, 8]);
  }));

test("a child waits for a transaction that is open before the fence, except with jobs that have no key", () =>
  Scenario.run(async (scenario, client) => {
    const { topic, process } = client;
    const run = await work(scenario, client);
    const channel = scenario.network.portsOf(process).dial(scenario.leader?.address ?? "", {});
    await channel.ready(process.clock.wallMs() + SECOND_MS);
    const { producerId } = await callUnary(channel, transactionService.RegisterProducer, {});
    const records = [{ key: Buffer.from(KEY), value: Buffer.from("1") }];
    const batch = { topic: topic.name, partition: 0, records, producerId, transactional: true };
    const { participant } = await callUnary(channel, produceService.Append, batch);
    await grow(topic, 2);
    await topic.send(2, { key: KEY, partition: 1 });
    await topic.send(3, { partition: 1 });
    await run.until(3);
    await scenario.sleep(SECOND_MS);
    await callUnary(channel, transactionService.EndTransaction, {
      producerId,
      commit: true,
      participants: [participant],
    });
    await run.until(2);
    assert.deepEqual(run.done, [3, 1, 2]);
  }));

test("a delayed job costs one request in 30 s, and none follow once it is cancelled, even after an election", (t) =>
  Scenario.run(async (scenario, client) => {
    const { topic, queue } = client;
    const { mock } = t.mock.method(FencedOrder.prototype, "answer");
    const run = await work(scenario, client);
    const delayed = await topic.send(1, { key: THIRD, delayMs: 30 * DAY_MS });
    await grow(topic, 2);
    // The count begins well between two requests.
    await scenario.sleep(10 * SECOND_MS);
    mock.resetCalls();
    await scenario.sleep(30 * SECOND_MS);
    assert.equal(mock.callCount(), 1);

    await queue.cancel(delayed);
    await scenario.sleep(3 * SECOND_MS);
    mock.resetCalls();
    for (const nodeId of [2, 3]) await topic.transferLeader(1, nodeId);
    await topic.send(2, { key: THIRD });
    await run.until(2);
    assert.equal(mock.callCount(), 0);
  }));

test("a copy that has its fences only in the metadata keeps the order", () =>
  Scenario.run(async (scenario, client) => {
    const { topic } = client;
    await topic.sendAll([1, 2], { key: () => KEY });
    await topic.update({ partitions: 2, keepOrder: true, fences: [2] });
    await topic.send(3, { key: KEY, partition: 1 });
    const run = await work(scenario, client);
    await run.until(3);
    assert.deepEqual(run.done, [1, 2, 3]);
  }));

test("a job of a moved key that a producer puts behind the fence neither holds its key nor waits for the child", () =>
  Scenario.run(async (scenario, client) => {
    const { topic } = client;
    const run = await work(scenario, client, { retries: { delayMsMin: 10 * MINUTE_MS } });
    await topic.send(1, { key: OTHER, delayMs: DAY_MS });
    await grow(topic, 2);
    run.failing.add(2);
    await topic.send(2, { key: KEY, partition: 0 });
    await scenario.until(() => run.begun.includes(2));
    await scenario.sleep(2 * SECOND_MS);
    await topic.send(3, { key: KEY, partition: 1 });
    await run.until(3);
  }));
