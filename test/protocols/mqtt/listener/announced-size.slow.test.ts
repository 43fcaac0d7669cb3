import assert from "node:assert/strict";
import { test } from "node:test";
import { generate } from "mqtt-packet";
import { MIB } from "../../../../src/base/limits.ts";
import { MqttScenario, persistent } from "../support/mqtt-scenario.ts";
import { type PublishOptions, publishPacket, type RawClient } from "../support/raw-client.ts";

const ALL_PROPERTIES: PublishOptions = {
  ...{ qos: 1, messageId: 1, retain: true },
  properties: {
    ...{ payloadFormatIndicator: true, messageExpiryInterval: 4_000_000_000, contentType: "t", responseTopic: "r" },
    correlationData: Buffer.of(1),
    userProperties: { k: new Array<string>(90).fill("v") },
  },
};

test("the first client of a cluster is told the same size as later ones, although the topic is still missing", () =>
  MqttScenario.run(async (mqtt) => {
    const first = await mqtt.raw(1, { clientId: "f" });
    assert.equal(await first.publish("a", fillingPayload(first, "a", { qos: 1 })), 0);
    assert.equal(first.connack?.properties?.maximumPacketSize, await announcedTo(mqtt));
  }));

test("a packet of the announced size is stored, and so is a larger one that fits", () =>
  MqttScenario.run(async (mqtt) => {
    const { quire } = mqtt.client;
    await mqtt.raw(1);
    await quire.topic("mqtt").update({ settings: { recordBytesMax: MIB } });
    await mqtt.scenario.sleep(1_000);
    const client = await mqtt.raw(1, { clientId: "c".repeat(512) });
    const announced = client.connack?.properties?.maximumPacketSize ?? 0;
    const rest = generate(publishPacket("a", Buffer.alloc(MIB), ALL_PROPERTIES), { protocolVersion: 5 }).length - MIB;
    assert.equal(await client.publish("a", Buffer.alloc(announced - rest), ALL_PROPERTIES), 0);
    assert.equal(await client.publish("a", Buffer.alloc(announced + 500)), 0);
    assert.equal(await client.publish("a", Buffer.alloc(MIB)), 0x97);

    await quire.topic("large").create({ partitions: 1, settings: { recordBytesMax: 5 * MIB } });
    await quire.mqtt().map("large/#", "large");
    assert.equal(await announcedTo(mqtt), announced + 512 - 1, "a larger topic does not raise the size");
    await quire.topic("mqtt").update({ settings: { recordBytesMax: 5 * MIB } });
    await mqtt.scenario.sleep(1_000);
    assert.equal(await announcedTo(mqtt), 2 * MIB);

    const stored = await mqtt.raw(1, persistent("stored"));
    assert.equal(await stored.publish("a", fillingPayload(stored, "a", { qos: 2 }), { qos: 2 }), 0);
  }));

test("a packet of the announced size is stored with an alias for a long MQTT topic, and in the smallest topic", () =>
  MqttScenario.run(async (mqtt) => {
    const { quire } = mqtt.client;
    await quire.topic("small").create({ partitions: 1, settings: { recordBytesMax: 20_000 } });
    await quire.mqtt().map("small/#", "small");
    await mqtt.scenario.sleep(1_000);
    const client = await mqtt.raw(1);
    const aliased = { qos: 1, properties: { topicAlias: 1 } } as const;
    assert.equal(await client.publish("small/".padEnd(4_096, "x"), "", aliased), 0);
    assert.equal(await client.publish("", fillingPayload(client, "", aliased), aliased), 0);
  }));

const announcedTo = async (mqtt: MqttScenario): Promise<number | undefined> =>
  (await mqtt.raw(1, { clientId: "c" })).connack?.properties?.maximumPacketSize;

/** Returns the payload with which a packet has the announced size. */
function fillingPayload(client: RawClient, name: string, options: PublishOptions): Buffer {
  const announced = client.connack?.properties?.maximumPacketSize ?? 0;
  const packet = publishPacket(name, Buffer.alloc(announced), { ...options, messageId: 1 });
  return Buffer.alloc(2 * announced - generate(packet, { protocolVersion: 5 }).length);
}
