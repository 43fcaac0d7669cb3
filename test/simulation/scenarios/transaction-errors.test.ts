import assert from "node:assert/strict";
import { test } from "node:test";
import { GROUP, Scenario } from "./scenario.js";

test("an aborted transaction leaves no doubt about its unanswered records", () =>
  Scenario.run(async (scenario) => {
    const { quire, topic, process } = await scenario.connect({ deliveryTimeoutMs: 900 });
    await quire.transaction((tx) => tx.send(topic, 0));
    scenario.network.link(process.machine.name, scenario.leader?.process?.machine.name ?? "").bytesPerMs = 100;

    await assert.rejects(
      quire.transaction((tx) => tx.send(topic, 1, { headers: { filling: "x".repeat(900_000) } })),
      { reason: "TRANSACTION_ABORTED", message: /within 900 ms \(deliveryTimeoutMs\); the last cause: jobs\/0 did not acknowledge the records in time$/ },
    );
  }));

test("output that cannot be written rejects done, even in the last commit of a consumer", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    await topic.send(0);
    const options = { transactional: true, commitIntervalMs: 5_000 } as const;
    const consumer = await topic.consume(GROUP, ({ value }, { tx }) => tx.send(quire.topic("missing"), value), options);
    await scenario.until(() => consumer.assignment()[0]?.position === 1);

    await Promise.all([consumer.close(), assert.rejects(consumer.done, { reason: "TOPIC_NOT_FOUND" })]);
  }));
