import assert from "node:assert/strict";
import { test } from "node:test";
import { Scenario } from "./scenario.ts";

for (const role of ["controller", "follower"]) {
  test(`sync includes a new partition, although the client's broker is a ${role} that is cut off and lacks it`, () =>
    Scenario.run(async (scenario, { topic }) => {
      const cut = scenario.brokers.find((broker) => (broker === scenario.controller) === (role === "controller"));
      const hostOf = (broker: typeof cut): string => broker?.process?.machine.name ?? "";
      const others = scenario.brokers.filter((broker) => broker !== cut).map(hostOf);
      const { faults } = scenario.network;
      faults.isolate(hostOf(cut), ["client-1"]);
      faults.isolate("client-2", others);
      const reader = await scenario.connect({ connectTimeoutMs: 60_000 });
      // Further calls go to the broker that has answered the last one.
      await reader.topic.describe({ timeoutMs: 60_000 });
      faults.heal();
      const table = await reader.topic.table();
      faults.isolate(hostOf(cut), [...others, "client-1"]);
      await scenario.until(() => topic.update({ partitions: 2 }).catch(() => false));
      await topic.send(7, { key: "new", partition: 1 });

      await table.sync();

      assert.equal(table.get("new"), 7);
    }));
}

test("sync goes on after its broker has forwarded a request to a leader that was just cut off", () =>
  Scenario.run(async (scenario) => {
    await scenario.until(() => scenario.leader);
    const hosts = scenario.brokers.map(({ process }) => process?.machine.name ?? "");
    const cut = scenario.leader?.process?.machine.name ?? "";
    scenario.network.faults.isolate("client-2", [cut]);
    const { topic } = await scenario.connect({ connectTimeoutMs: 60_000 });
    await topic.describe({ timeoutMs: 60_000 });
    scenario.network.faults.heal();
    await topic.send(7, { key: "known" });
    const table = await topic.table();
    scenario.network.faults.isolate(cut, [...hosts.filter((host) => host !== cut), "client-2"]);

    await table.sync();

    assert.equal(table.get("known"), 7);
  }));
