import assert from "node:assert/strict";
import { test } from "node:test";
import { MqttScenario, persistent } from "../support/mqtt-scenario.ts";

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

test("PUBRELs that arrive together free all their packet ids", () =>
  MqttScenario.run(async (mqtt) => {
    const [subscriber, publisher] = [await mqtt.raw(1), await mqtt.raw(2, persistent("device"))];
    await subscriber.subscribe("a", { qos: 0 });
    const ids = [1, 2, 3];
    for (const payload of ["first", "second"]) {
      for (const messageId of ids)
        publisher.send({ cmd: "publish", topic: "a", payload, qos: 2, messageId, dup: false, retain: false });
      for (const id of ids) await publisher.next("pubrec", id);
      publisher.socket.write(Buffer.from(ids.flatMap((id) => [0x62, 2, 0, id])));
      for (const id of ids) await publisher.next("pubcomp", id);
    }

    assert.deepEqual(await mqtt.payloads(subscriber), ["first", "first", "first", "second", "second", "second"]);
  }));

test("messages with QoS 2 that arrive together are stored once and in their order", () =>
  MqttScenario.run(async (mqtt) => {
    const [subscriber, publisher] = [await mqtt.raw(1), await mqtt.raw(2, persistent("device"))];
    await subscriber.subscribe("a", { qos: 0 });
    // More than fit into one step. The topic is "a", and the payload is a letter.
    const ids = Array.from({ length: 120 }, (_, at) => at + 1);
    const letterOf = (id: number): number => 0x61 + (id % 26);
    const packets = Buffer.from(ids.flatMap((id) => [0x34, 7, 0, 1, 0x61, 0, id, 0, letterOf(id)]));
    for (const _copy of ["first", "repeated"]) {
      publisher.socket.write(packets);
      for (const id of ids) await publisher.next("pubrec", id);
    }

    assert.equal((await mqtt.payloads(subscriber)).join(""), String.fromCharCode(...ids.map(letterOf)));
  }));
