import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../../src/base/limits.ts";
import { bytes, type ReadOptions, type Topic } from "../../../src/client/index.ts";
import { digest, LARGE_BYTES, LARGE_TOPIC, largeValue } from "../../support/large-values.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { assertBetween, GROUP, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";
import { follower, openSend, reasonOf } from "./send-client.ts";

const BYTES_PER_MS = 2_000;
const TRANSFER_MS = LARGE_BYTES / BYTES_PER_MS;
const VALUE = largeValue(1);

const rawOf = ({ quire, topic }: ScenarioClient, name = topic.name): Topic<Uint8Array> =>
  quire.topic(name, { serializer: bytes });
const machineOf = (broker: SimBroker): string => broker.process?.machine.name ?? "";
const replicasOf = (broker: SimBroker) =>
  [...(broker.replicas?.all() ?? [])].sort((a, b) => a.replicaSetId - b.replicaSetId);

async function digestsIn(topic: Topic<Uint8Array>, options: ReadOptions = {}): Promise<string[]> {
  const digests: string[] = [];
  for await (const { value } of topic.read({ from: "earliest", to: "latest", ...options })) digests.push(digest(value));
  return digests;
}

/** Slows the links between the brokers. Returns three of nine partitions that one broker leads. */
async function leadOverSlowLinks(scenario: Scenario, { topic }: ScenarioClient): Promise<[number, number, number]> {
  for (const partition of numbers(9)) await topic.send(0, { partition });
  const led = (await topic.partitions()).filter(({ leader }) => leader === 1).map(({ partition }) => partition);
  assert.equal(led.length, 3);
  for (const from of scenario.brokers)
    for (const to of scenario.brokers) scenario.network.link(machineOf(from), machineOf(to)).bytesPerMs = BYTES_PER_MS;
  return led as [number, number, number];
}

test("while large records replicate over slow links, each is sent once, no election happens, and another partition waits for none of them", () =>
  Scenario.run(
    async (scenario, client) => {
      const led = await leadOverSlowLinks(scenario, client);
      const terms = (): number[][] => scenario.brokers.map((broker) => replicasOf(broker).map(({ term }) => term));
      const before = terms();
      const senders = await Promise.all([scenario.connect(), scenario.connect()]);
      const beganMs = scenario.nowMs;
      let tookMs = 0;
      const large = Promise.all(
        senders.map((sender, at) => rawOf(sender).send(VALUE, { partition: led[at] as number })),
      ).finally(() => {
        tookMs = scenario.nowMs - beganMs;
      });

      while (tookMs === 0) {
        const sentMs = scenario.nowMs;
        await client.topic.send(0, { partition: led[2] });
        assertBetween(scenario.nowMs - sentMs, 0, TRANSFER_MS / 6);
        await scenario.sleep(200);
      }
      await large;

      assertBetween(tookMs, 2 * TRANSFER_MS, 2.3 * TRANSFER_MS);
      const nextMs = scenario.nowMs;
      await rawOf(client).send(VALUE, { partition: led[0] });
      assertBetween(scenario.nowMs - nextMs, TRANSFER_MS, 1.2 * TRANSFER_MS);
      assert.deepEqual(terms(), before);
    },
    { ...LARGE_TOPIC, partitions: 9 },
  ));

test("a follower catches up over large entries of more partitions than its budget holds, and all replicas keep a large last entry through a crash", () =>
  Scenario.run(
    async (scenario, client) => {
      const topic = rawOf(client);
      const [, , behind] = scenario.brokers as [SimBroker, SimBroker, SimBroker];
      for (const partition of numbers(3)) await topic.transferLeader(partition, 1);
      behind.process?.die();
      for (const partition of numbers(3))
        for (const value of [VALUE.subarray(0, 5), VALUE]) await topic.send(value, { partition });

      behind.start();
      await scenario.until(() => replicasOf(behind).filter(({ highWatermark }) => highWatermark === 2).length === 3);
      for (const broker of scenario.brokers) broker.process?.die();
      for (const broker of scenario.brokers.slice(1)) broker.start();
      await scenario.sleep(5 * SECOND_MS);
      await topic.transferLeader(0, behind.nodeId);

      assert.deepEqual(await digestsIn(topic, { partitions: [0] }), [VALUE.subarray(0, 5), VALUE].map(digest));
    },
    { ...LARGE_TOPIC, partitions: 3 },
  ));

