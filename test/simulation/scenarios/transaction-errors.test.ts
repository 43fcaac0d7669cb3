import assert from "node:assert/strict";
import { test } from "node:test";
import { Scenario } from "./scenario.js";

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
