/** Measures the pauses that clients see while three brokers are upgraded and restarted one after the other. */
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../../src/cli/local/free-ports.js";
import { untilComplete } from "../../src/cli/status/until-complete.js";
import { connect, type Quire } from "../../src/client/index.js";
import { releasedVersion } from "../../test/support/released-version.js";
import { isWhole, MixedCluster, NODE_IDS } from "../../test/system/mixed-cluster.js";
import { inMs, printFigure } from "./figures.js";
import { SteadyLoad } from "./steady-load.js";

const TOPIC = "rolling";
const WAIT_MS_MAX = 120_000;
const POLL_MS = 200;
const CALM_MS = 3_000;

/** Prints the longest pause of any partition for each step. The last step of each round lasts until the preferred brokers lead again. */
export async function measureRolling(partitions: number): Promise<void> {
  const released = releasedVersion();
  const canUpgrade = typeof released !== "string";
  await using cluster = new MixedCluster(await freePorts(2 * NODE_IDS.length), canUpgrade ? released.program : "");
  await Promise.all(NODE_IDS.map((nodeId) => cluster.run(nodeId, canUpgrade ? "released" : "this")));
  await using quire = await connect({ brokers: cluster.addresses });
  await until(() => isWhole(quire));
  await quire.topic(TOPIC).create({ partitions, replicas: 3 });
  const load = new SteadyLoad(quire, TOPIC, partitions);
  await sleep(CALM_MS);
  const round = async (what: string, steps: readonly (() => Promise<unknown>)[]): Promise<void> => {
    const take = (): readonly [number, number] => [load.acknowledgements.takeLongestMs(), load.deliveries.takeLongestMs()];
    take();
    const pauses: (readonly [number, number])[] = [];
    for (const step of [...steps, () => until(() => arePreferredLeading(quire))]) {
      await step();
      pauses.push(take());
    }
    printFigure(`${what}: longest pause in acknowledgements`, pauses.map(([ms]) => inMs(ms)).join(", "));
    printFigure(`${what}: longest pause in deliveries`, pauses.map(([, ms]) => inMs(ms)).join(", "));
  };
  const each = (step: (nodeId: number) => Promise<void>): (() => Promise<void>)[] => NODE_IDS.map((nodeId) => () => step(nodeId));
  const restart = async (nodeId: number): Promise<void> => {
    await cluster.run(nodeId, "this");
    await untilComplete(quire, { timeoutMs: WAIT_MS_MAX });
  };
  const upgrade = async (nodeId: number): Promise<void> => {
    await cluster.run(nodeId, "this");
    // Brokers of the first release do not report whether their replicas are complete.
    await until(() => isWhole(quire));
    await sleep(CALM_MS);
  };
  await round(`${partitions} partitions, no restart`, [() => sleep(CALM_MS)]);
  if (canUpgrade) await round("upgrade from 0.1.0", [...each(upgrade), () => quire.raiseFeatureLevel()]);
  else printFigure("upgrade from 0.1.0", `skipped: ${released}`);
  await round("restart", each(restart));
  await load.stop();
  printFigure("errors in the producer and the consumer", [load.errors.length, ...new Set(load.errors.slice(0, 3))].join("; "));
}

const arePreferredLeading = async (quire: Quire): Promise<boolean> =>
  (await quire.topic(TOPIC).partitions()).every(({ leader, replicas }) => leader === replicas[0]);

async function until(condition: () => Promise<boolean>): Promise<void> {
  const deadlineMs = performance.now() + WAIT_MS_MAX;
  while (!(await condition())) {
    if (performance.now() > deadlineMs) throw new Error(`not reached within ${WAIT_MS_MAX} ms: ${condition.toString()}`);
    await sleep(POLL_MS);
  }
}
