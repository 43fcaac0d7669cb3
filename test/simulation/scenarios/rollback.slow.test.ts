import assert from "node:assert/strict";
import { test } from "node:test";
import { isHealthy } from "../../../src/cli/status/critical-problems.ts";
import type { DiskCopy } from "../disk/sim-disk.ts";
import { FollowProgram } from "./follow-program.ts";
import { RollbackStage, TOPICS } from "./rollback-stage.ts";
import { numbers, Scenario, SECOND_MS } from "./scenario.ts";

/** Takes a snapshot of the victim while a broker is away. Only the victim and the witness get records 10 to 19. */
async function writeAfterSnapshot(stage: RollbackStage): Promise<DiskCopy> {
  await stage.send(10);
  await stage.stop(stage.absent);
  await stage.scenario.sleep(3 * SECOND_MS);
  const snapshot = stage.victim.disk.copy();
  await stage.send(10);
  return snapshot;
}

/** Lets the victim and the formerly absent broker continue from the snapshot, with records 100 to 102. */
async function continueWithoutWitness(stage: RollbackStage, snapshot: DiskCopy): Promise<void> {
  stage.victim.disk.restore(snapshot);
  stage.victim.start();
  stage.absent.start();
  // The former producer would notice that its sequence has gone back.
  await stage.quire.close();
  stage.quire = (await stage.scenario.connect()).quire;
  stage.sent = 100;
  await stage.send(3);
}

const AFTER_FORK = [...numbers(10), 100, 101, 102];

async function assertLossIsNamed(stage: RollbackStage): Promise<void> {
  await stage.untilComplete();
  await stage.assertOnAllReplicas(AFTER_FORK);
  const losses = await stage.losses();
  for (const topic of TOPICS) {
    const loss = losses.find(({ summary }) => summary.endsWith(`has lost offsets 10 to 19 of ${topic}/0`));
    assert.equal(loss?.severity, "critical", JSON.stringify(losses));
    const [folder] = /\/data\/lost-records\/[\d-]+/.exec(loss.remedy) ?? [];
    const kept = stage.witness.disk.paths().filter((path) => path.startsWith(`${folder}/`) && path.endsWith(".log"));
    const bytes = Buffer.concat(kept.map((path) => stage.witness.disk.read(path)));
    for (const id of [10, 19]) assert.ok(bytes.includes(`{"id":${id},`), `record ${id} of ${topic} is kept`);
  }
  assert.ok(!losses.some(({ summary }) => summary.includes("jobs/0")), "a topic without lost records is not named");
}

for (const order of ["with the others", "before the others"]) {
  test(`a restored folder whose broker starts ${order} loses nothing`, () =>
    RollbackStage.run(async (stage) => {
      const { victim, witness, absent, scenario } = stage;
      const snapshot = await writeAfterSnapshot(stage);
      await stage.stop(victim, witness);
      victim.disk.restore(snapshot);
      victim.start();
      if (order === "before the others") await scenario.sleep(5 * SECOND_MS);
      witness.start();
      await scenario.sleep(200);
      absent.start();
      await stage.untilComplete();
      await stage.assertOnAllReplicas(numbers(20));
      assert.deepEqual(await stage.losses(), []);
    }));
}

test("a broker that knows less gets no vote while the answer of a slow witness is on its way", () =>
  RollbackStage.run(async (stage) => {
    const { victim, witness, absent, scenario } = stage;
    const snapshot = await writeAfterSnapshot(stage);
    await stage.stop(victim);
    victim.disk.restore(snapshot);
    scenario.network.faults.partition(["b1"], ["b3"]);
    scenario.network.faults.delay("b1", "b2", 150);
    scenario.network.faults.delay("b2", "b1", 150);
    absent.start();
    await scenario.sleep(3 * SECOND_MS);
    victim.start();
    await scenario.sleep(10 * SECOND_MS);
    scenario.network.faults.endAll();
    await stage.untilComplete();
    await stage.assertOnAllReplicas(numbers(20));
    assert.ok(!witness.disk.paths().some((path) => path.includes("lost-records")));
  }));

