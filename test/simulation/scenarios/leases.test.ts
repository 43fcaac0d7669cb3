import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../../src/base/ports.ts";
import { assertBetween, GROUP, hang, MINUTE_MS, numbers, Scenario, SECOND_MS } from "./scenario.ts";

test("a killed worker keeps its job until its lease ends, and the attempt counts", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const killed = await scenario.connect();
    const worker = await killed.topic.work(GROUP, hang, { leaseMs: 3_000 });
    await topic.send(1);
    await scenario.until(async () => worker.running === 1 && (await queue.describe()).running === 1);
    killed.process.die();
    const killedMs = scenario.nowMs;

    const calls: { attempt: number; afterMs: number }[] = [];
    await topic.work(GROUP, (_, { attempt }) => calls.push({ attempt, afterMs: scenario.nowMs - killedMs }));
    await scenario.until(() => calls.length > 0);

    assert.equal(calls[0]?.attempt, 2);
    assertBetween(calls[0].afterMs, 2_000, 3_500);
    assert.equal((await queue.describe()).totals.lostLeases, 1);
  }));

test("a worker keeps its running job when its connection breaks, and for many times its lease", () =>
  Scenario.run(async (scenario, { topic, queue, process }) => {
    let calls = 0;
    await topic.work(GROUP, () => ++calls && scenario.sleep(10 * SECOND_MS), { leaseMs: 1_000, concurrency: 2 });
    await topic.send(1);
    await scenario.sleep(SECOND_MS);

    scenario.network.faults.reset(process.name, scenario.leader?.machine.name ?? "");
    await scenario.until(async () => (await queue.describe()).totals.done === 1);

    assert.deepEqual({ calls, lostLeases: (await queue.describe()).totals.lostLeases }, { calls: 1, lostLeases: 0 });
  }));

test("the end of a lease closes no stream", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const closed: unknown[] = [];
    const debug = (fields: object, message: string): unknown => message.includes("work stream") && closed.push(fields);
    const paused = await scenario.connect({ logger: { ...silentLogger, debug } });
    const worker = await paused.topic.work(GROUP, hang, { leaseMs: 500 });
    await topic.send(1);
    await scenario.until(() => worker.running === 1);

    paused.process.pause();
    await scenario.until(async () => (await queue.describe()).totals.lostLeases === 1);
    paused.process.resume();
    await scenario.sleep(SECOND_MS);

    assert.deepEqual(closed, []);
  }));

test("a new leader gives a lease its whole time and two more seconds", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const killed = await scenario.connect();
    await killed.topic.work(GROUP, hang, { leaseMs: 3_000 });
    await topic.send(1);
    await scenario.until(async () => (await queue.describe()).running === 1);
    let calledMs = 0;
    await topic.work(GROUP, () => {
      calledMs = scenario.nowMs;
    });

    killed.process.die();
    await scenario.failOver();
    const electedMs = scenario.nowMs;
    await scenario.until(() => calledMs > 0);

    assertBetween(calledMs - electedMs, 4_900, 5_500);
  }));

test("a job that kills its workers runs alone from half of its lost leases on, and takes no other job to the dead letters", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await queue.create({ retries: { attempts: 1, lostLeases: 4 }, strict: true });
    await topic.sendAll(numbers(10));

    for (let deaths = 0; deaths < 4; deaths++) {
      const { topic: own, process } = await scenario.connect();
      await own.work(
        GROUP,
        (value) => scenario.sleep(value === 3 ? 10 : 100).then(() => value === 3 && process.die()),
        { leaseMs: 500, concurrency: 10 },
      );
      await scenario.until(() => !process.isAlive);
    }
    await topic.work(GROUP, () => {});
    await scenario.until(async () => {
      const { done, deadLettered } = (await queue.describe()).totals;
      return done + deadLettered === 10;
    });

    assert.deepEqual(
      (await queue.jobs("dead")).map(({ offset, deadReason }) => ({ offset, deadReason })),
      [{ offset: 3, deadReason: "lost" }],
    );
  }));

test("a failure that has counted is not reported as lost when it is sent again during the next attempt", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const deaf = await scenario.connect();
    await topic.send(1);
    const broker = scenario.leader?.machine.name ?? "";
    const handler = async (): Promise<void> => {
      await scenario.sleep(SECOND_MS);
      await topic.work(GROUP, (_, job) => job.retryAfter(MINUTE_MS));
      scenario.network.faults.oneWay([broker], [deaf.process.name]);
      throw new Error("planned");
    };
    const worker = await deaf.topic.work(GROUP, handler, { retries: { delayMsMin: 1 } });
    await scenario.until(() => worker.running === 1);
    const closed = worker.close();
    await scenario.until(async () => (await queue.jobs("retrying"))[0]?.attempts === 2);

    scenario.network.faults.reset(broker, deaf.process.name);
    await scenario.sleep(100);
    scenario.network.faults.heal();
    await closed;

    assert.equal((await queue.describe()).totals.failedAttempts, 1);
    assert.deepEqual(worker.results, { accepted: 0, late: 0, lost: 0, unknown: 1 });
  }));

test("a job does not run again while its late success is being written", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const paused = await scenario.connect();
    let calls = 0;
    const worker = await paused.topic.work(
      GROUP,
      () => ++calls && scenario.sleep(SECOND_MS).then(() => paused.process.resume()),
      { leaseMs: 500 },
    );
    for (const { disk } of scenario.brokers) disk.speed.slowness = 20;
    await topic.send(1);
    await scenario.until(() => calls === 1);

    paused.process.pause();
    await scenario.until(async () => (await queue.describe()).totals.done === 1);
    await scenario.sleep(SECOND_MS);

    assert.deepEqual({ calls, late: worker.results.late }, { calls: 1, late: 1 });
  }));

test("a worker with thousands of slots fills all of them", () =>
  Scenario.run(async (scenario, { topic }) => {
    await topic.sendAll(numbers(3_000));
    const worker = await topic.work(GROUP, hang, { concurrency: 2_500 });
    await scenario.sleep(SECOND_MS);

    assert.equal(worker.running, 2_500);
  }));

test("a new leader reminds a worker of thousands of running jobs, and none of them runs again", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    let calls = 0;
    let aborts = 0;
    const handler = (_: number, { signal }: { signal: AbortSignal }): Promise<never> => {
      calls += 1;
      signal.addEventListener("abort", () => (aborts += 1));
      return hang();
    };
    await topic.work(GROUP, handler, { concurrency: 10_000, leaseMs: 3_000 });
    await topic.sendAll(numbers(7_000));
    await scenario.until(async () => (await queue.describe()).running === 7_000);

    await scenario.failOver();
    await scenario.sleep(10 * SECOND_MS);

    assert.deepEqual(
      { calls, aborts, running: (await queue.describe()).running },
      { calls: 7_000, aborts: 0, running: 7_000 },
    );
  }));

test("a planned move of the leader repeats no job whose lease is not written yet", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    let calls = 0;
    await topic.work(GROUP, () => ++calls && hang(), { concurrency: 10 });
    await scenario.sleep(SECOND_MS);
    const former = scenario.leader;
    for (const job of numbers(3)) await topic.send(job);

    await topic.transferLeader(0, scenario.brokers.find((broker) => broker !== former)?.nodeId ?? 0);
    await scenario.sleep(5 * SECOND_MS);

    assert.notEqual(scenario.leader, former);
    assert.deepEqual({ calls, running: (await queue.describe()).running }, { calls: 3, running: 3 });
  }));
