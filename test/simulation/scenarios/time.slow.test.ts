import assert from "node:assert/strict";
import { test } from "node:test";
import type { Topic } from "../../../src/client/index.ts";
import { assertBetween, DAY_MS, GROUP, MINUTE_MS, numbers, Scenario, SECOND_MS } from "./scenario.ts";

/** Clocks differ by 50 ms, and a job takes a moment to reach its worker. */
const assertOnTime = (actualMs: number, dueMs: number): void => assertBetween(actualMs - dueMs, -100, 200);

async function timestampsIn(topic: Topic<number>): Promise<number[]> {
  const timestampsMs: number[] = [];
  for await (const { timestampMs } of topic.read({ from: "earliest", to: "latest" })) timestampsMs.push(timestampMs);
  return timestampsMs;
}

const gapsIn = (timesMs: readonly number[]): number[] =>
  timesMs.slice(1).map((timeMs, at) => timeMs - (timesMs[at] as number));

/**
 * Leaves two brokers whose clocks differ by days. They serve after their restart, but do not know the time until the
 * third one is started.
 */
async function loseTheTime(scenario: Scenario): Promise<void> {
  const [first, second] = scenario.brokers;
  for (const { process } of scenario.brokers) process?.die();
  first?.machine.adjustWallClock(9 * DAY_MS);
  first?.start();
  second?.start();
  await scenario.until(() => scenario.leader && scenario.controller);
}

test("a job that is due beyond the leader's horizon runs on time, after retention and a failover, in a group that is created later", () =>
  Scenario.run(
    async (scenario, { topic }) => {
      const dueMs = scenario.nowMs + 5 * MINUTE_MS;
      await topic.send(7, { deliverAt: new Date(dueMs) });
      await scenario.until(async () => (await topic.send(0)) && (await topic.offsets("earliest")).get(0));
      await scenario.failOver();

      let calledMs = 0;
      await topic.work(GROUP, (value) => {
        if (value === 7) calledMs = scenario.nowMs;
      });
      await scenario.until(() => calledMs > 0, 6 * MINUTE_MS);

      assertOnTime(calledMs, dueMs);
    },
    { settings: { segmentAgeMs: SECOND_MS, retentionMs: SECOND_MS } },
  ));

for (const days of [9, -9]) {
  test(`a leader whose clock is wrong by ${days} days delivers and expires jobs by the time of the other brokers`, () =>
    Scenario.run(async (scenario, { topic, queue }) => {
      await queue.create();
      const dueMs = scenario.nowMs + 30 * SECOND_MS;
      await topic.send(0, { delayMs: 30 * SECOND_MS, expiresAt: new Date(dueMs + MINUTE_MS) });
      await topic.send(1, { expiresAt: new Date(dueMs - 20 * SECOND_MS) });

      scenario.leader?.machine.adjustWallClock(days * DAY_MS);
      await scenario.sleep(20 * SECOND_MS);
      const calls = new Map<number, number>();
      await topic.work(GROUP, (value) => calls.set(value, scenario.nowMs));
      await scenario.until(() => calls.has(0));

      assertOnTime(calls.get(0) ?? 0, dueMs);
      assert.equal(calls.has(1), false);
    }));
}

test("a job that is postponed while the brokers do not know the time waits for its whole delay", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await queue.create();
    await topic.send(0);
    await loseTheTime(scenario);

    const calledMs: number[] = [];
    await topic.work(GROUP, (_, job) => calledMs.push(scenario.nowMs) === 1 && job.retryAfter(30 * SECOND_MS));
    await scenario.until(() => calledMs.length === 1);
    await scenario.sleep(SECOND_MS);
    scenario.brokers[2]?.start();
    await scenario.until(() => calledMs.length === 2);

    assertBetween(gapsIn(calledMs)[0] ?? 0, 30 * SECOND_MS, 35 * SECOND_MS);
  }));

