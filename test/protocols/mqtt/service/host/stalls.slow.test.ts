import assert from "node:assert/strict";
import { test } from "node:test";
import { MqttScenario } from "../../support/mqtt-scenario.ts";
import type { ConnectOptions, RawClient } from "../../support/raw-client.ts";

const DEVICE: ConnectOptions = { clientId: "device", clean: false, protocolVersion: 4 };

interface Trouble {
  readonly name: string;
  readonly qos?: 1 | 2;
  readonly connections: number;
  /** What the client does after it was sent both messages, and before its connection breaks. */
  readonly behave: (client: RawClient) => Promise<void>;
}

/** Returns what a session still gets after its troubled connections, and the number of skipped messages. */
async function outcomeOf({ name, qos = 1, connections, behave }: Trouble): Promise<unknown> {
  let outcome: unknown;
  await MqttScenario.run(async (mqtt) => {
    const first = await mqtt.raw(1, DEVICE);
    await first.subscribe("a/#", { qos });
    await first.disconnect();
    const publisher = await mqtt.raw();
    await publisher.publish(name, "odd", { qos });
    await publisher.publish("a/b", "next", { qos });
    for (let at = 0; at < connections; at++) {
      const client = await mqtt.raw(1, DEVICE);
      await mqtt.scenario.sleep(500);
      await behave(client);
      client.close();
      await mqtt.scenario.sleep(500);
    }
    outcome = [await mqtt.payloads(await mqtt.raw(1, DEVICE)), mqtt.dropped("unreadable_name")];
  });
  return outcome;
}

const likePaho = (client: RawClient): Promise<void> => client.ping();

test("a name with an emoji is skipped for a client that has stopped reading at it three times", async () => {
  assert.deepEqual(await outcomeOf({ name: "a/😀", connections: 2, behave: likePaho }), [["odd", "next"], 0]);
  assert.deepEqual(await outcomeOf({ name: "a/😀", connections: 3, behave: likePaho }), [["next"], 1]);
  assert.deepEqual(await outcomeOf({ name: "a/，", qos: 2, connections: 3, behave: likePaho }), [["next"], 1]);
});

test("no message is skipped for its stalls if every client can read its name", async () => {
  assert.deepEqual(await outcomeOf({ name: "a/é温", connections: 4, behave: likePaho }), [["odd", "next"], 0]);
});

test("connections that merely break cost no message", async () => {
  assert.deepEqual(await outcomeOf({ name: "a/😀", connections: 6, behave: async () => {} }), [["odd", "next"], 0]);
});

test("a client that has acknowledged a later message has not stalled", async () => {
  const acknowledgeSecond = async (client: RawClient): Promise<void> => {
    const [, second] = client.received.filter(({ cmd }) => cmd === "publish");
    if (second !== undefined) client.send({ cmd: "puback", messageId: second.messageId ?? 0 });
    await client.ping();
  };
  assert.deepEqual(await outcomeOf({ name: "a/😀", connections: 3, behave: acknowledgeSecond }), [["odd"], 0]);
});

test("a client that goes on pinging is slow, and has not stalled", async () => {
  const workLong = (client: RawClient): Promise<void> => client.ping().then(() => client.ping());
  assert.deepEqual(await outcomeOf({ name: "a/😀", connections: 3, behave: workLong }), [["odd", "next"], 0]);
});

test("without mqtt.emojiNames, only MQTT 5 subscribers get such a name", () =>
  MqttScenario.run(
    async (mqtt) => {
      const [older, newer] = [await mqtt.raw(1, { protocolVersion: 4 }), await mqtt.raw()];
      await newer.publish("a/😀", "odd", { qos: 0, retain: true });
      await newer.publish("a/b", "plain", { retain: true });
      for (const client of [older, newer]) await client.subscribe("a/#");
      assert.deepEqual(
        [await mqtt.payloads(older), (await mqtt.payloads(newer)).toSorted(), mqtt.dropped("unreadable_name")],
        [["plain"], ["odd", "plain"], 1],
      );
    },
    { flags: { "mqtt-emoji-names": "false" } },
  ));
