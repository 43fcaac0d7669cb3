import assert from "node:assert/strict";
import { test } from "node:test";
import { MqttBackupCalls } from "../../../../src/protocols/mqtt/client/mqtt-backup-calls.ts";
import { InProcessCluster } from "../../../support/in-process-cluster.ts";

test("a retained message above the usual size of a request is restored through a real server", async () => {
  await using cluster = await InProcessCluster.start({ brokers: 1 });
  const quire = await cluster.connect();
  const mqtt = (await quire.backupCalls()).of(MqttBackupCalls);
  await quire.topic("large").create({ partitions: 1, settings: { recordBytesMax: 5_000_000 } });
  await quire.mqtt().map("a", "large");
  await quire.topic("large").send("x".repeat(4_000_000), { key: "a", headers: { "mqtt-retain": "true" } });
  const { records, recordCount } = await mqtt.exportRetained({ topic: "large" });
  assert.deepEqual([recordCount, (await mqtt.restoreRetained({ topic: "large", records })).skipped], [1, 0]);
  // The permission for one topic does not reach the names of another.
  assert.equal((await mqtt.restoreRetained({ topic: "mqtt", records })).skipped, 1);
});
