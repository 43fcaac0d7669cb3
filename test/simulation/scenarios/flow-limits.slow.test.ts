import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, MIB } from "../../../src/base/limits.ts";
import { lowerFlowLimits } from "../../support/lower-flow-limits.ts";
import { FlowStage } from "./flow-stage.ts";
import { GROUP, numbers } from "./scenario.ts";

test("the results of finished flows make room for those of running ones", (t) =>
  FlowStage.run(async (stage, { queue }) => {
    lowerFlowLimits(t, { keptBytes: 200 * KIB });
    await Promise.all([stage.workParents(), stage.parts.work(GROUP, () => "x".repeat(10_000))]);
    await Promise.all(numbers(30).map((value) => stage.send(value, [{ value, delayMs: 100 * value }])));
    await stage.scenario.until(async () => (await queue.describe()).dead + stage.runs.length === 30);
    assert.equal(stage.runs.length, 30);
  }));

test("results that reach a cancelled parent do not keep new flows out", (t) =>
  FlowStage.run(async (stage, { queue }) => {
    lowerFlowLimits(t, { admittedBytes: 2 * MIB });
    await stage.workParents();
    await queue.cancel(await stage.send(1, numbers(28)));
    await stage.parts.work(GROUP, () => "x".repeat(60_000));
    await stage.expect();
    await stage.send(2, []);
    await stage.expect([2, []]);
  }));

test("flows that are sent at once succeed, although together they exceed the room of a partition", (t) =>
  FlowStage.run(async (stage) => {
    lowerFlowLimits(t, { admittedBytes: 100 * KIB, keptBytes: 100 * KIB, jobsPerCommit: 20 });
    await stage.workParents();
    await Promise.all(numbers(800).map((value) => stage.send(value, [], { headers: { padding: "x".repeat(9_000) } })));
    await stage.scenario.until(() => stage.runs.length === 800);
  }));

test("a series of flows with a taken id does not hold up the other transactions of its client", () =>
  FlowStage.run(async (stage, { quire, topic }) => {
    await stage.send(1, [], { jobId: "taken" });
    let refusals = 0;
    const other = quire.transaction((tx) => tx.send(topic, 2)).then(() => refusals);
    for (; refusals < 20; refusals++)
      await assert.rejects(stage.send(1, [], { jobId: "taken" }), { reason: "JOB_ALREADY_EXISTS" });
    assert.ok((await other) < 10);
  }));

test("other groups of a child's topic are not asked for results", () =>
  FlowStage.run(async (stage) => {
    let serialized = 0;
    await Promise.all([
      stage.workParents(),
      stage.workChildren(),
      stage.parts.work("audit", () => ({ toJSON: () => ++serialized })),
    ]);
    await stage.send(1, [2]);
    await stage.expect([1, [20]]);
    assert.deepEqual([(await stage.parts.queue("audit").describe()).totals.done, serialized], [1, 0]);
  }));
