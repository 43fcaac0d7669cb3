import assert from "node:assert/strict";
import { test } from "node:test";
import { Scenario } from "../../../simulation/scenarios/scenario.ts";
import { queueSpec } from "../support/specs.ts";
import { call } from "./stored-queue-support.ts";

test("a declaration reaches all brokers without waiting for a heartbeat", () =>
  Scenario.run(async (scenario) => {
    const beganMs = scenario.nowMs;
    for (const { nodeId, routing } of scenario.brokers) {
      for (const name of [`a${nodeId}`, `b${nodeId}`]) {
        await routing?.amqp.topology.declareQueue(queueSpec(name), { call, connection: undefined });
        for (const other of scenario.brokers) assert.ok(other.routing?.amqp.topology.queue(queueSpec(name)));
      }
    }
    const meanMs = (scenario.nowMs - beganMs) / 6;
    assert.ok(meanMs < 15, `a declaration takes ${meanMs} ms of simulated time`);
  }));
