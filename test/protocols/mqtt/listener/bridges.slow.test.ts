import assert from "node:assert/strict";
import { test } from "node:test";
import { generate } from "mqtt-packet";
import { MqttScenario } from "../support/mqtt-scenario.ts";
import { connectPacket, type RawClient } from "../support/raw-client.ts";

const STATE = "$SYS/broker/connection/site/state";

async function connectBridge(mqtt: MqttScenario, protocolVersion: 3 | 4): Promise<RawClient> {
  const protocolId = protocolVersion === 3 ? "MQIsdp" : "MQTT";
  const will = { topic: STATE, payload: Buffer.from("0"), qos: 1, retain: true } as const;
  const connect = generate(connectPacket({ protocolId, protocolVersion, clientId: "site", clean: false, will }));
  connect.writeUInt8(0x80 + protocolVersion, 4 + protocolId.length);
  const bridge = mqtt.socket(1, 4);
  bridge.send(connect);
  assert.equal((await bridge.next("connack")).returnCode, 0);
  return bridge;
}

test("a bridge reports its state, gets no echo, and gets retain flags as they were published", () =>
  MqttScenario.run(async (mqtt) => {
    const hub = await mqtt.raw(2);
    await hub.subscribe(STATE);
    assert.equal(await hub.publish("$SYS/broker/uptime", "forged"), 0x90);
    for (const level of [3, 4] as const) {
      const bridge = await connectBridge(mqtt, level);
      await bridge.publish(STATE, "1", { retain: true });
      await bridge.subscribe(`${level}/#`);
      for (const qos of [0, 1] as const) {
        await bridge.publish(`${level}/lamp`, "own", { qos });
        for (const retain of [true, false]) {
          await hub.publish(`${level}/mode`, "other", { qos, retain });
          const message = await bridge.receive();
          assert.deepEqual([String(message.payload), message.retain], ["other", retain]);
        }
      }
      assert.deepEqual(await mqtt.payloads(bridge), []);
      bridge.close();
      assert.deepEqual(await mqtt.payloads(hub), ["1", "0"]);
    }
  }));