test("a topic that does not ask keeps its limit, the refusal names the setting, and stored records outlast the setting", () =>
  Scenario.run(async (scenario, client) => {
    const topic = rawOf(client);
    const value = VALUE.subarray(0, 3 * MIB);
    await assert.rejects(topic.send(value), {
      reason: "RECORD_TOO_LARGE",
      message: /the limit is 1048576; raise the topic's recordBytesMax/,
    });

    await topic.update({ settings: { recordBytesMax: 4 * MIB } });
    await scenario.sleep(SECOND_MS);
    await topic.send(value);
    await assert.rejects(topic.send(VALUE), { reason: "RECORD_TOO_LARGE", message: /the limit is 4194304/ });
    await assert.rejects(topic.send(value.subarray(0, 1), { key: value }), {
      reason: "RECORD_TOO_LARGE",
      message: /the key and the headers/,
    });

    await topic.update({ settings: { recordBytesMax: 0 } });
    await scenario.sleep(SECOND_MS);
    const stream = openSend(scenario, await follower(scenario));
    stream.send({ records: [{ value }] });
    await stream.close();
    assert.deepEqual(stream.responses.map(reasonOf), ["RECORD_TOO_LARGE"]);
    assert.deepEqual(await digestsIn(topic, { filter: { where: "missing IS NULL" } }), [digest(value)]);
  }));

test("a large record passes a transaction, a filter and a worker, and becomes a whole dead letter", () =>
  Scenario.run(async (scenario, client) => {
    const topic = rawOf(client);
    const value = Buffer.alloc(LARGE_BYTES, "abc");
    await client.quire.transaction((tx) => tx.send(topic, value, { key: "a" }));
    assert.deepEqual(await digestsIn(topic, { filter: { key: "a" } }), [digest(value)]);

    const received: string[] = [];
    const refuse = (job: Uint8Array): never => {
      received.push(digest(job));
      throw new Error("refused");
    };
    await topic.work(GROUP, refuse, { retries: { attempts: 1 }, deadLetterTopic: "dead" });
    await scenario.until(async () => (await client.queue.jobs("dead")).length === 1);
    await scenario.sleep(5 * SECOND_MS);

    assert.deepEqual([received, await digestsIn(rawOf(client, "dead"))], [[digest(value)], [digest(value)]]);
  }, LARGE_TOPIC));

test("retention carries a large job that is still delayed", () =>
  Scenario.run(
    async (scenario, client) => {
      const topic = rawOf(client);
      await client.queue.create();
      await topic.send(VALUE, { delayMs: 60 * SECOND_MS });
      await scenario.until(async () => (await topic.offsets("earliest")).get(0) === 1, 50 * SECOND_MS);

      const received: string[] = [];
      await topic.work(GROUP, (value) => void received.push(digest(value)));
      await scenario.until(() => received.length > 0);

      assert.deepEqual(received, [digest(VALUE)]);
    },
    { settings: { ...LARGE_TOPIC.settings, retentionMs: SECOND_MS, segmentAgeMs: SECOND_MS } },
  ));

test("compaction keeps the latest large record of a key", () =>
  Scenario.run(
    async (scenario, client) => {
      const topic = rawOf(client);
      await topic.send(VALUE.subarray(0, 5), { key: "a" });
      await topic.send(VALUE, { key: "a" });

      await scenario.until(async () => (await digestsIn(topic, { to: { offset: 1 } })).length === 0);

      assert.deepEqual(await digestsIn(topic), [digest(VALUE)]);
    },
    { settings: { ...LARGE_TOPIC.settings, cleanup: "compact", segmentAgeMs: SECOND_MS } },
  ));
