import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../../../src/base/limits.ts";
import { numbers } from "../../../simulation/scenarios/scenario.ts";
import { beginOutage, LARGE } from "../../../simulation/scenarios/tier-outage.ts";
import { onTierStage } from "../../../simulation/scenarios/tier-stage.ts";
import { call, ScenarioQueue } from "./stored-queue-support.ts";

test("the byte limit of an AMQP queue counts the messages in the store, but no publisher waits for its outage", () =>
  onTierStage(async (stage) => {
    const { scenario, quire, store } = stage;
    const queue = await ScenarioQueue.declare(scenario, "q", {
      "x-max-length-bytes": 20 * LARGE.length,
      "x-overflow": "reject-publish",
    });
    const message = { exchange: "", routingKey: "q", properties: {}, body: Buffer.from(LARGE) };
    const isAccepted = async () => [...(await queue.on().publish([{ message, delayMs: 0 }], call))].length === 0;
    const failOver = async () => {
      const former = queue.leader;
      former?.process?.die();
      await scenario.until(() => queue.leader);
      return former;
    };
    await quire.topic(queue.on().topic ?? "").update({ settings: { segmentBytes: MIB, localRetentionMs: 1_000 } });
    for (const _ of numbers(20)) assert.ok(await isAccepted());
    await scenario.sleep(10_000);
    store.latencyMs = 400;
    const former = await failOver();
    assert.ok(!(await isAccepted()));
    former?.start();
    await scenario.sleep(5_000);
    beginOutage(stage);
    await failOver();
    assert.ok(await isAccepted());
    assert.equal((await queue.on().count(call)).ready, 21);
  }));
