import assert from "node:assert/strict";
import { test } from "node:test";
import { METADATA_REPLICA_SET } from "../../../src/base/ids.ts";
import type { CreateTopicOptions, Topic } from "../../../src/client/index.ts";
import { storedEntriesOf } from "../checkers/stored-files.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { assertBetween, GROUP, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";
import { newBackups } from "./tier-backups.ts";

const MINUTE_MS = 60 * SECOND_MS;
const FLAGS = { "parking-open-replicas-max": "0", "parking-idle-ms": "1000" };

const parking = (script: Parameters<typeof Scenario.run>[0], topic: CreateTopicOptions = {}, flags = {}) =>
  Scenario.run(script, topic, { flags: { ...FLAGS, ...flags }, measures: true, keepsGroups: true });

const rowOf = (broker: SimBroker | undefined, { topic }: ScenarioClient, partition = 0) => {
  const id = broker?.routing?.view.partition({ topic: topic.name, partition })?.replicaSetId;
  return id === undefined ? undefined : broker?.replicas?.parked.get(id)?.parking;
};

const untilParked = (scenario: Scenario, client: ScenarioClient): Promise<void> =>
  scenario.until(() => scenario.brokers.every((broker) => rowOf(broker, client) !== undefined));

const standInOf = async (scenario: Scenario, { topic }: ScenarioClient): Promise<SimBroker> => {
  const nodeId = (await topic.describe()).partitionStates[0]?.leader;
  return scenario.brokers.find((broker) => broker.nodeId === nodeId) ?? assert.fail("a broker stands in");
};

async function restartAll(scenario: Scenario): Promise<void> {
  // The rows reach the disks a moment after the replicas are closed.
  await scenario.sleep(SECOND_MS);
  for (const broker of scenario.brokers) broker.process?.die();
  for (const broker of scenario.brokers) broker.start();
  await scenario.until(() => scenario.controller && scenario.brokers.every(({ isRunning }) => isRunning));
  await scenario.sleep(SECOND_MS);
}

async function valuesOf(topic: Topic<number>): Promise<number[]> {
  const values: number[] = [];
  for await (const { value } of topic.read({ from: "earliest", to: "latest" })) values.push(value);
  return values;
}

test("an idle partition is parked on all brokers, and takes its next records in order without a timeout", () =>
  parking(async (scenario, client) => {
    await client.topic.send(0);
    await untilParked(scenario, client);
    const beganMs = scenario.nowMs;
    await Promise.all([1, 2, 3].map((value) => client.topic.send(value)));
    assert.ok(scenario.nowMs - beganMs < 200, `it took ${scenario.nowMs - beganMs} ms`);
    await untilParked(scenario, client);
    assert.deepEqual(await valuesOf(client.topic), [0, 1, 2, 3]);
  }));

test("below the limit, nothing is parked", () =>
  Scenario.run(
    async (scenario) => {
      await scenario.sleep(MINUTE_MS);
      assert.deepEqual(
        scenario.brokers.map(({ replicas }) => replicas?.parked.size),
        [0, 0, 0],
      );
    },
    {},
    { flags: { "parking-open-replicas-max": "1" } },
  ));

test("above the limit, the partition that was used last stays open until it has been idle for long", () =>
  parking(
    async (scenario, client) => {
      await client.topic.send(0, { partition: 3 });
      await scenario.sleep(30 * SECOND_MS);
      const countOpen = (): number => (scenario.brokers[0]?.replicas?.size ?? 0) - 1;
      assert.ok(countOpen() > 0 && countOpen() <= 6, `${countOpen()} replicas are open`);
      assert.equal(rowOf(scenario.brokers[0], client, 3), undefined);
      await scenario.until(() => countOpen() === 0, 2 * MINUTE_MS);
    },
    { partitions: 12 },
    { "parking-open-replicas-max": "6" },
  ));

