import assert from "node:assert/strict";
import { test } from "node:test";
import { configOn, newFolder } from "../../node/config-on.ts";

test("with processes: auto, a shared port needs no room above it", (context) => {
  const adjacent = { dataFolder: newFolder(context), "amqp.listen": "127.0.0.1:5672", "mqtt.listen": "127.0.0.1:5673" };
  assert.equal(configOn(32, adjacent).processes, 16);
  assert.equal(configOn(32, { ...adjacent, sharePorts: false }).processes, 1);
});
