import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../src/base/ids.ts";
import { grow } from "../../support/growth.ts";
import { KeyLedger, type Stored } from "../checkers/ledger/key-ledger.ts";
import { atEveryStep, type StepFault } from "./every-step.ts";
import { numbers, Scenario, SECOND_MS } from "./scenario.ts";

const ACTIONS = process.env["TEST_THOROUGH"] === "1" ? (["kill", "cut off"] as const) : (["kill"] as const);
const FAULTS = ACTIONS.flatMap((action): StepFault[] => [
  { action, victim: "leader" },
  { action, victim: "controller" },
]);
const KEYS = 4;

for (const fault of FAULTS) {
  test(`a growth ends and keeps the order of each key after "${fault.action}" of the ${fault.victim} at any step`, () =>
    atEveryStep({ ...fault, stride: 41, repairAfterMs: 3 * SECOND_MS }, async ({ scenario, client, underFault }) => {
      const topic = client.quire.topic<string>(client.topic.name);
      const ledger = new KeyLedger();
      const sendToAll = () =>
        Promise.all(
          numbers(KEYS).map(async (at) => {
            const sent = ledger.begin(`key-${at}`);
            sent.acknowledge(await topic.send(sent.value, { key: sent.key }));
          }),
        );
      await sendToAll();
      const grown = await underFault(async () => {
        let isGrown = false;
        const growing = grow(topic, 2).finally(() => (isGrown = true));
        while (!isGrown) await Promise.all([sendToAll(), scenario.sleep(30)]);
        return await growing;
      });
      await sendToAll();
      const stored: Stored[] = [];
      for await (const { key = "", value, partition, offset } of topic.read({ from: "earliest", to: "latest" }))
        stored.push({ key, value, partition, offset });
      ledger.checkLogs(grown, stored);
      assert.equal(stored.length, ledger.byValue.size);
      assert.ok(stored.some(({ partition }) => partition === 1));
      assert.ok(scenario.controller !== undefined);
    }));
}

test("a parent gets no fence while its child has no leader, and another parent does not wait for that", () =>
  Scenario.run(
    async (scenario, { topic }) => {
      const { controller, brokers } = scenario;
      const admin = controller?.routing?.admin;
      const parents = (await topic.partitions()).map(({ leader }) => leader);
      const dead = brokers.find((broker) => broker.nodeId !== parents[0] && broker !== controller);
      assert.ok(admin !== undefined && controller !== undefined && dead !== undefined);
      await controller.routing?.admin.updateTopic(topic.name, {
        replicas: 1,
        targets: parents.map(() => [nodeId(controller.nodeId)]),
      });
      await scenario.until(async () => (await topic.partitions()).every(({ target }) => target === undefined));
      dead.process?.die();
      const placements = [dead, controller].map((broker) => [nodeId(broker.nodeId)]);
      await admin.updateTopic(topic.name, { partitions: 4, keepOrder: true, placements });
      await assert.rejects(topic.update({ partitions: 4, keepOrder: true, timeoutMs: 3 * SECOND_MS }), {
        message: /waits for the fence of partition 0, because partition 2 has no leader/,
      });
      await topic.send(0, { partition: 0 });
      dead.start();
      assert.deepEqual((await grow(topic, 4)).growths?.[0]?.fences, [1, 0]);
    },
    { partitions: 2 },
  ));

test("a fence is lowered when a power cut has taken the end of its log", () =>
  Scenario.run(
    async (scenario, { topic }) => {
      for (const value of numbers(3)) await topic.send(value);
      assert.deepEqual((await grow(topic, 2)).growths?.[0]?.fences, [3]);
      await scenario.sleep(SECOND_MS);
      for (const { machine } of scenario.brokers) machine.losePower();
      for (const broker of scenario.brokers) broker.start();
      await scenario.until(() => scenario.leader);
      const end = (await topic.offsets("latest")).get(0) ?? 0;
      assert.ok(end < 3, `the log ends at ${end}`);
      await scenario.until(async () => (await topic.describe()).growths?.[0]?.fences[0] === end);
    },
    { replicas: 1, settings: { flush: "interval", flushIntervalMs: 60_000 } },
  ));
