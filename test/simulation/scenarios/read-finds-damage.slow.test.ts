/** A client's own read is the first to find the damage of a log. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Topic } from "../../../src/client/index.ts";
import { fill, RECORDS, rot } from "./rot.ts";
import { numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

async function offsetsFrom(topic: Topic<number>, from: "earliest" | Date): Promise<number[]> {
  const offsets: number[] = [];
  for await (const { offset } of topic.read({ from, to: "latest" })) offsets.push(offset);
  return offsets;
}

const READS: Record<string, (topic: Topic<number>) => Promise<number[]>> = {
  "a reader": (topic) => offsetsFrom(topic, "earliest"),
  "a reader from a time": (topic) => offsetsFrom(topic, new Date(1)),
  "a consumer group": async (topic) => {
    const offsets: number[] = [];
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const handle = ({ offset }: { offset: number }) => void (offsets.push(offset) === RECORDS && resolve());
    await using consumer = await topic.consume("readers", handle, { from: "earliest" });
    consumer.done.catch(reject);
    await promise;
    return offsets;
  },
  "a worker": async (topic) => {
    const offsets: number[] = [];
    const { promise, resolve } = Promise.withResolvers<void>();
    await using _worker = await topic.work(
      "workers",
      (_value, { offset }) => void (offsets.push(offset) === RECORDS && resolve()),
    );
    await promise;
    return offsets.sort((a, b) => a - b);
  },
};

async function rotAtLeader(scenario: Scenario, client: ScenarioClient, inHeader: boolean) {
  await fill(client);
  await scenario.sleep(5 * SECOND_MS);
  const damaged = scenario.leader ?? assert.fail();
  rot(damaged, 0, { inHeader });
  return damaged;
}

for (const [who, read] of Object.entries(READS))
  for (const inHeader of [false, true])
    test(`${who} gets every record from another replica if a ${inHeader ? "header" : "body"} has rotted`, () =>
      Scenario.run(async (scenario, client) => {
        const damaged = await rotAtLeader(scenario, client, inHeader);
        assert.deepEqual(await read(client.topic), numbers(RECORDS));
        assert.notEqual(scenario.leader, damaged);
      }));

test("a reader of the only replica learns of the damage", () =>
  Scenario.run(
    async (scenario, client) => {
      await rotAtLeader(scenario, client, false);
      await assert.rejects(offsetsFrom(client.topic, "earliest"), { reason: "LOG_CORRUPT" });
    },
    { replicas: 1 },
  ));
