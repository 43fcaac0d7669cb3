import assert from "node:assert/strict";
import { test } from "node:test";
import { numbers, Scenario } from "../simulation/scenarios/scenario.ts";

const ROUNDS = 9;
const PARTITIONS = 4;

test("an idempotent producer writes each record once and in order, although answers are lost and brokers are killed", () =>
  Scenario.run(
    async (scenario) => {
      const { topic, process } = await scenario.connect({ deliveryTimeoutMs: 60_000, batchBytes: 2_048 });
      const { faults } = scenario.network;
      const hosts = scenario.brokers.map(({ machine }) => machine.name);
      const acknowledged = new Map<number, string>();
      const outcomes: Promise<unknown>[] = [];
      const send = async (count: number): Promise<void> => {
        for (const at of numbers(count)) {
          const value = outcomes.length;
          outcomes.push(
            topic
              .send(value, { partition: value % PARTITIONS })
              .then(({ partition, offset }) => acknowledged.set(value, `${partition}/${offset}`)),
          );
          if (at % 5 === 4) await scenario.sleep(5);
        }
      };
      for (let round = 0; round < ROUNDS; round++) {
        await send(50);
        await Promise.all(outcomes);
        faults.loseResponses(hosts, [process.name]);
        await send(50);
        assert.equal(acknowledged.size, outcomes.length - 50, "the answers are lost");
        const killed = round % 3 === 1 ? scenario.brokers[Math.floor(round / 3)] : undefined;
        killed?.process?.die();
        for (const host of hosts) faults.reset(host, process.name);
        await scenario.sleep(10);
        faults.heal();
        killed?.start();
      }
      await Promise.all(outcomes);

      const read = new Map<number, string>();
      const last = new Map<number, number>();
      for await (const { value, partition, offset } of topic.read({ from: "earliest", to: "latest" })) {
        assert.ok(
          value > (last.get(partition) ?? -1),
          `${value} at ${partition}/${offset} is repeated or out of order`,
        );
        last.set(partition, value);
        read.set(value, `${partition}/${offset}`);
      }
      assert.deepEqual(read, acknowledged);
      assert.equal(read.size, outcomes.length);
    },
    { partitions: PARTITIONS },
  ));
