import assert from "node:assert/strict";
import { test } from "node:test";
import { chunksLoadedBy, chunkWith, modulesIn } from "../../support/chunks.ts";

const ONLY_FOR_LISTENERS = /^protocols\/(\w+\/listener|mqtt\/service\/host)\//;

test("a broker whose listeners are off loads neither their code nor MQTT's host", () => {
  const modules = chunksLoadedBy(
    'require("quiremq/testing").startTestCluster({ brokers: 1 }).then((cluster) => cluster.stop())',
  ).flatMap(modulesIn);
  assert.ok(modules.includes("protocols/mqtt/service/mqtt-parts"));
  assert.ok(chunkWith("protocols/mqtt/service/host/host"));
  assert.deepEqual(
    modules.filter((module) => ONLY_FOR_LISTENERS.test(module)),
    [],
  );
});
