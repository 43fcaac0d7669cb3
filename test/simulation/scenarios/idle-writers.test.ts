import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { MIB } from "../../../src/base/limits.ts";
import type { Quire, Topic } from "../../../src/client/index.ts";
import { PartitionProducer } from "../../../src/client/produce/partition-producer.ts";
import { WRITER_IDLE_MS, WRITERS_PER_RELEASE } from "../../../src/client/produce/topic-writers.ts";
import { MINUTE_MS, numbers, Scenario, SECOND_MS } from "./scenario.ts";

let others = 0;

/** Uses enough other topics to make the client release its idle writers. */
async function useOtherTopics(quire: Quire): Promise<void> {
  for (const _ of numbers(WRITERS_PER_RELEASE)) await quire.topic(`other-${others++}`).sendAll([]);
}

async function idleAndUseOtherTopics(scenario: Scenario, quire: Quire): Promise<void> {
  await scenario.sleep(WRITER_IDLE_MS + SECOND_MS);
  await useOtherTopics(quire);
}

async function valuesOf(topic: Topic<number>): Promise<number[]> {
  const end = (await topic.offsets("latest")).get(0);
  const values: number[] = [];
  for await (const { value } of topic.read({ from: "earliest" })) if (values.push(value) === end) break;
  return values;
}

/** Returns a function that counts the released partitions. */
function countReleases(context: TestContext): () => number {
  const { mock } = context.mock.method(PartitionProducer.prototype, "release");
  return () => mock.callCount();
}

for (const [kind, options] of Object.entries({
  "without a name": {},
  "with a name": { producer: "billing" },
  "without idempotence": { idempotence: false },
})) {
  test(`a producer ${kind} releases an idle writer, and then writes each record once and in order`, (context) =>
    Scenario.run(async (scenario) => {
      const releases = countReleases(context);
      const { quire, topic } = await scenario.connect(options);
      await topic.send(0);
      await useOtherTopics(quire);
      assert.equal(releases(), 0, "the writer was just used");

      for (const round of [1, 2]) {
        await idleAndUseOtherTopics(scenario, quire);
        assert.equal(releases(), round);
        await topic.send(3 * round - 2);
        await Promise.all([quire.topic<number>(topic.name).send(3 * round - 1), topic.send(3 * round)]);
      }
      assert.deepEqual(await valuesOf(topic), numbers(7));
    }));
}

test("a writer stays while sendAll waits for a value", (context) =>
  Scenario.run(async (scenario, { quire, topic }) => {
    const releases = countReleases(context);
    async function* values(): AsyncGenerator<number> {
      yield 0;
      await idleAndUseOtherTopics(scenario, quire);
      await topic.send(1);
      yield 2;
    }
    await topic.sendAll(values());
    assert.deepEqual([releases(), await valuesOf(topic)], [0, numbers(3)]);
  }));

test("writers stay while their records wait for a broker or for room in the send buffer", (context) =>
  Scenario.run(async (scenario) => {
    const releases = countReleases(context);
    const { quire, topic } = await scenario.connect({ deliveryTimeoutMs: 10 * MINUTE_MS, bufferBytesMax: MIB });
    const waiting = quire.topic<number>("waiting");
    await waiting.create({ partitions: 1 });
    await Promise.all([topic.send(0), waiting.send(0)]);

    for (const broker of scenario.brokers) broker.process?.die();
    const sent = [1, 2].map((value) => topic.send(value, { headers: { filling: "x".repeat(MIB / 2) } }));
    await scenario.sleep(SECOND_MS);
    sent.push(waiting.send(1));
    await idleAndUseOtherTopics(scenario, quire);
    assert.equal(releases(), 0);

    for (const broker of scenario.brokers) broker.start();
    await Promise.all([...sent, topic.send(3), waiting.send(2)]);
    assert.deepEqual([await valuesOf(topic), await valuesOf(waiting)], [numbers(4), numbers(3)]);
  }));
