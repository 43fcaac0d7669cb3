import assert from "node:assert/strict";
import { test } from "node:test";
import type { Topic } from "../../../src/client/index.ts";
import { assertBetween, MINUTE_MS, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

/** The limits that commands have without `--timeout`. */
const COMMAND = { deliveryTimeoutMs: 10_000, clientId: "command" };

async function fill(topic: Topic<number>, count: number): Promise<void> {
  for (const value of numbers(count)) await topic.send(value, { headers: { filling: "x".repeat(900_000) } });
}

async function behindSlowLink(scenario: Scenario, bytesPerMs = 50): Promise<ScenarioClient> {
  const client = await scenario.connect(COMMAND);
  for (const broker of scenario.brokers) {
    const [here, there] = [client.process.machine.name, broker.process?.machine.name ?? ""];
    for (const link of [scenario.network.link(here, there), scenario.network.link(there, here)])
      link.bytesPerMs = bytesPerMs;
  }
  return client;
}

async function underQuota(scenario: Scenario): Promise<ScenarioClient> {
  const client = await scenario.connect(COMMAND);
  await client.quire.security.setQuota({
    clientId: COMMAND.clientId,
    bytesInPerSecond: 10_000,
    bytesOutPerSecond: 10_000,
  });
  await scenario.sleep(SECOND_MS);
  return client;
}

for (const [where, connect] of Object.entries({ "over a slow link": behindSlowLink, "under a quota": underQuota })) {
  test(`a backup exports large batches ${where}`, () =>
    Scenario.run(async (scenario, { topic }) => {
      await fill(topic, 2);
      const calls = await (await connect(scenario)).quire.backupCalls();

      for (const offset of numbers(2)) {
        const page = await calls.export(
          { topic: topic.name, topicId: "", partition: 0 },
          { offset, endOffset: offset + 1 },
        );
        assert.equal(page.batches.length, 1);
      }
    }));

  test(`several partitions are copied at once ${where}`, () =>
    Scenario.run(async (scenario, { quire, topic }) => {
      await fill(topic, 1);
      await quire.topic("copy").create({ partitions: 6 });
      const copier = (await connect(scenario)).quire.copier();
      const copy = async (partition: number): Promise<number> => {
        const writer = await copier.writer({ topic: "copy", partition }, []);
        await writer.write(await copier.read({ topic: topic.name, partition: 0 }, 0));
        await writer.findEnd();
        return writer.endOffset;
      };

      assert.deepEqual(await Promise.all(numbers(6).map(copy)), [1, 1, 1, 1, 1, 1]);
    }));
}

test("an outage is not taken for a slow link", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    for (const broker of scenario.brokers) broker.process?.die();
    const beginMs = scenario.nowMs;

    await assert.rejects(quire.copier().read({ topic: topic.name, partition: 0 }, 0), { reason: "BROKER_UNREACHABLE" });

    assertBetween(scenario.nowMs - beginMs, 0, MINUTE_MS);
  }));

test("concurrent reads of a copy keep to a quota", () =>
  Scenario.run(async (scenario, { topic }) => {
    await fill(topic, 1);
    const { quire } = await scenario.connect(COMMAND);
    await quire.security.setQuota({ clientId: COMMAND.clientId, bytesOutPerSecond: 300_000 });
    // Each broker counts separately, so all reads must go to the leader.
    await quire.copier().read({ topic: topic.name, partition: 0 }, 0, { bytesMax: 0 });
    await scenario.sleep(SECOND_MS);
    const read = (): Promise<unknown> => quire.copier().read({ topic: topic.name, partition: 0 }, 0);
    const beginMs = scenario.nowMs;

    await Promise.all(numbers(6).map(read));

    assertBetween(scenario.nowMs - beginMs, 14 * SECOND_MS, 16 * SECOND_MS);
  }));

test("a full page of dead letters is restored and captured over a slow link", () =>
  Scenario.run(async (scenario, { topic }) => {
    const calls = await (await behindSlowLink(scenario, 20)).quire.backupCalls();
    const group = { topic: topic.name, group: "workers", settings: { paused: true } };
    const queue = { ...group, id: await calls.configureQueue(group) };
    const deadLetters = numbers(500).map((offset) => ({
      offset,
      attempts: 1,
      reason: "failed",
      error: "誤".repeat(500),
      timeMs: 1,
      heldKey: 0,
    }));

    await calls.restoreJobs(queue, 0, { finished: [{ from: 0, to: 500 }], deadLetters });
    await topic.sendAll(numbers(500));

    assert.equal((await calls.captureJobs(queue, 0)).flatMap((page) => page.deadLetters).length, 500);
  }));
