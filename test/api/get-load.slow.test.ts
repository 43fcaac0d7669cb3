import assert from "node:assert/strict";
import { test } from "node:test";
import { startTestCluster } from "../../src/testing/start-test-cluster.ts";

test("any broker names the connection of a heavy producer, with an id that closes it", async (t) => {
  const cluster = await startTestCluster({ seed: 1 });
  t.after(() => cluster.stop());
  const [admin, heavy] = [await cluster.connect({ clientId: "admin" }), await cluster.connect({ clientId: "heavy" })];
  await admin.topic("orders").create({ partitions: 3 });
  await admin.statistics().load();
  for (let n = 0; n < 30; n++) await heavy.topic("orders").send("x", { partition: n % 3 });
  await cluster.clock.advance("1 second");

  const { sources, unreportedBrokers } = await admin.statistics().load();
  assert.deepEqual(unreportedBrokers, []);
  const busiest = sources.filter(({ kind }) => kind === "connection").slice(0, 3);
  assert.deepEqual(busiest.map(({ client }) => `${client?.clientId} ${client?.nodeId}`).sort(), [
    "heavy 1",
    "heavy 2",
    "heavy 3",
  ]);
  await admin.connections().close(busiest[0]?.name ?? "");
});
