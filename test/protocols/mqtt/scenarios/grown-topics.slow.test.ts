/** Devices whose mapped topic grows with `keepOrder`, while a service sends them keyed records. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { mqttLimits } from "../../../../src/protocols/mqtt/model/mqtt-limits.ts";
import { CoordinatorState } from "../../../../src/protocols/mqtt/state/sessions/coordinator-state.ts";
import { decodeTables, encodeTables } from "../../../../src/protocols/mqtt/state/sessions/tables-snapshot.ts";
import { callUnary } from "../../../../src/wire/call.ts";
import { produceService, transactionService } from "../../../../src/wire/services.ts";
import { numbers, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { keyIn } from "../../../support/grown-topic.ts";
import { mqttStateOf } from "../simulation/broker-states.ts";
import { prepareMqtt } from "../simulation/prepare-mqtt.ts";
import { MqttScenario, persistent } from "../support/mqtt-scenario.ts";

/** It moves from partition 0 to 1, and then to 3. */
const key = keyIn(3, 4);
const headers = { "mqtt-retain": "true" };

const onMappedTopic = (script: (mqtt: MqttScenario) => Promise<void>): Promise<void> =>
  MqttScenario.run(async (mqtt) => {
    await prepareMqtt(mqtt.scenario.brokers, { filter: "+", topic: mqtt.client.topic.name, partitions: 0 }, 1);
    await script(mqtt);
  });

test("backlogs keep the order of a name through two growths, in small, large and shared subscriptions", () =>
  onMappedTopic(async (mqtt) => {
    const { topic } = mqtt.client;
    const many = numbers(mqttLimits.smallSession.subscriptions).map((at) => `other-${at}`);
    const filters = { small: ["+"], large: ["+", ...many], shared: ["$share/crew/+"] };
    for (const [clientId, all] of Object.entries(filters)) {
      const device = await mqtt.raw(1, persistent(clientId));
      device.send({
        cmd: "subscribe",
        messageId: 1,
        subscriptions: all.map((each) => ({ topic: each, qos: 1, rh: 2 })),
      });
      await device.next("suback");
      await device.disconnect();
    }
    for (const [round, partitions] of [1, 2, 4].entries()) {
      if (round > 0) await topic.update({ partitions, keepOrder: true });
      await Promise.all(numbers(5).map((at) => topic.send(5 * round + at, { key })));
    }
    await mqtt.scenario.sleep(SECOND_MS);

    const states = [...(mqtt.broker(1).replicas?.all() ?? [])].map(mqttStateOf);
    const { tables } = states.find((state) => state instanceof CoordinatorState) ?? assert.fail();
    assert.equal(
      decodeTables(encodeTables(tables)).backlogs.fences.size,
      3,
      "a snapshot has the fences of all children",
    );
    for (const clientId of Object.keys(filters))
      assert.deepEqual(await mqtt.payloads(await mqtt.raw(2, persistent(clientId))), numbers(15).map(String), clientId);
  }));

test("an open transaction before a fence holds back the messages of the child, but no SUBACK", () =>
  onMappedTopic(async (mqtt) => {
    const { topic, process } = mqtt.client;
    const early = await mqtt.raw(1);
    await early.subscribe("+");
    const channel = mqtt.scenario.network.portsOf(process).dial(mqtt.broker(1).address, {});
    const { producerId } = await callUnary(channel, transactionService.RegisterProducer, {});
    const open = {
      topic: topic.name,
      partition: 0,
      records: [{ value: Buffer.from("0") }],
      producerId,
      transactional: true,
    };
    const participants = [(await callUnary(channel, produceService.Append, open)).participant];
    await topic.send(1, { key });
    await topic.update({ partitions: 2, keepOrder: true });
    await topic.send(2, { key });
    const late = await mqtt.raw(2);
    assert.equal(await late.subscribe("+"), 1);
    assert.deepEqual(await mqtt.payloads(early), []);

    await callUnary(channel, transactionService.EndTransaction, { producerId, commit: false, participants });
    for (const device of [early, late]) assert.deepEqual(await mqtt.payloads(device), ["1", "2"]);
  }));

test("a new subscriber gets the retained message that a service has just sent to a child", () =>
  onMappedTopic(async (mqtt) => {
    const { topic } = mqtt.client;
    await topic.send(0, { key, headers });
    await topic.update({ partitions: 2, keepOrder: true });
    for (const value of [1, 2, 3]) {
      const device = await mqtt.raw(value);
      await topic.send(value, { key, headers });
      await device.subscribe(key);
      assert.deepEqual(await mqtt.payloads(device), [String(value)]);
    }
  }));
