import assert from "node:assert/strict";
import { test } from "node:test";
import { callUnary } from "../../../src/wire/call.ts";
import { queueService } from "../../../src/wire/services.ts";
import { assertBetween, GROUP, hang, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

const SUSPECT = -1;
const LONG = -2;

/** Sends jobs, and lets a worker die with them. They wait in the paused group. */
async function addSuspects(scenario: Scenario, { topic, queue }: ScenarioClient, count: number): Promise<void> {
  await queue.create({ retries: { lostLeases: 2 }, strict: true });
  await Promise.all(numbers(count).map(() => topic.send(SUSPECT, { partition: 0 })));
  const doomed = await scenario.connect();
  const worker = await doomed.topic.work(GROUP, hang, { leaseMs: 500, concurrency: count });
  await scenario.until(() => worker.running === count);
  await queue.pause();
  doomed.process.die();
  await scenario.until(async () => (await queue.describe()).totals.lostLeases === count);
}

test("a suspect runs while no other client of its process has a job, and the others go on afterwards", () =>
  Scenario.run(async (scenario, client) => {
    await addSuspects(scenario, client, 3);
    const other = (await scenario.connect({}, client)).quire.topic<number>("other");
    await other.create({ partitions: 1 });
    await other.sendAll(numbers(200));
    const neighbour = await other.work("neighbours", (value) => scenario.sleep(100 + value), { concurrency: 10 });
    await scenario.until(() => neighbour.running === 10);
    const company: number[] = [];
    const handler = async (): Promise<void> => {
      for (const _ of numbers(3)) await scenario.sleep(company.push(neighbour.running + worker.running - 1) && 50);
    };
    const worker = await client.topic.work(GROUP, handler, { concurrency: 10 });

    await client.queue.resume();
    await scenario.until(() => worker.results.accepted === 3 && neighbour.results.accepted === 200);

    assert.deepEqual(company, new Array(9).fill(0));
  }));

test("a suspect is a batch of its own, which does not wait for more jobs", () =>
  Scenario.run(async (scenario, client) => {
    await addSuspects(scenario, client, 2);
    await client.topic.sendAll(numbers(20));
    const batches: number[][] = [];
    const worker = await client.topic.workBatches(GROUP, (values) => batches.push(values), {
      batchSize: 10,
      batchWaitMs: 60_000,
    });
    await client.queue.resume();
    await scenario.until(() => worker.results.accepted === 22, 20 * SECOND_MS);
    assert.deepEqual(
      batches.filter((values) => values.includes(SUSPECT)),
      [[SUSPECT], [SUSPECT]],
    );
  }));

test("a suspect does not idle a worker with a long job, and runs when that job has ended", () =>
  Scenario.run(async (scenario, client) => {
    const { topic, queue } = client;
    await addSuspects(scenario, client, 1);
    await topic.send(LONG, { priority: 9 });
    const begun: number[] = [];
    const handler = (value: number): unknown =>
      begun.push(value) && scenario.sleep(value === LONG ? 8 * SECOND_MS : 10);
    // The first worker gets only the long job, and the second one has the free slots.
    await topic.work(GROUP, handler);
    await queue.resume();
    await scenario.until(() => begun.length > 0);
    await topic.work(GROUP, handler, { concurrency: 50 });
    await scenario.sleep(100);

    await topic.sendAll(numbers(20));
    await scenario.sleep(1_500);
    assert.deepEqual(
      begun.toSorted((a, b) => a - b),
      [LONG, ...numbers(20)],
    );

    await scenario.until(() => begun.includes(SUSPECT), 10 * SECOND_MS);
  }));

test("other jobs begin beside a suspect that has run for ten seconds, but no second suspect", () =>
  Scenario.run(async (scenario, client) => {
    await addSuspects(scenario, client, 2);
    await client.topic.send(1);
    const begun: { value: number; atMs: number }[] = [];
    await client.topic.work(GROUP, (value) => begun.push({ value, atMs: scenario.nowMs }) && hang(), {
      concurrency: 10,
    });

    await client.queue.resume();
    await scenario.sleep(13 * SECOND_MS);

    assert.deepEqual(
      begun.map(({ value }) => value),
      [SUSPECT, 1],
    );
    assertBetween((begun[1]?.atMs ?? 0) - (begun[0]?.atMs ?? 0), 10_000, 10_500);
  }));

test("Take returns a suspect without the jobs of other partitions", () =>
  Scenario.run(
    async (scenario, client) => {
      const { topic, queue, process } = client;
      await addSuspects(scenario, client, 1);
      for (const partition of [0, 1]) await topic.transferLeader(partition, 1);
      await topic.send(1, { partition: 1, priority: 9 });
      await queue.resume();
      await scenario.sleep(SECOND_MS);
      const channel = scenario.network.portsOf(process).dial(scenario.brokers[0]?.address ?? "", {});
      const deadline = process.clock.wallMs() + 10 * SECOND_MS;
      await channel.ready(deadline);
      const take = async (): Promise<string[]> => {
        const { jobs } = await callUnary(
          channel,
          queueService.Take,
          { topic: topic.name, group: GROUP, maxJobs: 10, maxWaitMs: SECOND_MS },
          { deadline },
        );
        return jobs.map(({ value }) => String(value));
      };

      assert.deepEqual([await take(), await take()], [["1"], [String(SUSPECT)]]);
    },
    { partitions: 2 },
  ));
