/** Rollbacks whose witnesses have a quorum of their own, while the restored broker reaches only another broker. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { METADATA_REPLICA_SET } from "../../../src/base/ids.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

const name = ({ nodeId }: SimBroker) => `b${nodeId}`;
const metadataOf = ({ replicas }: SimBroker) => replicas?.get(METADATA_REPLICA_SET);
const controllerOf = (all: readonly SimBroker[]) => all.find((broker) => metadataOf(broker)?.serving);
const hasSetAside = ({ disk }: SimBroker) => disk.paths().some((path) => path.includes("lost-records"));

/**
 * Restores the last broker, which then follows the one broker that has missed its latest stamps. Heals the network, and
 * returns what the three witnesses do in the next minute.
 */
async function witnessesAfterRollback(scenario: Scenario, { quire }: ScenarioClient, all: readonly SimBroker[]) {
  const { faults } = scenario.network;
  const unaware = controllerOf(all) ?? assert.fail();
  const victim = all.findLast((broker) => broker !== unaware) ?? assert.fail();
  const witnesses = all.filter((broker) => broker !== unaware && broker !== victim);
  const snapshot = victim.disk.copy();
  faults.partition([name(unaware)], [name(victim)]);
  await quire.topic("later").create({ partitions: 1, replicas: 1 });
  await scenario.sleep(1.2 * SECOND_MS);
  victim.process?.die();
  victim.disk.restore(snapshot);
  await scenario.sleep(5 * SECOND_MS);

  faults.heal();
  faults.partition([name(victim)], witnesses.map(name));
  // A controller with a broken link may have handed over.
  await scenario.until(async () => {
    const { replicaId } = metadataOf(unaware) ?? assert.fail();
    const controller = controllerOf(all);
    if (controller !== undefined && controller !== unaware) await metadataOf(controller)?.transfer(replicaId);
    return controller === unaware;
  });
  victim.start();
  await scenario.until(() => victim.routing?.view.ready);
  await scenario.sleep(2 * SECOND_MS);
  unaware.process?.die();
  await scenario.until(() => controllerOf(witnesses));
  unaware.start();
  await scenario.sleep(5 * SECOND_MS);

  faults.heal();
  const runs = witnesses.map(({ routing }) => new Set([routing]));
  for (let step = 0; step < 600; step++) {
    await scenario.sleep(100);
    for (const [at, { routing }] of witnesses.entries()) if (routing) runs[at]?.add(routing);
  }
  return { restarts: runs.map(({ size }) => size - 1), gaveWay: witnesses.filter(hasSetAside).length };
}

for (const seed of [1, 3]) {
  test(`a restored learner of the metadata makes no voter give up its log (seed ${seed})`, () =>
    Scenario.run(
      async (scenario, client) => {
        const all = [...scenario.brokers, scenario.join(4, { through: 1 })];
        await scenario.sleep(5 * SECOND_MS);
        all.push(scenario.join(5, { through: 1 }));
        await scenario.sleep(20 * SECOND_MS);

        assert.deepEqual(await witnessesAfterRollback(scenario, client, all), { restarts: [0, 0, 0], gaveWay: 0 });

        assert.ok(all.every(({ routing }) => routing?.view.ready));
        await client.quire.topic("new").create({ partitions: 1, replicas: 5 });
      },
      {},
      { seed },
    ));

  test(`witnesses that are most of the voters start again only once (seed ${seed})`, () =>
    Scenario.run(
      async (scenario, client) => {
        const { restarts, gaveWay } = await witnessesAfterRollback(scenario, client, scenario.brokers);

        assert.deepEqual([Math.max(...restarts), gaveWay], [1, 3]);
      },
      {},
      { seed, founders: 5 },
    ));
}