test("partitions that are used every few seconds stay open, up to ten times the limit, until they are idle for long", async () => {
  for (const [partitions, openMin, openMax] of [
    [24, 24, 24],
    [60, 27, 30],
  ] as const)
    await parking(
      async (scenario, { topic }) => {
        const countOpen = (): number => (scenario.brokers[0]?.replicas?.size ?? 0) - 1;
        for (const round of numbers(4)) {
          await Promise.all(numbers(partitions).map((partition) => topic.send(round, { partition })));
          await scenario.sleep(5 * SECOND_MS);
        }
        assertBetween(countOpen(), openMin, openMax);
        await scenario.until(() => countOpen() === 0, 2 * MINUTE_MS);
      },
      { partitions },
      { "parking-open-replicas-max": "3" },
    );
});

test("empty partitions that are read every few seconds stay open too, but not those that get their first record", () =>
  parking(
    async (scenario, { topic }) => {
      const countOpen = (): number => (scenario.brokers[0]?.replicas?.size ?? 0) - 1;
      for (const _ of numbers(4)) {
        assert.deepEqual(await valuesOf(topic), []);
        await scenario.sleep(5 * SECOND_MS);
      }
      assert.equal(countOpen(), 24);
      await Promise.all(numbers(24).map((partition) => topic.send(0, { partition })));
      await scenario.sleep(5 * SECOND_MS);
      assertBetween(countOpen(), 0, 3);
    },
    { partitions: 24 },
    { "parking-open-replicas-max": "3" },
  ));

test("while partitions are opened one after another, none is parked below five times the limit", () =>
  parking(
    async (scenario, { topic }) => {
      const countOpen = (): number => (scenario.brokers[0]?.replicas?.size ?? 0) - 1;
      await scenario.until(() => countOpen() === 0, 3 * MINUTE_MS);
      const openCounts: number[] = [];
      for (const partition of numbers(40)) {
        await topic.send(0, { partition });
        await scenario.sleep(SECOND_MS / 2);
        openCounts.push(countOpen());
      }
      assert.equal(openCounts[18], 19);
      assertBetween(Math.max(...openCounts), 19, 24);
      await scenario.until(() => countOpen() <= 4, 10 * SECOND_MS);
    },
    { partitions: 40 },
    { "parking-open-replicas-max": "4" },
  ));

test("after all brokers are killed, a parked partition stays closed, counts as healthy, and serves", () =>
  parking(async (scenario, client) => {
    await client.topic.send(0);
    await untilParked(scenario, client);
    const { term } = rowOf(scenario.brokers[0], client) ?? assert.fail();
    await restartAll(scenario);
    await scenario.sleep(20 * SECOND_MS);
    const { partitionStates } = await client.topic.describe({ replicaStates: true });
    assert.deepEqual(
      partitionStates[0]?.replicaStates?.map(({ condition }) => condition),
      Array(3).fill("complete"),
    );
    assert.deepEqual(
      (await client.quire.status()).problems.map(({ kind }) => kind),
      ["BROKER_INSECURE"],
    );
    for (const broker of scenario.brokers) {
      assert.deepEqual(
        [...(broker.replicas?.all() ?? [])].map((each) => each.replicaSetId),
        [METADATA_REPLICA_SET],
      );
      assert.equal(rowOf(broker, client)?.term, term);
    }
    await client.topic.send(1);
    assert.deepEqual(await valuesOf(client.topic), [0, 1]);
  }));

test("the death of a stand-in causes no election, and a broker that has missed records gets them without a client", () =>
  parking(async (scenario, client) => {
    await untilParked(scenario, client);
    const first = await standInOf(scenario, client);
    first.process?.die();
    await scenario.sleep(10 * SECOND_MS);
    const second = await standInOf(scenario, client);
    assert.notEqual(second, first);
    assert.notEqual(rowOf(second, client), undefined);
    await client.topic.send(0);
    await scenario.sleep(MINUTE_MS);
    assert.equal(rowOf(second, client), undefined, "a partition with a missing member stays open");
    first.start();
    await scenario.until(() => rowOf(first, client)?.endOffset === 1);
  }));

test("a broker that has stood in for another forgets its queue groups when that one is back", () =>
  parking(async (scenario, client) => {
    await client.queue.create();
    await client.topic.send(0);
    await untilParked(scenario, client);
    await restartAll(scenario);
    const holders = () => scenario.brokers.filter(({ routing }) => routing?.queues.all.length === 1);
    const first = await standInOf(scenario, client);
    first.process?.die();
    await scenario.sleep(10 * SECOND_MS);
    assert.ok(holders().includes(await standInOf(scenario, client)));
    first.start();
    await scenario.sleep(10 * SECOND_MS);
    assert.deepEqual(holders(), [first]);
    assert.equal((await client.queue.describe()).waiting, 1);
  }));

