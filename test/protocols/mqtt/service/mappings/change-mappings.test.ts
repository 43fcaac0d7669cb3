import assert from "node:assert/strict";
import { test } from "node:test";
import { mappingLimits } from "../../../../../src/protocols/mqtt/model/mapping.ts";
import type { Mappings } from "../../../../../src/protocols/mqtt/service/mappings-port.ts";
import { numbers, Scenario, SECOND_MS } from "../../../../simulation/scenarios/scenario.ts";

const mappingsOf = ({ brokers }: Scenario): Mappings[] =>
  brokers.map(({ routing }) => routing?.mqtt.mappings ?? assert.fail("the broker runs"));

test("every broker uses a mapping when its change returns, from the topic's end on, and still admits the former topic for a while", () =>
  Scenario.run(
    async (scenario, { quire, topic }) => {
      const mqtt = quire.mqtt();
      await topic.send(1, { partition: 1 });
      await mqtt.map("s/#", "jobs");
      for (const each of mappingsOf(scenario)) {
        assert.equal(each.homeOf("s/1", Buffer.from("s/1"))?.topic, "jobs");
        const sources = each.sources().map(({ topic, firstOffset }) => `${topic}@${firstOffset}`);
        assert.deepEqual(sources, ["mqtt@0", "jobs@0", "jobs@1"]);
        assert.ok(each.admits("mqtt", "s/1", scenario.nowMs + mappingLimits.overlapMs - 10 * SECOND_MS));
        assert.ok(!each.admits("mqtt", "s/1", scenario.nowMs + mappingLimits.overlapMs + SECOND_MS));
        assert.ok(!each.admits("jobs", "t/1", 0));
      }

      const names = numbers(12).map((n) => `s/${n}`);
      const homes = () => names.map((name) => mappingsOf(scenario)[0]?.homeOf(name, Buffer.from(name))?.partition);
      const before = homes();
      await topic.update({ partitions: 3 });
      assert.equal((await mqtt.map("s/#", "jobs")).version, 1);
      assert.deepEqual(homes(), before);
      await mqtt.map("s/#", "jobs", { partitions: 3 });
      assert.ok(homes().includes(2));
      assert.deepEqual(await Promise.all(names.map(async (name) => (await mqtt.locate(name)).partition)), homes());

      await assert.rejects(topic.delete(), { reason: "PRECONDITION_FAILED", message: /quire mqtt unmap/ });
      await mqtt.unmap("s/#");
      for (const each of mappingsOf(scenario)) assert.equal(each.sourcesOf("s/+").length, 4);
      await topic.delete();
      await topic.create();
      for (const each of mappingsOf(scenario))
        assert.deepEqual([each.sources().length, each.admits("jobs", "s/1", 0)], [1, false]);
    },
    { partitions: 2 },
  ));

test("simultaneous edits all take effect, and an outdated or useless list is refused", () =>
  Scenario.run(async (_scenario, { quire }) => {
    const mqtt = quire.mqtt();
    await assert.rejects(mqtt.map("a", "missing"), { reason: "TOPIC_NOT_FOUND" });
    assert.deepEqual(await mqtt.mappings(), { version: 0, mappings: [], defaultPartitions: 0 });
    await Promise.all(["a/#", "a/b", "a/+"].map((filter) => mqtt.map(filter, "jobs")));
    const table = await mqtt.mappings();
    assert.equal(table.mappings.map(({ filter }) => filter).join(" "), "a/b a/+ a/#");

    assert.deepEqual(await mqtt.setMappings({ ...table, version: 2 }), { ...table, isMovingRetained: false });
    await assert.rejects(mqtt.setMappings({ version: 2, mappings: [] }), {
      reason: "PRECONDITION_FAILED",
      message: /version 3, not 2/,
    });
    await assert.rejects(mqtt.map("#", "jobs", { position: 1 }), /"a\/b" can never match, because "#" comes first/);
    await assert.rejects(mqtt.map("b", "jobs", { position: 5 }), /from 1 to 4/);
    await assert.rejects(mqtt.map("b", "jobs", { partitions: 2 }), /which has 1/);
    await assert.rejects(mqtt.setMappings({ ...table, defaultPartitions: 2 }), /which has 1/);
    await assert.rejects(mqtt.map("b", "$mqtt"), { reason: "INVALID_NAME" });
    for (const filter of ["", "b#", "#/b", "$share/g/b", "b".repeat(257)])
      await assert.rejects(mqtt.map(filter, "jobs"), { reason: "INVALID_FIELD" });
    await assert.rejects(
      mqtt.setMappings({ ...table, mappings: numbers(101).map((n) => ({ filter: `${n}`, topic: "jobs" })) }),
      /the limit is 100/,
    );
    await assert.rejects(mqtt.locate("a/+"), { reason: "INVALID_NAME" });
    assert.deepEqual(await mqtt.mappings(), table);
  }));
