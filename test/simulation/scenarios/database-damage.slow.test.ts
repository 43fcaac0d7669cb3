import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimBroker } from "../run/sim-broker.js";
import { Scenario } from "./scenario.js";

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
