import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, MIB } from "../../../src/base/limits.ts";
import { checkHigherQuorums } from "../../../src/tools/cluster-file/risks/check-higher-quorums.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { numbers, Scenario, SECOND_MS } from "./scenario.ts";

async function loseThird(scenario: Scenario): Promise<SimBroker> {
  const third = scenario.brokers[2] as SimBroker;
  third.machine.losePower();
  await scenario.sleep(5 * SECOND_MS);
  return third;
}

test("the command line raises no quorum above the connected replicas, because the change could not be undone", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    const before = await topic.describe();
    await checkHigherQuorums(quire, before, { writeQuorum: 3 });
    await loseThird(scenario);
    for (const change of [{ writeQuorum: 3 }, { readQuorum: 3 }])
      await assert.rejects(checkHigherQuorums(quire, before, change), /broker 3 is not connected/);
    await checkHigherQuorums(quire, before, { writeQuorum: 2 });
  }));

test("a partition keeps serving if W rises to N while a new disk is filled", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    await topic.send(1);
    const third = await loseThird(scenario);
    third.disk.wipe();
    third.start();
    while (!(await quire.cluster()).brokers.every(({ alive }) => alive)) await scenario.sleep(1);
    await topic.update({ writeQuorum: 3 });
    await scenario.sleep(5 * SECOND_MS);
    assert.equal((await topic.send(2)).offset, 1);
  }));

test("a second successor takes over the moves to a first one that has died", () =>
  Scenario.run(async (scenario, { quire: { admin }, topic }) => {
    await topic.sendAll(numbers(50));
    const [first] = [4, 5].map((nodeId) => scenario.join(nodeId, { through: 1 }));
    await scenario.sleep(3 * SECOND_MS);
    await admin.removeBroker(3, { successor: 4 });
    first?.machine.losePower();
    await scenario.until(async () => (await admin.moves()).totals.obstacles.length > 0);
    await topic.sendAll(numbers(100).slice(50));
    await admin.removeBroker(3, { successor: 5 });
    await scenario.until(() => scenario.removed.includes(3));
    assert.deepEqual(new Set((await topic.describe()).partitionStates[0]?.replicas), new Set([1, 2, 5]));
    await topic.transferLeader(0, 5);
    const values: number[] = [];
    for await (const { value } of topic.read({ from: "earliest", to: "latest" })) values.push(value);
    assert.deepEqual([(await topic.describe()).partitionStates[0]?.leader, values], [5, numbers(100)]);
  }));

test("a disk that fills up is relieved before it refuses a record", () =>
  Scenario.run(
    async (scenario, { quire }) => {
      const topic = quire.topic<string>("jobs");
      const { disk } = scenario.brokers[0] as SimBroker;
      const partitionsOnDisk = async (): Promise<number> =>
        (await topic.describe()).partitionStates.filter(({ replicas }) => replicas.includes(1)).length;
      assert.equal(await partitionsOnDisk(), 2);
      // The two partitions receive 4.5 MiB, and have room for 4 MiB beside the reserve of 1 MiB.
      disk.capacityBytes = disk.capacityBytes - disk.freeBytes + 5 * MIB;
      for (let round = 0; round < 36; round++) {
        await Promise.all(numbers(3).map((partition) => topic.send("x".repeat(64 * KIB), { partition })));
        // The client would hide a DISK_FULL by sending again.
        assert.ok(disk.freeBytes > MIB, `the reserve is free in round ${round}`);
        await scenario.sleep(15 * SECOND_MS);
      }
      assert.equal(await partitionsOnDisk(), 1);
      assert.deepEqual([...(await topic.offsets("latest")).values()], [36, 36, 36]);
    },
    { partitions: 3, replicas: 2 },
    { measures: true },
  ));

test("the plan for the removal of a lost broker names the partitions that cannot move without it", () =>
  Scenario.run(
    async (scenario, { quire: { admin } }) => {
      await loseThird(scenario);
      assert.match((await admin.planRemoval(3)).notes.join(), /waits for 2 partitions without a leader, such as jobs/);
    },
    { partitions: 3, replicas: 2 },
  ));