test("lists show the jobs and lags of a parked partition after a restart, and do not open it", () =>
  parking(async (scenario, client) => {
    const { topic, queue, quire } = client;
    await queue.create();
    await topic.sendAll([0, 1, 2]);
    let consumed = 0;
    const consumer = await topic.consume("readers", () => void consumed++, { from: "earliest" });
    await scenario.until(() => consumed === 3);
    await consumer.close();
    await topic.send(3);
    await untilParked(scenario, client);
    const row = rowOf(scenario.brokers[0], client);
    await restartAll(scenario);
    await scenario.sleep(20 * SECOND_MS);
    const { waiting, oldestWaitingMs } = await queue.describe();
    assert.equal(waiting, 4);
    assert.ok(oldestWaitingMs > 20 * SECOND_MS);
    const { items: groups } = await quire.statistics().groups();
    assert.deepEqual(
      groups.map(({ lagRecords }) => lagRecords),
      [1],
    );
    const [place] = (await quire.groups().describe("readers")).partitions;
    assert.deepEqual([place?.committed, place?.lag], [3, 1]);
    assert.ok((place?.lagMs ?? 0) > 20 * SECOND_MS);
    const { items: queues } = await quire.statistics().queues();
    assert.deepEqual(
      queues.map((each) => each.waiting),
      [4],
    );
    assert.deepEqual(rowOf(scenario.brokers[0], client), row);
  }));

test("a restored topic is parked, and keeps its records", () =>
  parking(async (scenario, client) => {
    const backups = newBackups();
    await client.queue.create();
    await client.topic.sendAll([0, 1]);
    await untilParked(scenario, client);
    await backups.backUp(client);
    await client.topic.delete();
    await backups.restore(client);
    await untilParked(scenario, client);
    assert.equal((await client.queue.describe()).waiting, 2);
    assert.deepEqual(await valuesOf(client.topic), [0, 1]);
  }));

test("a partition is parked when its transactions have ended", () =>
  parking(async (scenario, client) => {
    for (const value of [0, 1]) {
      await client.quire.transaction((tx) => void tx.send(client.topic, value));
      await untilParked(scenario, client);
    }
    assert.deepEqual(await valuesOf(client.topic), [0, 1]);
  }));

test("a worker opens a parked partition and keeps it open", () =>
  parking(async (scenario, client) => {
    await client.queue.create();
    await client.topic.send(0);
    await untilParked(scenario, client);
    const done: unknown[] = [];
    const worker = await client.topic.work(GROUP, (value) => void done.push(value));
    await scenario.until(() => done.length === 1, 2 * SECOND_MS);
    await scenario.sleep(MINUTE_MS);
    assert.equal(rowOf(scenario.brokers[0], client), undefined);
    await worker.close();
    await untilParked(scenario, client);
  }));

test("a delayed job is due on time in a parked partition whose stand-in has died", () =>
  parking(async (scenario, client) => {
    await client.queue.create();
    const sentMs = scenario.nowMs;
    await client.topic.send(0, { delayMs: 2 * MINUTE_MS });
    await untilParked(scenario, client);
    (await standInOf(scenario, client)).process?.die();
    await scenario.sleep(sentMs + 2 * MINUTE_MS - 5 * SECOND_MS - scenario.nowMs);
    const countRows = (): number => scenario.brokers.filter((broker) => rowOf(broker, client)).length;
    assert.equal((await client.queue.describe()).delayed, 1);
    assert.equal(countRows(), 2);
    await scenario.sleep(7 * SECOND_MS);
    assert.equal(countRows(), 0);
    assert.equal((await client.queue.describe()).waiting, 1);
  }));

