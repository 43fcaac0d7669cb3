/** A large cluster. `BROKERS=100` tries the size that docs/reference/limits.md names, in half a minute. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { numbers, Scenario, SECOND_MS } from "./scenario.ts";

const BROKERS = Number(process.env["BROKERS"] ?? 25);
const PARTITIONS = 200;

test("many brokers share the replicas evenly, and keep every record through a death and a restart of all", () =>
  Scenario.run(async (scenario, { quire }) => {
    const brokers = [...scenario.brokers, ...numbers(BROKERS - 3).map((at) => scenario.join(at + 4, { through: 1 }))];
    const allServe = () => brokers.every(({ routing }) => routing?.view.ready);
    await scenario.until(allServe);
    await scenario.sleep(2 * SECOND_MS);
    const topic = quire.topic<number>("wide");
    await topic.create({ partitions: PARTITIONS, replicas: 3 });
    const sendToAll = (value: number) =>
      Promise.all(numbers(PARTITIONS).map((partition) => topic.send(value, { partition })));
    await sendToAll(0);

    const held = new Map<number, number>();
    for (const { replicas } of (await topic.describe()).partitionStates)
      for (const nodeId of replicas) held.set(nodeId, (held.get(nodeId) ?? 0) + 1);
    assert.equal(held.size, BROKERS);
    assert.ok(Math.max(...held.values()) - Math.min(...held.values()) <= 2, `replicas: ${[...held.values()]}`);

    (scenario.controller ?? assert.fail()).process?.die();
    await sendToAll(1);
    for (const { process } of brokers) process?.die();
    for (const broker of brokers) broker.start();
    await sendToAll(2);
    await scenario.until(allServe);

    const read = numbers(PARTITIONS).map((): number[] => []);
    for await (const { partition, value } of topic.read({ from: "earliest", to: "latest" }))
      read[partition]?.push(value);
    assert.deepEqual(
      read,
      numbers(PARTITIONS).map(() => [0, 1, 2]),
    );
  }));
