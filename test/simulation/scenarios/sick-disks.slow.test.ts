import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, MIB } from "../../../src/base/limits.ts";
import type { Topic } from "../../../src/client/index.ts";
import { LocalReplicaManager } from "../../../src/core/replica/replica-manager.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { numbers, Scenario, SECOND_MS } from "./scenario.ts";

const PARTITIONS = 3;
const TOPIC = { partitions: PARTITIONS };

/** Sends a record to each partition, again and again, and notes the longest wait for an acknowledgement. */
class Sender {
  pauseMsMax = 0;
  readonly #acknowledged: number[][] = numbers(PARTITIONS).map(() => []);
  readonly #topic: Topic<number>;
  readonly #ended: Promise<unknown>;
  #isStopped = false;

  constructor(scenario: Scenario, topic: Topic<number>) {
    this.#topic = topic;
    const send = async (partition: number): Promise<void> => {
      for (let value = 0; !this.#isStopped; value++) {
        const sentMs = scenario.nowMs;
        await topic.send(value, { partition });
        this.#acknowledged[partition]?.push(value);
        this.pauseMsMax = Math.max(this.pauseMsMax, scenario.nowMs - sentMs);
        await scenario.sleep(400);
      }
    };
    this.#ended = Promise.all(numbers(PARTITIONS).map(send));
  }