test("a topic that was created after the snapshot keeps its records", () =>
  RollbackStage.run(async (stage) => {
    const { victim, witness, absent, quire } = stage;
    const snapshot = victim.disk.copy();
    await quire.topic("later").create({ partitions: 1, replicas: 3 });
    await stage.untilComplete();
    await stage.send(1);
    await stage.stop(absent);
    await quire.topic("later").send({ id: 7 });
    await stage.stop(victim, witness);
    victim.disk.restore(snapshot);
    victim.start();
    absent.start();
    await stage.scenario.sleep(20 * SECOND_MS);
    witness.start();
    await stage.untilComplete();
    await stage.assertOnAllReplicas([7], ["later"]);
  }));

test("a witness that returns too late keeps its records aside, and a problem names them until they are deleted", () =>
  RollbackStage.run(async (stage) => {
    const { victim, witness } = stage;
    const snapshot = await writeAfterSnapshot(stage);
    await stage.stop(victim, witness);
    await continueWithoutWitness(stage, snapshot);
    witness.start();
    await assertLossIsNamed(stage);
    await stage.stop(witness);
    witness.start();
    await assertLossIsNamed(stage);
    witness.disk.removeFolder("/data/lost-records");
    assert.deepEqual(await stage.losses(), []);
  }));

test("the status calls no cluster healthy from the moment at which a late witness returns", () =>
  RollbackStage.run(async (stage) => {
    const { victim, witness, scenario } = stage;
    const snapshot = await writeAfterSnapshot(stage);
    await stage.stop(victim, witness);
    await continueWithoutWitness(stage, snapshot);
    witness.start();
    for (const endMs = scenario.nowMs + 15 * SECOND_MS; scenario.nowMs < endMs; await scenario.sleep(200))
      assert.ok(!isHealthy(await stage.quire.status()));
  }));

test("a witness that was cut off exchanges nothing with the other survivor before it has set its records aside", () =>
  RollbackStage.run(async (stage) => {
    const { victim, scenario } = stage;
    const { faults } = scenario.network;
    const snapshot = await writeAfterSnapshot(stage);
    faults.partition(["b1"], ["b2", "b3", "client-1", "client-2"]);
    victim.process?.die();
    await continueWithoutWitness(stage, snapshot);
    faults.heal();
    faults.partition(["b1"], ["b2"]);
    await scenario.sleep(15 * SECOND_MS);
    faults.heal();
    await assertLossIsNamed(stage);
  }));

test("a running witness calls no topic missing while it copies the metadata again", () =>
  RollbackStage.run(async (stage) => {
    const { victim, witness, scenario } = stage;
    const snapshot = await writeAfterSnapshot(stage);
    await stage.quire.topic("lost").create({ partitions: 1, replicas: 2 });
    const follower = new FollowProgram(scenario, witness);
    await scenario.sleep(3 * SECOND_MS);
    scenario.network.faults.partition(["b1"], ["b2", "b3", "client-1", "client-2"]);
    victim.process?.die();
    await continueWithoutWitness(stage, snapshot);

    scenario.network.faults.heal();
    await stage.untilComplete();

    await stage.quire.topic("jobs").send(1);
    await scenario.until(() => follower.refusal ?? follower.values.length);
    assert.deepEqual([follower.refusal, follower.values], [undefined, [1]]);
    const summaries = (await stage.losses()).map(({ summary }) => summary).join("\n");
    assert.match(summaries, /may have lost its latest changes to the cluster metadata/);
  }));

test("a topic that only the late witness knows is set aside, and its id serves a new topic", () =>
  RollbackStage.run(async (stage) => {
    const { victim, witness, quire } = stage;
    const snapshot = await writeAfterSnapshot(stage);
    await quire.topic("lost").create({ partitions: 1, replicas: 2 });
    await quire.topic("lost").send({ id: 1 });
    await stage.scenario.sleep(3 * SECOND_MS);
    await stage.stop(victim, witness);
    await continueWithoutWitness(stage, snapshot);
    witness.start();
    await stage.untilComplete();
    await stage.quire.topic("new").create({ partitions: 1, replicas: 3 });
    await stage.quire.topic("new").send({ id: 2 });
    await stage.untilComplete();
    await stage.assertOnAllReplicas([2], ["new"]);
    await stage.scenario.sleep(30 * SECOND_MS);
    const summaries = (await stage.losses()).map(({ summary }) => summary).join("\n");
    assert.match(summaries, /lost offsets 0 to 0 of lost\/0/);
    assert.match(summaries, /may have lost its latest changes to the cluster metadata/);
  }));

