import assert from "node:assert/strict";
import { test } from "node:test";
import { Guide } from "../../../support/guide.ts";
import { MqttCluster } from "../support/mqtt-cluster.ts";

const guide = new Guide("docs/move-in/mqtt.md");

test("a record reaches a later subscriber as a retained message", async () => {
  await using cluster = await MqttCluster.start({ brokers: 1 });
  await guide.run("mqtt-retain", { quire: await cluster.brokers.connect() });

  const lamp = await cluster.raw();
  await lamp.subscribe("lamps/7/set");

  const { topic, payload } = await lamp.receive();
  assert.deepEqual([topic, String(payload)], ["lamps/7/set", '{"on":true}']);
});

test("every program of the page has run", () => guide.assertAllRun());
