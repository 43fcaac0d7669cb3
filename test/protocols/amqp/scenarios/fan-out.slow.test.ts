import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB } from "../../../../src/base/limits.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { numbers, Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import type { RawClient } from "../support/raw-client.ts";
import { connectAmqp } from "./connect-amqp.ts";
import { call, ScenarioQueue, valuesOf } from "./stored-queue-support.ts";

const QUEUES = 120;
const MESSAGES = 20;

/** Returns the times at which the messages of a channel are confirmed, in the order of their tags. */
async function confirmsOf({ world }: Scenario, client: RawClient): Promise<number[]> {
  const times: number[] = [];
  await client.call(1, "confirm.select");
  client.onMethod = (method) => {
    assert.notEqual(method.kind, "basic.nack");
    if (method.kind !== "basic.ack") return false;
    for (let tag = method.multiple ? 1 : method.deliveryTag; tag <= method.deliveryTag; tag++)
      times[tag - 1] ??= world.nowMs;
    return true;
  };
  return times;
}

test("a bystander passes messages for many queues, which share their appends and keep their order", () =>
  Scenario.run(
    async (scenario) => {
      const broker = scenario.brokers[0] as SimBroker;
      const [heavy, bystander] = [await connectAmqp(scenario, broker), await connectAmqp(scenario, broker)];
      const names = numbers(QUEUES).map((at) => `q${at}`);
      await Promise.all(
        names.map(async (queue, at) => {
          await heavy.call(at + 2, "channel.open");
          await heavy.call(at + 2, "queue.declare", { queue, durable: true });
          await heavy.call(at + 2, "queue.bind", { queue, exchange: "amq.fanout" });
        }),
      );
      const own = await ScenarioQueue.declare(scenario, "own");
      await scenario.sleep(SECOND_MS);
      await own.publish([0], { through: broker });
      const [heavyTimes, ownTimes] = [await confirmsOf(scenario, heavy), await confirmsOf(scenario, bystander)];
      // The publishers must not wait for the lease of the metadata.
      await broker.routing?.amqp.topology.catchUp(call);
      const { writer } = broker.routing ?? assert.fail("the broker runs");
      const replicas = [...(broker.replicas?.all() ?? [])];
      const entries = (): number => replicas.reduce((sum, { appliedIndex }) => sum + appliedIndex, 0);
      const before = entries();

      for (const value of numbers(MESSAGES)) heavy.publish(1, `${value}`, { exchange: "amq.fanout" });
      while (writer.bytes === 0) await scenario.sleep(0.1);
      bystander.publish(1, "1", { routingKey: "own" });
      while (ownTimes.length === 0) await scenario.sleep(0.1);
      const passed = entries() - before;
      await scenario.until(() => heavyTimes.filter(Boolean).length === MESSAGES);
      await scenario.sleep(SECOND_MS);

      assert.ok(passed < QUEUES * 0.75, `${passed} appends have preceded the bystander's confirm`);
      assert.ok(entries() - before < 5 * QUEUES, `${entries() - before} appends`);
      for (const name of [names[0], names[QUEUES / 2], names.at(-1)] as string[]) {
        const queue = await ScenarioQueue.declare(scenario, name);
        assert.deepEqual(valuesOf(await queue.getAll()), numbers(MESSAGES));
      }
    },
    {},
    { listeners: ["amqp"], journalBytesMax: 64 * KIB },
  ));
