import assert from "node:assert/strict";
import { test } from "node:test";
import { MqttScenario } from "../../support/mqtt-scenario.ts";

/** Returns a list that gets the reason and the remedy of each warning of broker 1. */
function warningsOf(mqtt: MqttScenario): string[] {
  const { logger } = mqtt.broker(1).routing?.mqttBroker ?? assert.fail("the broker runs");
  const warnings: string[] = [];
  logger.warn = (fields) => void warnings.push(Object.values(fields).join(": "));
  return warnings;
}

test("each kind of request that is accepted but not served is logged once, with its client and remedy", () =>
  MqttScenario.run(async (mqtt) => {
    const client = await mqtt.raw(1, { clientId: "tool" });
    const warnings = warningsOf(mqtt);
    for (const filter of ["#", "$SYS/#", "$SYS/broker/uptime", "$SYS/broker/connection/+/state", "$share/g/a"])
      await client.subscribe(filter);
    assert.equal(warnings.length, 0);
    for (const _ of [1, 2]) {
      for (const filter of ["$SYS/broker/load/#", "$share/g/$SYS/#", "a\n"])
        assert.equal(await client.subscribe(filter), 1);
      assert.equal(await client.publish("$CONTROL/dynamic-security/v1", "{}"), 0);
    }
    const expected = [/load\/#.*Prometheus/, /without \$share/, /control character/, /dynamic-security.*quire user/];
    assert.equal(warnings.length, expected.length);
    for (const [at, pattern] of expected.entries()) assert.match(warnings[at] ?? "", pattern);
    assert.ok(warnings.every((warning) => warning.startsWith("tool: ")));
  }));

test("a subscription to statistics that are turned off is logged", () =>
  MqttScenario.run(
    async (mqtt) => {
      const client = await mqtt.raw(1);
      const warnings = warningsOf(mqtt);
      await client.subscribe("$SYS/#");
      assert.match(warnings.join(), /set mqtt\.sysIntervalMs above 0/);
    },
    { flags: { "mqtt-sys-interval-ms": "0" } },
  ));
