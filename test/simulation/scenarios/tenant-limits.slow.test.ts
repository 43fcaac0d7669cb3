import assert from "node:assert/strict";
import { test } from "node:test";
import { queueLimits } from "../../../src/base/limits.ts";
import type { Job, Topic } from "../../../src/client/index.ts";
import { assertBetween, GROUP, hang, MINUTE_MS, numbers, Scenario, SECOND_MS } from "./scenario.ts";

const SPREAD = { partitions: 3 };
const HOURLY = { rate: 1, ratePeriodMs: 60 * MINUTE_MS };

/** Sends jobs whose value is the number of their tenant, to all partitions. */
const sendFor = (topic: Topic<number>, tenant: number, count: number, priority = 0): Promise<unknown> =>
  Promise.all(
    numbers(count).map((at) => topic.send(tenant, { key: `${tenant}-${at}`, tenant: `tenant-${tenant}`, priority })),
  );

async function restartEach(scenario: Scenario): Promise<void> {
  for (const broker of scenario.brokers) {
    broker.process?.die();
    await scenario.sleep(1_500);
    broker.start();
    await scenario.sleep(1_500);
  }
}

test("each tenant reaches its concurrency and never exceeds it, through retries and the death of every broker", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const [running, highest] = [new Int32Array(2), new Int32Array(2)];
    const handler = async (tenant: number, { attempt, offset }: Job<number>): Promise<void> => {
      highest[tenant] = Math.max(highest[tenant] as number, ++(running[tenant] as number));
      await scenario.sleep(1_200 + 300 * offset);
      (running[tenant] as number)--;
      if (attempt === 1 && offset % 4 === 0) throw new Error("again");
    };
    await Promise.all([sendFor(topic, 0, 8), sendFor(topic, 1, 8)]);

    for (const own of [topic, (await scenario.connect()).topic])
      await own.work(GROUP, handler, { concurrency: 10, tenantLimits: { concurrency: 2 } });
    await restartEach(scenario);
    await scenario.until(async () => (await queue.describe()).totals.done === 16);

    assert.deepEqual([...highest], [2, 2]);
  }, SPREAD));

test("a slow rate and a pause outlast a restart of all brokers and a change of the limits", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const begun: number[] = [];
    await Promise.all([sendFor(topic, 0, 9), sendFor(topic, 1, 9)]);
    const pausing = await topic.work(
      GROUP,
      (tenant, job) => begun.push(tenant) && tenant === 1 && job.pauseTenant(MINUTE_MS),
      { tenantLimits: HOURLY },
    );
    await scenario.sleep(SECOND_MS);
    // That worker would remember its own pause.
    await pausing.close();
    await topic.work(GROUP, (tenant) => void begun.push(tenant));

    for (const broker of scenario.brokers) broker.process?.die();
    for (const broker of scenario.brokers) broker.start();
    await sendFor(topic, 2, 9);
    await scenario.until(() => begun.includes(2));
    await scenario.sleep(SECOND_MS);
    assert.deepEqual(begun.splice(0).sort(), [0, 1, 2]);

    await queue.update({ tenantLimits: { ratePeriodMs: 10 } });
    await scenario.sleep(SECOND_MS);
    assert.equal(begun.sort().join(""), "0000000022222222");
  }, SPREAD));

test("a pause stops the fetched jobs of its tenant, and no other tenant", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const times: number[][] = [[], []];
    const handler = (tenant: number, job: Job<number>): void => {
      if (times[tenant]?.push(scenario.nowMs) !== 1 || tenant === 1) return;
      job.pauseTenant(6 * SECOND_MS);
      job.retryAfter(0);
    };
    await Promise.all([sendFor(topic, 0, 90), sendFor(topic, 1, 90)]);

    await topic.work(GROUP, handler, { concurrency: 10, tenantLimits: { concurrency: 1_000 } });
    await scenario.sleep(SECOND_MS);
    assert.deepEqual([times[0]?.length, times[1]?.length], [1, 90]);
    await topic.work(GROUP, handler, { concurrency: 100 });
    await scenario.until(async () => (await queue.describe()).totals.done === 180);

    const [firstMs = 0, secondMs = 0] = times[0] ?? [];
    assertBetween(secondMs - firstMs, 5_900, 6_300);
  }, SPREAD));

test("a pause stops the partitions that have permits already, also after its job is done", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const jobs: Job<number>[] = [];
    await sendFor(topic, 0, 1);
    const pausing = await topic.work(GROUP, (_, job) => void jobs.push(job), { tenantLimits: { concurrency: 100 } });
    await scenario.until(() => jobs.length === 1);
    await queue.pause();
    await sendFor(topic, 0, 9);
    await scenario.sleep(100);

    jobs[0]?.pauseTenant(MINUTE_MS);
    await pausing.close();
    await scenario.sleep(100);
    await queue.resume();
    await topic.work(GROUP, (_, job) => void jobs.push(job));
    await scenario.sleep(500);

    assert.equal(jobs.length, 1);
  }, SPREAD));

test("an urgent job gets the permit that a job of another partition has not used yet", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await queue.create({ tenantLimits: HOURLY });
    for (const priority of [0, 5]) {
      await topic.send(priority, { tenant: "elsewhere", partition: Number(priority > 0), priority });
      await topic.send(priority, { tenant: "here", partition: 2, priority });
      await scenario.sleep(300);
    }
    const begun: number[] = [];

    await topic.work(GROUP, (value) => void begun.push(value));
    await scenario.sleep(SECOND_MS);

    assert.deepEqual(begun, [5, 5]);
  }, SPREAD));

test("retries get the permits of a partition in which no new job may begin", (context) => {
  const real = { ...queueLimits };
  Object.assign(queueLimits, { triedBytesPerPartition: 1 });
  context.after(() => void Object.assign(queueLimits, real));
  return Scenario.run(async (scenario, { topic }) => {
    await sendFor(topic, 0, 3);
    let calls = 0;

    await topic.work(GROUP, (_, job) => ++calls === 1 && job.retryAfter(100), { tenantLimits: { concurrency: 1 } });

    await scenario.until(() => calls === 4, 5 * SECOND_MS);
  });
});

test("the jobs of a dead worker count until their leases end", () =>
  Scenario.run(async (scenario, { topic }) => {
    await sendFor(topic, 0, 6);
    const doomed = await scenario.connect();
    const worker = await doomed.topic.work(GROUP, hang, { leaseMs: 2 * SECOND_MS, tenantLimits: { concurrency: 1 } });
    await scenario.until(() => worker.running === 1);
    let calls = 0;

    doomed.process.die();
    await topic.work(GROUP, () => void calls++);
    await scenario.sleep(SECOND_MS);

    assert.equal(calls, 0);
    await scenario.until(() => calls === 6, 3 * SECOND_MS);
  }, SPREAD));
