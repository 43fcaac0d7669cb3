import assert from "node:assert/strict";
import { test } from "node:test";
import { isComplete } from "../../../src/cli/status/incomplete-replicas.ts";
import { Scenario, SECOND_MS } from "./scenario.ts";

const IDLE_PARTITIONS = 210;

test("a busy partition goes on within a second when a broker with many idle ones dies, and when it returns", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    const operator = await scenario.connect();
    await operator.quire.topic("idle").create({ partitions: IDLE_PARTITIONS, replicas: 3 });
    await operator.quire.close();
    await scenario.sleep(5 * SECOND_MS);
    let longestMs = 0;
    let isSending = true;
    const sending = (async () => {
      for (; isSending; await scenario.sleep(100)) {
        const beganMs = scenario.nowMs;
        await topic.send(0);
        longestMs = Math.max(longestMs, scenario.nowMs - beganMs);
      }
    })();
    await scenario.sleep(SECOND_MS);
    const killed = scenario.leader;
    assert.ok(killed !== undefined);
    const led = (): number =>
      scenario.brokers.flatMap(({ replicas }) => [...(replicas?.all() ?? [])].filter(({ serving }) => serving)).length;
    killed.process?.die();
    await scenario.until(() => led() === IDLE_PARTITIONS + 2, 3 * SECOND_MS);
    killed.start();
    await scenario.until(async () => isComplete(await quire.cluster()));
    await scenario.until(() => scenario.leader === killed, 30 * SECOND_MS);
    isSending = false;
    await sending;
    assert.ok(longestMs < SECOND_MS, `a send took ${longestMs} ms`);
  }));