test("the plan for a replacement warns of a full successor, or says that its room is unknown", () =>
  Scenario.run(async (scenario, { quire: { admin }, topic }) => {
    const notes = async (): Promise<string> => (await admin.planRemoval(3, { successor: 4 })).notes.join();
    await topic.send(1);
    const [successor, other] = [scenario.join(4, { through: 1 }), scenario.join(5, { through: 1 })];
    successor.disk.capacityBytes = MIB;
    await scenario.sleep(3 * SECOND_MS);
    await admin.drainBroker(4);
    await scenario.until(async () => /nearly full/.test(await notes()), 5 * SECOND_MS);
    await scenario.sleep(SECOND_MS);
    other.process?.pause();
    assert.match(await notes(), /nearly full/);
    await scenario.sleep(SECOND_MS);
    successor.process?.pause();
    assert.match(await notes(), /was not checked.*broker 4/);
    await scenario.until(async () => !(await admin.broker(4)).alive);
    assert.match(await notes(), /was not checked.*broker 4/);
  }));

test("a cancellation that cancels nothing leaves a new broker its share", () =>
  Scenario.run(
    async (scenario, { quire, topic }) => {
      const wide = quire.topic("wide");
      await wide.create({ partitions: 1, replicas: 3 });
      scenario.join(4, { through: 1 });
      await scenario.until(async () => (await quire.admin.broker(4)).alive);
      await wide.update({ replicas: 4 });
      assert.deepEqual(await quire.admin.cancelMoves("all"), { cancelled: 0, continuing: 1 });
      await scenario.until(
        async () => (await topic.describe()).partitionStates.some(({ replicas }) => replicas.includes(4)),
        90 * SECOND_MS,
      );
    },
    { partitions: 4 },
  ));

test("a move returns to its leaving broker after the new replica has got its vote, lost its disk, and lost its broker", () =>
  Scenario.run(async (scenario, { quire: { admin }, topic }) => {
    await topic.send(1);
    await topic.transferLeader(0, 1);
    const added = scenario.join(4, { through: 1 });
    await scenario.until(async () => (await admin.broker(4)).alive);
    const leader =
      [...(scenario.leader?.replicas?.all() ?? [])].find(({ replicaSetId }) => replicaSetId > 0) ?? assert.fail();
    const brokersOf = (members: readonly { readonly nodeId: number }[]): string =>
      String(members.map(({ nodeId }) => nodeId).sort());
    const killWhen = async (holds: () => boolean): Promise<void> => {
      // `until` looks too seldom for the moment between two steps of a move.
      for (const endMs = scenario.nowMs + 10_000; !holds(); await scenario.sleep(0.1))
        assert.ok(scenario.nowMs < endMs, String(holds));
      added.process?.die();
    };
    await admin.startMoves([{ topic: topic.name, partition: 0, target: [1, 2, 4] }]);

    await killWhen(() => brokersOf(leader.configuration.voters) === "1,2,4");
    added.disk.wipe();
    added.start();
    await killWhen(() => brokersOf(leader.configuration.learners) === "4");
    await scenario.sleep(5_000);
    assert.equal((await admin.moves()).moves[0]?.phase, "switching");

    await admin.startMoves([{ topic: topic.name, partition: 0, target: [1, 2, 3] }]);
    await scenario.until(async () => (await admin.moves()).moves.length === 0);
    assert.equal(brokersOf(leader.configuration.voters), "1,2,3");
    assert.equal((await topic.send(2)).offset, 1);
  }));

test("the last broker of a needed rack is removed only with allowFewerDomains", () =>
  Scenario.run(
    async (scenario, { quire: { admin } }) => {
      scenario.join(4, { through: 1 });
      await scenario.until(async () => (await admin.broker(4)).alive);
      await assert.rejects(admin.planRemoval(3), /only 2 racks would remain/);
      await assert.rejects(admin.removeBroker(3), /only 2 racks would remain/);

      assert.match(
        (await admin.planRemoval(3, { allowFewerDomains: true })).notes.join(),
        /1 partition will be in fewer racks/,
      );
      await admin.removeBroker(3, { allowFewerDomains: true });
      assert.equal((await admin.waitForBroker(3)).state, "removed");
    },
    {},
    { racks: 3 },
  ));
