import assert from "node:assert/strict";
import { test } from "node:test";
import { MqttScenario, persistent } from "../support/mqtt-scenario.js";

test("a client that has missed its PUBCOMP gets a successful one from the next broker", () =>
  MqttScenario.run(async (mqtt) => {
    const first = await mqtt.raw(1, persistent("device"));
    first.send({ cmd: "publish", topic: "a", payload: "once", qos: 2, messageId: 7, dup: false, retain: false });
    await first.next("pubrec", 7);
    first.send({ cmd: "pubrel", messageId: 7 });
    await first.next("pubcomp", 7);
    first.close();

    const second = await mqtt.raw(2, persistent("device"));
    second.send({ cmd: "pubrel", messageId: 7 });

    assert.equal((await second.next("pubcomp", 7)).reasonCode, 0);
  }));
