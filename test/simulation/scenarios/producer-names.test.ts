import assert from "node:assert/strict";
import { test } from "node:test";
import { MINUTE_MS, Scenario } from "./scenario.ts";

// Simulated brokers have a `producers.expireMs` of ten minutes.
test("a producer that keeps writing is fenced by its successor, and one whose name has expired is not", () =>
  Scenario.run(async (scenario, { quire }) => {
    const other = quire.topic<number>("other");
    await other.create({ partitions: 1, replicas: 3 });
    const busy = await scenario.connect({ producer: "busy" });
    const idle = await scenario.connect({ producer: "idle" });
    await Promise.all([busy.topic.send(0), idle.topic.send(0)]);
    // The uses must travel from the partition's leader to a controller on another broker.
    const preferred = scenario.leader;
    while (scenario.controller === preferred) {
      await scenario.failOver();
      await scenario.until(() => scenario.leader === preferred && scenario.controller);
    }

    for (let minute = 0; minute < 13; minute++) {
      await scenario.sleep(MINUTE_MS);
      await busy.topic.send(minute);
    }
    assert.notEqual(scenario.leader, scenario.controller);
    for (const producer of ["busy", "idle"])
      await (await scenario.connect({ producer })).quire.topic<number>(other.name).send(0);

    await assert.rejects(busy.topic.send(1), { reason: "PRODUCER_FENCED" });
    await idle.topic.send(1);
  }));
