import assert from "node:assert/strict";
import { test } from "node:test";
import type { Mappings } from "../../../../../src/protocols/mqtt/service/mappings-port.ts";
import type { SimBroker } from "../../../../simulation/run/sim-broker.ts";
import { numbers, Scenario, SECOND_MS } from "../../../../simulation/scenarios/scenario.ts";

const mappingsOf = (broker: SimBroker | undefined): Mappings =>
  broker?.routing?.mqtt.mappings ?? assert.fail("the broker runs");
const sourcesOf = (mappings: Mappings): string[] =>
  mappings.sources().map(({ topic, partition, firstOffset }) => `${topic}/${partition}@${firstOffset}`);
const homeOf = (mappings: Mappings, name: string) => mappings.homeOf(name, Buffer.from(name));

test("the default topic is a source from the first use of MQTT on, keeps its names when it grows, and returns after its deletion", () =>
  Scenario.run(async (scenario, { quire }) => {
    const all = scenario.brokers.map(mappingsOf);
    const [one] = all as [Mappings];
    const topic = quire.topic<number>("mqtt");
    await topic.create({ partitions: 1 });
    for (const value of numbers(3)) await topic.send(value, { key: "a" });
    assert.deepEqual([sourcesOf(one), homeOf(one, "a"), one.admits("mqtt", "a", 0)], [[], undefined, false]);

    await Promise.all(all.map((each) => each.prepare()));
    for (const each of all) assert.deepEqual(sourcesOf(each), ["mqtt/0@3"]);
    const sources = one.sources();
    await quire.topic("other").create();
    assert.equal(one.sources(), sources);

    await topic.update({ partitions: 2 });
    assert.deepEqual(sourcesOf(one), ["mqtt/0@3", "mqtt/1@0"]);
    for (const n of numbers(20)) assert.equal(homeOf(one, `a/${n}`), sources[0]);

    await topic.delete();
    assert.deepEqual([sourcesOf(one), homeOf(one, "a")], [[], undefined]);
    await Promise.all(all.map((each) => each.prepare()));
    for (const each of all) assert.deepEqual(sourcesOf(each), ["mqtt/0@0"]);
  }));

test("catching up shows every change that was committed before, and fails without a controller", () =>
  Scenario.run(async (scenario) => {
    const controller = scenario.controller ?? assert.fail();
    const [behind, third] = scenario.brokers.filter((broker) => broker !== controller) as [SimBroker, SimBroker];
    const mappings = mappingsOf(behind);
    const link = scenario.network.link(controller.machine.name, behind.machine.name);
    for (; link.extraDelayMs < 100; link.extraDelayMs += 25) await scenario.sleep(SECOND_MS / 2);
    await mappings.catchUp();
    const earlier = mappings.catchUp();
    await scenario.sleep(30);
    await controller.routing?.admin.createTopic({ name: "new" });
    assert.ok(behind.routing?.view.topic("new") === undefined);
    await mappings.catchUp();
    assert.ok(behind.routing?.view.topic("new") !== undefined);
    await earlier;

    for (const broker of [controller, third]) broker.process?.die();
    await assert.rejects(mappings.catchUp(), { name: "QuireError" });
    third.start();
    await scenario.until(() => scenario.controller);
    await mappings.catchUp();
  }));
