import assert from "node:assert/strict";
import { test } from "node:test";
import type { Packet } from "mqtt-packet";
import { mqttLimits } from "../../../../../src/protocols/mqtt/model/mqtt-limits.ts";
import { CoordinatorLine } from "../../../../../src/protocols/mqtt/service/host/coordinator-line.ts";
import type { Host } from "../../../../../src/protocols/mqtt/service/host/host.ts";
import { LedSource } from "../../../../../src/protocols/mqtt/service/retained/led-source.ts";
import { MqttScenario, persistent } from "../../support/mqtt-scenario.ts";
import type { RawClient } from "../../support/raw-client.ts";

const NAMES = Array.from({ length: 1_200 }, (_, at) => `node/${at}`);
const QUOTA_EXCEEDED = 0x97;

/** Returns the number of granted filters. */
async function subscribeAll(client: RawClient, filters: readonly string[]): Promise<number> {
  const messageId = client.nextId();
  client.send({ cmd: "subscribe", messageId, subscriptions: filters.map((topic) => ({ topic, qos: 1 })) });
  return (await client.next("suback", messageId)).granted.filter((code) => code === 1).length;
}

test("a hub gets each retained message and its backlog once, and subscribes in bounded requests", (t) =>
  MqttScenario.run(async (mqtt) => {
    const ask = t.mock.method(CoordinatorLine.prototype, "ask");
    const device = await mqtt.raw(2);
    const some = NAMES.filter((_, at) => at % 20 === 19);
    await Promise.all(some.map((name) => device.publish(name, name, { retain: true })));
    const hub = await mqtt.raw(1, persistent("hub"));
    assert.equal(await subscribeAll(hub, NAMES), NAMES.length);
    const sizes = ask.mock.calls.flatMap(({ arguments: [, each] }) =>
      each.kind === "subscribe" ? each.filters.length : [],
    );
    assert.deepEqual(sizes, [1_000, 200]);
    for (const name of some) assert.equal(String((await hub.receive()).payload), name);
    await hub.disconnect();
    await Promise.all(some.toReversed().map((name) => device.publish(name, name)));
    const returned = await mqtt.raw(3, persistent("hub"));
    assert.deepEqual(await mqtt.payloads(returned), some.toReversed());
    await device.publish("node/1199", "live", { qos: 0 });
    assert.deepEqual(await mqtt.payloads(returned), ["live"]);
  }));

test("a broker that is full of large sessions still grants 1,000 subscriptions, and regains its room", () =>
  MqttScenario.run(async (mqtt) => {
    const [first, second] = [await mqtt.raw(), await mqtt.raw()];
    const { memory } = (mqtt.broker(1).routing ?? assert.fail("the broker runs")).mqtt.sessions as Host;
    assert.equal(await subscribeAll(first, NAMES), NAMES.length);
    const others = mqttLimits.largeSessionBytesPerBroker - memory.largeSessionBytes;
    memory.largeSessionBytes += others;
    assert.equal(await subscribeAll(second, NAMES), 1_000);
    assert.equal(await second.subscribe("more"), QUOTA_EXCEEDED);
    await first.disconnect();
    assert.equal(memory.largeSessionBytes, others);
    assert.equal(await second.subscribe("more"), 1);
  }));

const subscribeEach = (client: RawClient, filters: readonly string[]): void =>
  client.send(
    ...filters.map(
      (topic): Packet => ({ cmd: "subscribe", messageId: client.nextId(), subscriptions: [{ topic, qos: 1 }] }),
    ),
  );

test("pipelined SUBSCRIBEs share commits and lookups, up to a repeated filter", (t) =>
  MqttScenario.run(async (mqtt) => {
    const device = await mqtt.raw(2);
    // These exceed the size of one answer.
    const some = NAMES.slice(500, 510);
    await Promise.all(some.map((name) => device.publish(name, name.padEnd(100_000), { retain: true })));
    const [ask, pages] = [t.mock.method(CoordinatorLine.prototype, "ask"), t.mock.method(LedSource.prototype, "pages")];
    const hub = await mqtt.raw(1, persistent("hub"));
    subscribeEach(hub, NAMES);
    assert.deepEqual((await mqtt.payloads(hub)).map((payload) => payload.trim()).sort(), some);
    assert.deepEqual(
      hub.received.splice(0).map((packet) => packet.cmd === "suback" && `${packet.messageId}: ${packet.granted}`),
      NAMES.map((_, at) => `${at + 1}: 1`),
    );
    const commits = ask.mock.calls.filter(({ arguments: [, { kind }] }) => kind === "subscribe").length;
    assert.ok(commits < 20, `${commits} requests to subscribe`);
    assert.ok(pages.mock.callCount() < 60, `${pages.mock.callCount()} requests for retained messages`);

    const earlier = ask.mock.calls.length;
    subscribeEach(hub, ["a", "b", "c", "b"]);
    await mqtt.scenario.sleep(1_000);
    assert.deepEqual(
      ask.mock.calls
        .slice(earlier)
        .flatMap(({ arguments: [, each] }) => (each.kind === "subscribe" ? each.filters.length : [])),
      [1, 2, 1],
    );
  }));

test("live messages reach a hub while it subscribes faster than its retained messages are found", (t) =>
  MqttScenario.run(async (mqtt) => {
    const [device, hub] = [await mqtt.raw(2), await mqtt.raw(1, persistent("hub"))];
    await subscribeAll(hub, NAMES);
    await mqtt.scenario.sleep(1_000);
    const { pages } = LedSource.prototype;
    t.mock.method(LedSource.prototype, "pages", async function (this: LedSource, ...given: Parameters<typeof pages>) {
      await mqtt.scenario.sleep(100);
      return await pages.apply(this, given);
    });
    for (let at = 0; at < 40; at++) {
      if (at === 3) for (const qos of [0, 1] as const) await device.publish("node/1", "live", { qos });
      await hub.subscribe(`more/${at}`);
      await mqtt.scenario.sleep(20);
    }
    assert.equal(hub.received.filter(({ cmd }) => cmd === "publish").length, 2);
  }));
