import assert from "node:assert/strict";
import { test } from "node:test";
import { limits, queueLimits } from "../../../src/base/limits.ts";
import { Scenario, SECOND_MS } from "./scenario.ts";

test("whatever would exceed a count of the cluster is refused at once, with the limit", (context) =>
  Scenario.run(async (scenario, { quire, topic }) => {
    const lower = <Limits extends object>(all: Limits, lowered: Partial<Record<keyof Limits, number>>): void => {
      const before = { ...all };
      Object.assign(all, lowered);
      context.after(() => Object.assign(all, before));
    };
    const named = await scenario.connect({ producer: "billing" });
    lower(limits, { partitionsPerCluster: 0, groups: 0, namedProducers: 0 });
    lower(queueLimits, { groups: 0, schedules: 0 });
    const requests = {
      topic: () => quire.topic("further").create(),
      reset: () => quire.groups().reset("readers", { topics: [topic.name], to: "earliest" }),
      consumer: () => topic.consume("readers", () => {}),
      worker: () => topic.work("further", () => {}),
      schedule: () => topic.schedule("hourly", 0, { everyMs: 3_600_000 }),
      producer: () => named.topic.send(0),
    };
    for (const [name, request] of Object.entries(requests)) {
      const startMs = scenario.nowMs;
      await assert.rejects(request, { reason: "QUOTA_EXCEEDED", message: /the limit (of a cluster )?is 0/ }, name);
      assert.ok(scenario.nowMs - startMs < SECOND_MS, `${name} took ${scenario.nowMs - startMs} ms`);
    }
  }));