test("a schedule that is set while the brokers do not know the time does not begin by a wrong clock", () =>
  Scenario.run(async (scenario, { topic }) => {
    await loseTheTime(scenario);
    // Whichever of the two is the controller now has the wrong clock.
    scenario.controller?.machine.adjustWallClock(5 * DAY_MS);
    scenario.brokers
      .find((broker) => broker !== scenario.controller)
      ?.machine.adjustWallClock(scenario.controller === scenario.brokers[0] ? 0 : -9 * DAY_MS);
    // A corrected clock counts as wrong until its last three readings are right, and two wrong ones are a majority.
    await scenario.sleep(40 * SECOND_MS);

    const isSet = topic.schedule("tick", 0, { everyMs: SECOND_MS });
    await scenario.sleep(3 * SECOND_MS);
    for (const broker of scenario.brokers) broker.start();

    assertBetween(((await isSet).nextMs ?? 0) - scenario.nowMs, -5 * SECOND_MS, 5 * SECOND_MS);
  }));

test("after an outage, a schedule appends the first missed occurrence and those of the last ten minutes", () =>
  Scenario.run(async (scenario, { topic, quire }) => {
    await topic.schedule("tick", 0, { everyMs: MINUTE_MS });
    await scenario.until(async () => (await topic.offsets("latest")).get(0) === 1, 2 * MINUTE_MS);
    await quire.close();

    for (const { process } of scenario.brokers) process?.die();
    await scenario.sleep(30.2 * MINUTE_MS);
    for (const broker of scenario.brokers) broker.start();
    await scenario.sleep(10 * SECOND_MS);

    const gaps = gapsIn(await timestampsIn((await scenario.connect()).topic)).map((gapMs) => gapMs / MINUTE_MS);
    assert.deepEqual(gaps, [1, 20, ...numbers(9).map(() => 1)]);
  }));

test("a leader that has not learned of the deletion of a schedule does not repeat its occurrences", () =>
  Scenario.run(async (scenario, { topic }) => {
    const { controller } = scenario;
    const [informed, stale] = scenario.brokers.filter((broker) => broker !== controller);
    assert.ok(controller && informed && stale);
    await topic.transferLeader(0, informed.nodeId);
    await topic.schedule("tick", 0, { everyMs: SECOND_MS });
    await scenario.sleep(5.5 * SECOND_MS);

    scenario.network.faults.partition([controller.machine.name], [stale.machine.name]);
    await topic.unschedule("tick");
    await scenario.sleep(100);
    await topic.transferLeader(0, stale.nodeId);
    await scenario.sleep(5 * SECOND_MS);
    scenario.network.faults.heal();

    assert.deepEqual(new Set(gapsIn(await timestampsIn(topic))), new Set([SECOND_MS]));
  }));

test("events() fails after its timeout while a broker is silent, and names that broker", () =>
  Scenario.run(async (scenario, { queue }) => {
    await queue.create();
    const events = await queue.events();
    events.close();
    const silent = scenario.brokers.findLast((broker) => broker !== scenario.controller);
    silent?.process?.pause();
    const askedMs = scenario.nowMs;

    await assert.rejects(queue.events({ timeoutMs: 300 }), {
      reason: "DEADLINE",
      message: new RegExp(`${silent?.address} within 300 ms`),
    });

    assertBetween(scenario.nowMs - askedMs, 300, 600);
  }));

test("a leader with a wrong clock reports the true age of a group's lag", () =>
  Scenario.run(
    async (scenario, { quire, topic }) => {
      await topic.send(0);
      let isHandled = false;
      const consumer = await topic.consume("billing", () => (isHandled = true), { from: "earliest" });
      await scenario.until(() => isHandled);
      await consumer.close();
      await topic.send(1);
      scenario.leader?.machine.adjustWallClock(9 * DAY_MS);
      await scenario.sleep(20 * SECOND_MS);
      assertBetween((await quire.groups().describe("billing")).partitions[0]?.lagMs ?? 0, 19 * SECOND_MS, MINUTE_MS);
    },
    {},
    { flags: { "groups-expire-ms": "3600000" } },
  ));
