import assert from "node:assert/strict";
import { test } from "node:test";
import { METADATA_REPLICA_SET } from "../../../src/base/ids.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { Scenario, SECOND_MS } from "./scenario.ts";

const isCurrent = ({ replicas }: SimBroker): boolean => replicas?.get(METADATA_REPLICA_SET)?.current === true;

test("brokers find their cluster when no founder is left: after a power loss of all, after a long absence, and when they are new", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    await topic.send(1);
    const absent = scenario.join(4, { through: 1 });
    await scenario.until(() => isCurrent(absent));
    absent.machine.losePower();
    const successors = [5, 6, 7].map((nodeId) => scenario.join(nodeId, { through: 1 }));
    await scenario.until(() => successors.every(isCurrent));
    const dead = scenario.brokers[2] as SimBroker;
    dead.machine.losePower();
    for (const founder of [3, 2, 1]) {
      await quire.admin.removeBroker(founder, { successor: founder + 4 });
      await quire.admin.waitForBroker(founder);
    }
    await scenario.until(() => scenario.removed.length === 2);

    // The snapshots of these brokers name only the founders.
    for (const { machine } of successors) machine.losePower();
    await scenario.sleep(SECOND_MS);
    for (const broker of successors) broker.start();
    assert.equal((await topic.send(2)).offset, 1);

    // Broker 4 knows no broker that still exists, and broker 8 starts with the founding record.
    absent.start();
    const late = scenario.join(8, { through: 6 });
    await scenario.until(() => isCurrent(absent) && isCurrent(late));

    dead.start();
    await scenario.until(() => scenario.removed.includes(3));
    const { brokers } = await quire.cluster();
    assert.deepEqual(
      brokers.map(({ nodeId, alive }) => [nodeId, alive]),
      [4, 5, 6, 7, 8].map((nodeId) => [nodeId, true]),
    );
  }));

function restartEmpty(broker: SimBroker): void {
  broker.process?.die();
  broker.disk.wipe();
  broker.start();
}

test("removed founders with empty folders and without join enter their cluster again, and create no second one", () =>
  Scenario.run(
    async (scenario, { quire, topic }) => {
      await topic.send(1);
      const { clusterId } = await quire.cluster();
      const successors = [4, 5, 6].map((nodeId) => scenario.join(nodeId, { through: 1 }));
      await scenario.until(() => successors.every(isCurrent));
      for (const founder of [1, 2, 3]) await quire.admin.removeBroker(founder, { successor: founder + 3 });
      await scenario.until(() => scenario.removed.length === 3);

      for (const founder of scenario.brokers) restartEmpty(founder);
      await scenario.until(() => scenario.brokers.every(isCurrent));

      // This client knows only the addresses of the founders.
      const later = await scenario.connect();
      assert.equal((await later.quire.cluster()).clusterId, clusterId);
      assert.equal((await later.topic.send(2)).offset, 1);
    },
    {},
    { listensForCalls: true },
  ));

test("founders that have all lost their disks create no second cluster beside a broker that has no quorum", () =>
  Scenario.run(
    async (scenario) => {
      const survivor = scenario.join(4, { through: 1 });
      await scenario.until(() => isCurrent(survivor));

      for (const founder of scenario.brokers) restartEmpty(founder);
      await scenario.sleep(10 * SECOND_MS);
      survivor.process?.die();
      await scenario.sleep(10 * SECOND_MS);

      assert.deepEqual(
        scenario.brokers.map(({ isRunning, replicas }) => [isRunning, replicas === undefined]),
        scenario.brokers.map(() => [true, true]),
      );
    },
    {},
    { listensForCalls: true },
  ));