test("a partition without other replicas continues after a rollback, and a problem says so", () =>
  RollbackStage.run(async (stage) => {
    const { victim, quire } = stage;
    const single = quire.topic<{ id: number }>("single");
    await single.create({ partitions: 3, replicas: 1 });
    const partition = (await single.partitions()).findIndex(({ leader }) => leader === victim.nodeId);
    await single.send({ id: 0 }, { partition });
    await stage.send(1);
    const snapshot = victim.disk.copy();
    await single.send({ id: 1 }, { partition });
    await stage.send(1);
    await stage.stop(victim);
    victim.disk.restore(snapshot);
    victim.start();
    await stage.untilComplete();
    await (await stage.scenario.connect()).quire.topic("single").send({ id: 2 }, { partition });
    assert.deepEqual(await stage.ids("single"), [0, 2]);
    const summaries = (await stage.losses()).map(({ summary }) => summary);
    assert.deepEqual(summaries, [
      `A data folder went back in time, and the cluster may have lost the latest records of single/${partition}`,
    ]);
  }));

test("snapshots of all stopped brokers are no rollback", () =>
  RollbackStage.run(async (stage) => {
    const { brokers } = stage.scenario;
    await stage.send(5);
    await stage.stop(...brokers);
    const snapshots = brokers.map(({ disk }) => disk.copy());
    for (const broker of brokers) broker.start();
    await stage.send(5);
    await stage.stop(...brokers);
    for (const [at, broker] of brokers.entries()) broker.disk.restore(snapshots[at] as DiskCopy);
    for (const broker of brokers) broker.start();
    await stage.untilComplete();
    await stage.assertOnAllReplicas(numbers(5));
    assert.deepEqual(await stage.losses(), []);
  }));

test("a killed witness names topics that only its log knows, and keeps those that the cluster still has", () =>
  RollbackStage.run(async (stage) => {
    const { victim, witness, quire } = stage;
    await quire.topic("single").create({ partitions: 3, replicas: 1 });
    const partition = (await quire.topic("single").partitions()).findIndex(({ leader }) => leader === witness.nodeId);
    await quire.topic("single").send({ id: 5 }, { partition });
    const snapshot = await writeAfterSnapshot(stage);
    witness.process?.die();
    await stage.stop(victim);
    await continueWithoutWitness(stage, snapshot);
    witness.start();
    await assertLossIsNamed(stage);
    assert.deepEqual(await stage.ids("single"), [5]);
  }));

test("a broker that has caught up from the witness is a witness too", () =>
  RollbackStage.run(async (stage) => {
    const { victim, witness, absent, scenario } = stage;
    const snapshot = await writeAfterSnapshot(stage);
    await stage.stop(victim);
    absent.start();
    await stage.send(1);
    await stage.stop(witness);
    victim.disk.restore(snapshot);
    victim.start();
    await scenario.sleep(15 * SECOND_MS);
    witness.start();
    await stage.untilComplete();
    await stage.assertOnAllReplicas(numbers(21));
    assert.deepEqual(await stage.losses(), []);
  }));

test("a restored sole voter of the metadata waits for its witness, which keeps the newer topics", () =>
  Scenario.run(
    async (scenario, { quire }) => {
      const victim = scenario.brokers[0] ?? assert.fail();
      const witness = scenario.join(4, { through: 1 });
      await scenario.until(() => witness.routing?.view.ready);
      await scenario.sleep(3 * SECOND_MS);
      const snapshot = victim.disk.copy();
      await quire.topic("newer").create({ partitions: 1, replicas: 2 });
      await quire.topic("newer").send(1);
      await scenario.sleep(3 * SECOND_MS);
      victim.process?.die();
      victim.disk.restore(snapshot);
      scenario.network.faults.delay("b4", "b1", 150);
      victim.start();
      await scenario.sleep(20 * SECOND_MS);
      assert.ok(!witness.disk.paths().some((path) => path.includes("lost-records")));
      assert.ok(witness.routing?.view.topic("newer") !== undefined);
    },
    { replicas: 1 },
    { founders: 1 },
  ));