test("retention empties a parked partition on time, and at once when it is lowered", () =>
  parking(
    async (scenario, client) => {
      const isEmptyAt = (offset: number) => (): boolean =>
        scenario.brokers.every((broker) => rowOf(broker, client)?.startOffset === offset);
      await client.topic.send(0);
      await untilParked(scenario, client);
      await scenario.sleep(4 * MINUTE_MS);
      assert.equal(rowOf(scenario.brokers[0], client)?.startOffset, 0);
      await scenario.until(isEmptyAt(1), 7 * MINUTE_MS);
      await client.topic.send(1);
      await untilParked(scenario, client);
      await client.topic.update({ settings: { retentionMs: SECOND_MS } });
      await scenario.until(isEmptyAt(2), MINUTE_MS);
    },
    { settings: { retentionMs: 5 * MINUTE_MS } },
  ));

test("a broker with a new disk gets the records of a parked partition without a client", () =>
  parking(async (scenario, client) => {
    await client.topic.send(0);
    await untilParked(scenario, client);
    const broker = scenario.brokers[2] ?? assert.fail();
    broker.process?.die();
    broker.disk.wipe();
    broker.start();
    await scenario.until(() => rowOf(broker, client)?.endOffset === 1);
  }));

test("a deleted topic leaves no rows, also on a broker that was away", () =>
  parking(async (scenario, client) => {
    await untilParked(scenario, client);
    scenario.brokers[2]?.process?.die();
    await client.topic.delete();
    scenario.brokers[2]?.start();
    await scenario.until(() =>
      scenario.brokers.every(
        ({ replicas, routing }) => replicas?.parked.size === 0 && routing?.view.hasParked === false,
      ),
    );
  }));

test("a partition without a quorum of brokers has no stand-in", () =>
  parking(async (scenario, client) => {
    await untilParked(scenario, client);
    const [survivor, ...others] = scenario.brokers;
    for (const broker of others) broker.process?.die();
    await scenario.sleep(5 * SECOND_MS);
    const { view } = survivor?.routing ?? assert.fail();
    const { replicaSetId } = view.partition({ topic: client.topic.name, partition: 0 }) ?? assert.fail();
    assert.equal(view.standIn?.(replicaSetId), undefined);
  }));

test("a write that fails while the only replica is parked loses no record", () =>
  Scenario.run(
    async (scenario, client) => {
      for (const value of [0, 1, 2]) await client.topic.send(value);
      const broker = scenario.leader ?? assert.fail();
      let hasFailed = false;
      broker.disk.failNext({
        operation: "write",
        code: "EIO",
        where: (path) => (hasFailed ||= /logs\/1-\d+\/.*\.log/.test(path)),
      });
      await scenario.until(() => hasFailed, 5 * SECOND_MS);
      await scenario.sleep(30 * SECOND_MS);
      await restartAll(scenario);
      assert.deepEqual(await valuesOf(client.topic), [0, 1, 2]);
    },
    { replicas: 1 },
    { flags: FLAGS, journalBytesMax: 65_536, smallLogBytesMax: 0 },
  ));

test("a drained broker keeps the parked partition of which it has the only replica", () =>
  parking(
    async (scenario, client) => {
      await scenario.until(() => scenario.brokers.some((broker) => rowOf(broker, client)));
      const { nodeId } = await standInOf(scenario, client);
      await client.quire.admin.drainBroker(nodeId);
      assert.equal((await client.quire.admin.broker(nodeId)).keptLeaders, 1);
    },
    { replicas: 1 },
  ));

test("a verification repairs a parked log from parked members", () =>
  parking(async (scenario, client) => {
    const { quire, topic } = client;
    for (let count = 0; count < 12; count++) await quire.topic(topic.name).send("x".repeat(20_480));
    const broker = scenario.brokers[2] ?? assert.fail();
    const id = broker.routing?.view.partition({ topic: topic.name, partition: 0 })?.replicaSetId ?? assert.fail();
    const replica = broker.replicas?.get(id) ?? assert.fail();
    await untilParked(scenario, client);
    await scenario.sleep(SECOND_MS);
    const { path, position, header } = storedEntriesOf(broker.disk, replica)[3] ?? assert.fail();
    broker.disk.media.rotAt(path, position + header.bytes - 1);
    const [result] = await quire.admin.waitForVerification(await quire.admin.startVerification({ brokers: [3] }));
    assert.equal(result?.verification?.last?.repairedFiles, 1);
  }));
