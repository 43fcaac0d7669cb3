import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimBroker } from "../run/sim-broker.ts";
import { Scenario } from "./scenario.ts";

const ROUNDS = 24;

test("a broker continues through any damage to one copy of its database, and restores the copy each time", () =>
  Scenario.run(async (scenario, { quire }) => {
    const [broker] = scenario.brokers as [SimBroker];
    const { replicas } = broker;
    await scenario.sleep(5_000);
    for (let round = 0; round < ROUNDS; round++) {
      broker.disk.damageDatabases();
      await quire.topic(`topic-${round}`).create({ partitions: 1, replicas: 3 });
      await quire.admin.waitForVerification(await quire.admin.startVerification());
      await scenario.sleep(5_000);
      const [first, second] = ["/data/db", "/data/db-copy"].map((copy) => broker.disk.databaseValues(copy, ""));
      assert.deepEqual(first, second, `round ${round}`);
    }
    assert.equal(broker.disk.counts["database-damage"], ROUNDS);
    assert.equal(broker.replicas, replicas, "the broker has not reopened its folder");
  }));

for (const ended of [["/data/db"], ["/data/db-copy"], ["/data/db", "/data/db-copy"]]) {
  test(`an idle broker locks its folder again at once when the processes of ${ended.join(" and ")} end`, () =>
    Scenario.run(async (scenario, { topic }) => {
      const [broker] = scenario.brokers as [SimBroker];
      const { disk, replicas, process } = broker;
      await topic.send(1);
      await scenario.sleep(30_000);
      disk.endDatabaseProcesses((path) => ended.includes(path));
      await scenario.sleep(250);
      assert.ok(disk.isLocked("/data/db-copy"));
      await scenario.sleep(3_000);
      assert.ok(disk.isLocked("/data/db") && disk.isLocked("/data/db-copy"));
      assert.equal(broker.replicas !== replicas, ended.length === 2, "only the end of both needs a reopening");
      await scenario.until(() => broker.diskHealth === "healthy" && broker.running?.notReady === undefined);
      assert.equal(broker.process, process);
      assert.equal((await topic.send(2)).offset, 1);
    }));
}
