import assert from "node:assert/strict";
import { test } from "node:test";
import { generate } from "mqtt-packet";
import { MIB } from "../../../../src/base/limits.js";
import { MqttScenario } from "../support/mqtt-scenario.js";
import { type PublishOptions, publishPacket } from "../support/raw-client.js";

const ALL_PROPERTIES: PublishOptions = {
  ...{ qos: 1, messageId: 1, retain: true },
  properties: {
    ...{ payloadFormatIndicator: true, messageExpiryInterval: 4_000_000_000, contentType: "t", responseTopic: "r" },
    correlationData: Buffer.of(1),
    userProperties: { k: new Array<string>(90).fill("v") },
  },
};

test("a packet of the announced size is stored, and so is a larger one that fits", () =>
  MqttScenario.run(async (mqtt) => {
    const client = await mqtt.raw(1, { clientId: "c".repeat(512) });
    const announced = client.connack?.properties?.maximumPacketSize ?? 0;
    const rest = generate(publishPacket("a", Buffer.alloc(MIB), ALL_PROPERTIES), { protocolVersion: 5 }).length - MIB;
    assert.equal(await client.publish("a", Buffer.alloc(announced - rest), ALL_PROPERTIES), 0);
    assert.equal(await client.publish("a", Buffer.alloc(announced + 500)), 0);
    assert.equal(await client.publish("a", Buffer.alloc(MIB)), 0x97);

    const { quire } = mqtt.client;
    await quire.topic("large").create({ partitions: 1, settings: { recordBytesMax: 5 * MIB } });
    await quire.mqtt().map("large/#", "large");
    assert.equal((await mqtt.raw(1)).connack?.properties?.maximumPacketSize, 2 * MIB);
  }));
