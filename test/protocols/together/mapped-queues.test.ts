import assert from "node:assert/strict";
import { test } from "node:test";
import { Scenario } from "../../simulation/scenarios/scenario.ts";

test("an AMQP queue never takes the messages of devices with it", () =>
  Scenario.run(async (_scenario, { quire }) => {
    const [amqp, mqtt] = [quire.amqp(), quire.mqtt()];
    for (const name of ["mqtt", "tasks"]) await amqp.declare("queue", { name });
    await assert.rejects(quire.topic("mqtt").describe(), { reason: "TOPIC_NOT_FOUND" });
    await assert.rejects(mqtt.map("a", "tasks"), /belongs to an AMQP queue/);
    await amqp.declare("queue", { name: "events", arguments: { "x-queue-type": "stream" } });
    await mqtt.map("a", "events");
    await amqp.delete("queue", { name: "events" });
    assert.equal((await quire.topic("events").describe()).partitions, 1);
  }));
