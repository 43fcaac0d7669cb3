import assert from "node:assert/strict";
import { test } from "node:test";
import { MqttScenario } from "../support/mqtt-scenario.ts";

const willOf = (topic: string, bytes = 1) =>
  ({ will: { topic, payload: Buffer.alloc(bytes), qos: 1, retain: false } }) as const;

test("a client whose will cannot be stored gets a CONNACK in every version", () =>
  MqttScenario.run(async (mqtt) => {
    const cases = [
      [willOf("$SYS/gone"), 0x90],
      [willOf("a".repeat(5_000)), 0x90],
      [willOf("gone", 65_535), 0x95],
    ] as const;
    for (const [will, code] of cases) {
      await assert.rejects(mqtt.raw(1, will), { code });
      await assert.rejects(mqtt.raw(1, { ...will, protocolVersion: 4 }), { code: 5 });
    }
  }));

test("a broker that drops denied messages also drops a will with a reserved name, and admits its client", () =>
  MqttScenario.run(
    async (mqtt) => {
      for (const name of ["$SYS/gone", "$share/g/gone"]) await mqtt.raw(1, { ...willOf(name), protocolVersion: 4 });
      assert.equal(mqtt.dropped("denied_publish"), 2);
      await assert.rejects(mqtt.raw(1, willOf("a".repeat(5_000))), { code: 0x90 });
    },
    { flags: { "mqtt-denied-publish": "drop" } },
  ));