  async stopAndCheck(): Promise<void> {
    this.#isStopped = true;
    await this.#ended;
    const read: number[][] = numbers(PARTITIONS).map(() => []);
    for await (const { partition, value } of this.#topic.read({ from: "earliest", to: "latest" }))
      read[partition]?.push(value);
    assert.deepEqual(read, this.#acknowledged);
  }
}

const replicasOf = (broker: SimBroker) => [...(broker.replicas?.all() ?? [])];
const leads = (broker: SimBroker): number => replicasOf(broker).filter(({ serving }) => serving).length;
const termsOf = ({ brokers }: Scenario): number[][] => brokers.map((one) => replicasOf(one).map(({ term }) => term));

function fill({ disk }: SimBroker, scenario: Scenario, forMs: number): void {
  const { capacityBytes } = disk;
  disk.capacityBytes = capacityBytes - disk.freeBytes + 900 * KIB;
  void scenario.sleep(forMs).then(() => {
    disk.capacityBytes = capacityBytes;
  });
}

const FAULTS = [
  { name: "full", health: "full", problem: "DISK_FULL", inject: fill },
  { name: "hung", health: "hung", problem: "DISK_HUNG", inject: ({ disk }, _, forMs) => disk.hang(forMs) },
  {
    name: "failing",
    health: "failing",
    problem: "DISK_FAILING",
    inject: ({ disk }, _, forMs) => disk.failWrites("EIO", forMs),
  },
  {
    name: "exhausted",
    health: "full",
    problem: "DISK_FULL",
    inject: ({ disk }, _, forMs) => disk.failWrites("ENOSPC", forMs),
  },
] as const satisfies readonly { inject: typeof fill; [field: string]: unknown }[];

for (const { name, health, problem, inject } of FAULTS) {
  test(`a controller whose disk is ${name} gives up all leaderships, says why, and returns by itself`, () =>
    Scenario.run(
      async (scenario, { quire, topic }) => {
        const sender = new Sender(scenario, topic);
        await scenario.sleep(2 * SECOND_MS);
        const sick = scenario.controller ?? assert.fail("there is a controller");
        const { process, nodeId, metrics } = sick;
        assert.equal(leads(sick), 2);
        inject(sick, scenario, 15 * SECOND_MS);
        await scenario.until(() => leads(sick) === 0 && scenario.controller !== undefined, 3 * SECOND_MS);

        await scenario.sleep(2 * SECOND_MS);
        const others = scenario.brokers.filter((broker) => broker !== sick);
        const asked = (await scenario.connect({ brokers: others.map(({ address }) => address) })).quire;
        const described = (await asked.cluster()).brokers.filter(({ diskHealth }) => diskHealth !== "healthy");
        assert.deepEqual(
          described.map((broker) => [broker.nodeId, broker.diskHealth]),
          [[nodeId, health]],
        );
        const { problems } = await asked.statistics().cluster();
        assert.deepEqual(
          problems.filter(({ severity }) => severity === "critical").map((found) => [found.kind, found.nodeId]),
          [[problem, nodeId]],
        );
        assert.deepEqual(
          metrics.read("quire_disk_sick").filter(({ value }) => value > 0),
          [{ value: 1, labels: { reason: health } }],
        );
        assert.match(sick.running?.notReady ?? "", new RegExp(`^the disk of broker ${nodeId} `));
        assert.equal(sick.running?.notLive, undefined);

        const created = asked.topic<number>("created-meanwhile");
        const beganMs = scenario.nowMs;
        await created.create({ partitions: 3, replicas: 3 });
        await Promise.all(numbers(3).map((partition) => created.send(1, { partition })));
        assert.ok(scenario.nowMs - beganMs < 3 * SECOND_MS, "new partitions do not wait for their preferred leader");
        while (sick.diskHealth !== "healthy") {
          assert.equal(leads(sick), 0);
          await scenario.sleep(100);
        }
        await scenario.until(() => leads(sick) === 2, 30 * SECOND_MS);
        assert.equal(sick.process, process);
        assert.equal(sick.running?.notReady, undefined);
        assert.equal((await quire.cluster()).incompleteReplicas, 0);
        assert.ok(sender.pauseMsMax < 3 * SECOND_MS, `the longest pause is ${sender.pauseMsMax} ms`);
        await sender.stopAndCheck();
      },
      TOPIC,
      { hasMetrics: true, journalBytesMax: 32 * KIB },
    ));
}

for (const { name, inject } of FAULTS.slice(0, 2)) {
  test(`if all disks are ${name} again and again, no leadership moves, and all brokers stay ready`, () =>
    Scenario.run(async (scenario, { topic }) => {
      const sender = new Sender(scenario, topic);
      await scenario.sleep(2 * SECOND_MS);
      const terms = termsOf(scenario);
      for (const forMs of [8 * SECOND_MS, 4 * SECOND_MS]) {
        for (const broker of scenario.brokers) inject(broker, scenario, forMs);
        await scenario.until(() => scenario.brokers.every(({ diskHealth }) => diskHealth === name), 6 * SECOND_MS);
        await scenario.sleep(500);
        for (const { running } of scenario.brokers) assert.equal(running?.notReady, undefined);
        await scenario.until(() => scenario.brokers.every(({ diskHealth }) => diskHealth === "healthy"));
      }
      assert.deepEqual(termsOf(scenario), terms);
      await sender.stopAndCheck();
    }, TOPIC));
}

test("a hung leader does not hand over to idle brokers on the same hung storage", () =>
  Scenario.run(
    async (scenario, { quire, topic }) => {
      await topic.send(0);
      await quire.topic("idle").create({ partitions: 3, replicas: 3 });
      await scenario.sleep(5 * SECOND_MS);
      const terms = termsOf(scenario);
      for (const { disk } of scenario.brokers) disk.hang(10 * SECOND_MS);
      await topic.send(1);
      await scenario.sleep(5 * SECOND_MS);
      assert.deepEqual(termsOf(scenario), terms);
    },
    { replicas: 1 },
  ));

test("a hung leader hands over although the vote of a broker is needed that is still recovering", () =>
  Scenario.run(async (scenario, { topic }) => {
    await topic.send(0);
    const leader = scenario.leader ?? assert.fail("there is a leader");
    const [recovering, healthy] = scenario.brokers.filter((broker) => broker !== leader) as [SimBroker, SimBroker];
    recovering.disk.hang(3 * SECOND_MS);
    await topic.send(1);
    await scenario.sleep(4 * SECOND_MS);
    leader.disk.hang(30 * SECOND_MS);
    await topic.send(2);
    await scenario.until(() => scenario.leader === healthy, 3 * SECOND_MS);
    assert.equal(recovering.diskHealth, "hung");
  }));

test("a hung leader stops acknowledging at its limit of unsynced bytes, until another broker leads", () =>
  Scenario.run(
    async (scenario, { quire }) => {
      const topic = quire.topic<Uint8Array>("jobs");
      await topic.send(Buffer.alloc(1));
      const leader = scenario.leader ?? assert.fail("there is a leader");
      const { log } = replicasOf(leader).at(-1) ?? assert.fail("it has the partition");
      leader.disk.hang(30 * SECOND_MS);
      const beganMs = scenario.nowMs;
      await topic.sendAll(numbers(30).map(() => Buffer.alloc(MIB - KIB)));
      assert.ok(scenario.nowMs - beganMs < 4 * SECOND_MS, `the records took ${scenario.nowMs - beganMs} ms`);
      // 12 MiB may be unsynced, and 4 MiB in flight.
      assert.ok(log.bytes > 12 * MIB && log.bytes < 18 * MIB, `${log.bytes} bytes wait for the disk`);
    },
    {},
    { flags: { "produce-inflight-bytes-max": "4MiB" } },
  ));

test("a broker with a full disk leaves an election to a healthy one, and leads if no other broker can", () =>
  Scenario.run(
    async (scenario, { quire, topic }) => {
      await Promise.all(numbers(12).map((partition) => topic.send(1, { partition })));
      const [dying, full, healthy] = scenario.brokers as [SimBroker, SimBroker, SimBroker];
      await quire.topic("single").create({ partitions: 3, replicas: 1 });
      fill(full, scenario, 60 * SECOND_MS);
      await quire.statistics().cluster();
      await scenario.until(() => full.diskHealth === "full" && leads(full) === 1, 5 * SECOND_MS);
      await scenario.sleep(SECOND_MS);
      const won = (): number => full.metrics.count("quire_elections_won_total", {});
      const wonBefore = won();
      dying.process?.die();
      await scenario.until(() => leads(healthy) === 14, 5 * SECOND_MS);
      assert.deepEqual([won(), leads(full)], [wonBefore, 1]);
    },
    { partitions: 12 },
    { hasMetrics: true },
  ));

test("a broker with a full disk hands over the leaderships that it wins while it still opens its replicas", (t) =>
  Scenario.run(async (scenario) => {
    const [sick] = scenario.brokers as [SimBroker];
    sick.stop();
    await scenario.until(() => !sick.isRunning && scenario.controller !== undefined && scenario.leader);
    const opening = t.mock.method(LocalReplicaManager.prototype, "whileOpening", (openAll: () => Promise<void>) =>
      openAll().then(() => new Promise<void>(() => undefined)),
    );
    fill(sick, scenario, 60 * SECOND_MS);
    sick.start();
    await scenario.until(() => opening.mock.callCount() === 1 && replicasOf(sick).length === 2);
    await scenario.sleep(2 * SECOND_MS);
    for (const { replicaSetId, replicaId } of replicasOf(sick)) {
      const leader = scenario.brokers
        .flatMap(replicasOf)
        .find((one) => one.replicaSetId === replicaSetId && one.serving);
      const termBefore = leader?.term ?? assert.fail("there is a leader");
      assert.equal(await leader?.transfer(replicaId), true);
      await scenario.sleep(SECOND_MS);
      const { role, term } = sick.replicas?.get(replicaSetId) ?? assert.fail();
      assert.deepEqual([role, term], ["follower", termBefore + 2]);
    }
    assert.equal(sick.running, undefined);
    opening.mock.restore();
    sick.process?.die();
  }));

test("a consumer group leaves a coordinator with a hung disk", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    const sender = new Sender(scenario, topic);
    let handled = 0;
    const consumer = await topic.consume("readers", () => void handled++);
    await scenario.until(() => handled > 0);
    const coordinatorOf = ({ routing }: SimBroker): number | undefined => routing?.groups.group("readers")?.coordinator;
    const sick = scenario.brokers.find((broker) => coordinatorOf(broker) === broker.nodeId) ?? assert.fail();
    const other = scenario.brokers.find((broker) => broker !== sick) ?? assert.fail();
    sick.disk.hang(20 * SECOND_MS);
    await scenario.until(() => coordinatorOf(other) !== sick.nodeId, 5 * SECOND_MS);
    const before = handled;
    await scenario.until(() => handled > before + PARTITIONS, 3 * SECOND_MS);
    assert.equal(other.routing?.groups.group("readers")?.members.size, 1);
    await consumer.close();
    await sender.stopAndCheck();
    await quire.close();
  }, TOPIC));

test("a sole replica returns after its disk has failed for so long that the broker no longer counts as live", () =>
  Scenario.run(
    async (scenario, { topic }) => {
      await topic.send(1);
      const broker = scenario.leader ?? assert.fail("there is a leader");
      broker.disk.failWrites("EIO", 40 * SECOND_MS);
      const unknown = topic.send(2).catch(() => undefined);
      await scenario.until(() => broker.running?.notLive, 35 * SECOND_MS);
      assert.match(broker.running?.notLive ?? "", /fails to write, and does not recover: .*EIO/);
      await unknown;
      await scenario.until(() => scenario.leader === broker, 15 * SECOND_MS);
      assert.equal(broker.running?.notLive, undefined);
      await topic.send(3);
      const values: number[] = [];
      for await (const { value } of topic.read({ from: "earliest", to: "latest" })) values.push(value);
      assert.deepEqual([values.at(0), values.at(-1)], [1, 3]);
    },
    { replicas: 1 },
    { journalBytesMax: 32 * KIB },
  ));
