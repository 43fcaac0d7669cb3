import assert from "node:assert/strict";
import { test } from "node:test";
import { MINUTE_MS, Scenario } from "./scenario.ts";

test("a reader that was cut off does not continue in a new topic of the same name", () =>
  Scenario.run(async (scenario, { topic }) => {
    const distant = await scenario.connect();
    const records = distant.topic.read({ from: "earliest" })[Symbol.asyncIterator]();
    await topic.send(0);
    await records.next();
    const { name } = distant.process.machine;
    const links = scenario.brokers.flatMap(({ machine }) => [
      scenario.network.link(name, machine.name),
      scenario.network.link(machine.name, name),
    ]);

    for (const link of links) link.block("all");
    await scenario.sleep(MINUTE_MS);
    await topic.delete();
    await topic.create({ partitions: 1 });
    await topic.sendAll([10, 11]);
    for (const link of links) link.unblock();

    await assert.rejects(records.next(), { reason: "TOPIC_NOT_FOUND", message: /another one has its name/ });
  }));
