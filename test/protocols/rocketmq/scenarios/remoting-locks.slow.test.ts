import assert from "node:assert/strict";
import { test } from "node:test";
import type { OffsetCommit } from "../../../../src/core/broker/group-offsets/group-offsets-port.ts";
import { assertBetween, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import type { GroupConsumer } from "../support/group-consumer.ts";
import { type GroupScene, runGroupScenario } from "./group-scenario.ts";

/** Asks for queue 0 every second, and returns the seconds until it is locked. */
async function secondsUntilLocked({ scenario }: GroupScene, consumer: GroupConsumer): Promise<number> {
  const startMs = scenario.nowMs;
  while (String(await consumer.lock(0)) !== "0") {
    assert.ok(scenario.nowMs - startMs < 100 * SECOND_MS, "the lock ends");
    await scenario.sleep(SECOND_MS);
  }
  return (scenario.nowMs - startMs) / SECOND_MS;
}

test("a queue has one owner, a renewal writes nothing, and the next owner continues after the one-way offsets", (context) =>
  runGroupScenario(async ({ scenario, consumer, edges, group, fill }) => {
    await fill(0, 9);
    const [a, b] = [await consumer("a").join(), await consumer("b", { nodeId: edges[1].nodeId }).join()];
    const [ofA, ofB] = await Promise.all([a.lock(0, 7), b.lock(0)]);
    assert.deepEqual([...ofA, ...ofB], [0]);
    const [owner, next] = ofA.length > 0 ? [a, b] : [b, a];
    assert.equal(await owner.offset(0), 0);
    await scenario.sleep(SECOND_MS);
    const [version, notices] = [group()?.version, next.notices];
    assert.deepEqual([await owner.lock(0), await next.lock(0), group()?.version], [[0], [], version]);
    await next.unlock(0);
    assert.notEqual(await next.commit(0, 9), 0);
    const { dataPlane } = scenario.leader?.routing ?? assert.fail();
    const commit = dataPlane.commitOffset.bind(dataPlane);
    context.mock.method(dataPlane, "commitOffset", (given: OffsetCommit) =>
      scenario.sleep(200).then(() => commit(given)),
    );
    for (const offset of [1, 2, 3, 4]) owner.update(0, offset);
    await owner.unlock(0);
    assert.deepEqual([await next.lock(0), await next.offset(0)], [[0], 4]);
    await scenario.sleep(SECOND_MS);
    await next.unlock(0);
    await scenario.until(() => next.notices > notices, SECOND_MS);
    // A stopping consumer sends its last offset after its unlock. A former owner cannot move it back.
    assert.deepEqual([await next.commit(0, 6), await owner.commit(0, 4), await owner.offset(0)], [0, 0, 6]);
  }));

test("a closed connection hides its member at once, but its lock lasts for 60 s after the last renewal", () =>
  runGroupScenario(async (scene) => {
    const { scenario, consumer, group } = scene;
    const [a, b] = [await consumer("a").join(), await consumer("b").join()];
    await a.lock(0);
    await scenario.sleep(20 * SECOND_MS);
    await a.lock(0);
    a.client.close();
    await scenario.until(async () => String(await b.members()) === "b", SECOND_MS);
    assertBetween(await secondsUntilLocked(scene, b), 59, 63);
    assert.equal(group()?.members.size, 1);
  }));

const faults: Readonly<Record<string, (scene: GroupScene) => void>> = {
  dies: ({ controller }) => controller.process?.die(),
  stops: ({ controller }) => controller.stop(),
};
for (const [fault, begin] of Object.entries(faults)) {
  test(`when the coordinator ${fault}, its successor renews the locks, and ends the others after a whole period`, () =>
    runGroupScenario(async (scene) => {
      const { scenario, consumer } = scene;
      const [a, b, c] = [await consumer("a").join(), await consumer("b").join(), await consumer("c").join()];
      assert.deepEqual([await a.lock(0), await c.lock(1)], [[0], [1]]);
      await scenario.sleep(40 * SECOND_MS);
      await a.lock(0);
      begin(scene);
      await scenario.sleep(SECOND_MS);
      assert.deepEqual([await b.lock(0, 1), await c.lock(1), await b.members()], [[], [1], ["a", "b", "c"]]);
      assertBetween(await secondsUntilLocked(scene, b), 58, 65);
    }));
}

test("a coordinator that is cut off renews nothing, although it still believes to be the controller", () =>
  runGroupScenario(async (scene) => {
    const { scenario, consumer, controller, edges } = scene;
    const [a, b] = [await consumer("a", { nodeId: controller.nodeId }).join(), await consumer("b").join()];
    await a.lock(0);
    scenario.network.faults.partition(
      [controller.machine.name],
      edges.map(({ machine }) => machine.name),
    );
    assert.equal(typeof (await a.lock(0)), "string");
    assertBetween(await secondsUntilLocked(scene, b), 45, 70);
    scenario.network.faults.heal();
    await scenario.until(async () => Array.isArray(await a.lock()));
    assert.deepEqual(await a.lock(0), []);
  }));

test("a frozen coordinator neither renews a lock that has moved nor ends one that its successor has renewed", () =>
  runGroupScenario(async (scene) => {
    const { scenario, consumer, controller } = scene;
    const [a, b] = [await consumer("a", { nodeId: controller.nodeId }).join(), await consumer("b").join()];
    await a.lock(0);
    controller.process?.pause();
    const late = a.lock(0);
    assertBetween(await secondsUntilLocked(scene, b), 60, 75);
    controller.process?.resume();
    assert.notDeepEqual(await late, [0]);
    await scenario.sleep(5 * SECOND_MS);
    assert.deepEqual([await a.lock(0), await b.lock(0)], [[], [0]]);
  }));

test("a broker that coordinates again does not count from the times of its former turn", () =>
  runGroupScenario(async (scene) => {
    const { scenario, consumer, group, controller } = scene;
    const [a, b] = [await consumer("a").join(), await consumer("b").join()];
    await a.lock(0);
    await scenario.sleep(50 * SECOND_MS);
    // The change stands for a successor that has renewed the lock, and has lost its office before the next check.
    const before = group() ?? assert.fail();
    const { version, coordinator, strategy } = before;
    const change = { group: "Billing", version, coordinator, strategy, nowMs: 0, protocol: "rocketmq" };
    await controller.routing?.groupsAdmin.changeGroup(change, before);
    assertBetween(await secondsUntilLocked(scene, b), 60, 64);
  }));

test("an unlock and an offset that a frozen broker delivers late do not affect the renewed lock", () =>
  runGroupScenario(async ({ scenario, consumer, edges, fill }) => {
    await fill(0, 9);
    const [a, b] = [await consumer("a").join(), await consumer("b", { nodeId: edges[1].nodeId }).join()];
    await a.lock(0);
    edges[0].process?.pause();
    a.update(0, 2);
    const late = a.unlock(0);
    a.moveTo(edges[1].nodeId);
    await scenario.sleep(5 * SECOND_MS);
    assert.deepEqual([await a.lock(0), await a.commit(0, 5)], [[0], 0]);
    edges[0].process?.resume();
    await late;
    await scenario.sleep(20 * SECOND_MS);
    assert.deepEqual([await b.lock(0), await a.lock(0), await a.offset(0)], [[], [0], 5]);
  }));

test("a new coordinator keeps a lock of its predecessor despite a late request and its unlock", () =>
  runGroupScenario(async ({ scenario, consumer, controller, edges }) => {
    const [a, b] = [await consumer("a").join(), await consumer("b", edges[1]).join()];
    // The network delays these two requests until the client has locked the queue again, and the controller has died.
    const slow = a.client.socket;
    slow.cork();
    const late = [a.lock(0), a.unlock(0)];
    a.moveTo(edges[1].nodeId);
    assert.deepEqual(await a.lock(0), [0]);
    controller.process?.die();
    await scenario.sleep(5 * SECOND_MS);
    slow.uncork();
    await Promise.all(late);
    await scenario.sleep(25 * SECOND_MS);
    assert.deepEqual(await b.lock(0), []);
  }));

test("members, locks and offsets outlast a restart of all brokers, after which an unlock only shortens its lock", () =>
  runGroupScenario(async (scene) => {
    const { scenario, consumer, fill } = scene;
    await fill(0, 9);
    const [a, b] = [await consumer("a").join(), await consumer("b").join()];
    await a.lock(0);
    await a.commit(0, 3);
    for (const broker of scenario.brokers) broker.process?.die();
    await scenario.sleep(200 * SECOND_MS);
    for (const broker of scenario.brokers) broker.start();
    await scenario.sleep(5 * SECOND_MS);
    for (const each of [a, b]) each.moveTo(1);
    assert.deepEqual([await b.members(), await b.lock(0), await b.offset(0)], [["a", "b"], [], 3]);
    // The new connection names its client only with the unlock.
    a.update(0, 4);
    await scenario.sleep(SECOND_MS);
    await a.unlock(0);
    assertBetween(await secondsUntilLocked(scene, b), 28, 37);
    assert.equal(await b.offset(0), 4);
  }));

test("a topic that is created again has no locks, and is read from its beginning", () =>
  runGroupScenario(async ({ scenario, consumer, topic, group, fill }) => {
    await fill(0, 5, 1);
    const [a, b] = [await consumer("a").join(), await consumer("b").join()];
    assert.deepEqual([await a.lock(0), await a.offset(0)], [[0], 5]);
    await a.leave();
    await topic.delete();
    await scenario.until(() => group()?.members.size === 1, 3 * SECOND_MS);
    assert.deepEqual(await b.lock(0), []);
    await topic.create({ partitions: 1 });
    await b.client.send("jobs", "1");
    assert.deepEqual([await b.lock(0), await b.offset(0)], [[0], 0]);
  }));
