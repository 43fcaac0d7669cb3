/** The same load on three machines with one process each, and on three with four. All share the cores of this one. */
import { sumOf } from "../../../src/base/algorithms/sum-of.ts";
import { RecordValues } from "../../../src/tools/bench/workers/record-values.ts";
import type { Client } from "../builds.ts";
import { BROKERS, startCluster } from "../cluster.ts";
import type { Scenario, Setup } from "../scenario.ts";

const PROCESSES = 4;
const PARTITIONS = 48;
const WARM_UP_SECONDS = 20;
const TURN_SECONDS = 8;
/** The clients of each part, and the records that each has under way. */
const LOADS = { bulk: { clients: 2, underWay: 10_000 }, awaited: { clients: 64, underWay: 1 } } as const;
type Part = keyof typeof LOADS;

/** Returns a function that runs a part, and returns the CPU time of each broker for one record, in µs. */
async function startMachines(setup: Setup, processes: number) {
  const { connect, bytes } = (await import(setup.build.client)) as Client;
  const cluster = await startCluster(setup, {
    brokers: BROKERS * processes,
    flagsOf: (nodeId) => ["--machine", `machine-${(nodeId - 1) % BROKERS}`],
  });
  const { name } = await cluster.createTopic("load", { partitions: PARTITIONS });
  const connections = await Promise.all(
    Array.from({ length: setup.isSmoke ? 2 : LOADS.awaited.clients }, () =>
      connect({ brokers: cluster.local.addresses }),
    ),
  );
  const value = new RecordValues(1_024).create(0);
  return async (part: Part, seconds: number): Promise<number[]> => {
    const { clients, underWay } = LOADS[part];
    const records: Uint8Array[] = Array(underWay).fill(value);
    let count = 0;
    await cluster.probes.startPhase();
    const endMs = performance.now() + 1_000 * seconds;
    const senders = connections.slice(0, clients).map(async (quire) => {
      const topic = quire.topic(name, { serializer: bytes });
      do {
        await Promise.all(records.map((record) => topic.send(record)));
        count += underWay;
      } while (performance.now() < endMs);
    });
    await Promise.all(senders);
    return [...(await cluster.probes.figures()).values()].map(({ cpuSeconds }) => (1e6 * cpuSeconds) / count);
  };
}

export const machines: Omit<Scenario, "title"> = {
  parts: Object.keys(LOADS),
  async load(setup) {
    const [one, several] = [await startMachines(setup, 1), await startMachines(setup, setup.isSmoke ? 2 : PROCESSES)];
    for (const run of [one, several])
      for (const part of Object.keys(LOADS)) await run(part as Part, setup.warmUpSeconds ?? WARM_UP_SECONDS);
    return async (part) => {
      const seconds = setup.turnSeconds ?? TURN_SECONDS;
      const [ofOne, ofSeveral] = [await one(part as Part, seconds), await several(part as Part, seconds)];
      const [oneUs, severalUs] = [sumOf(ofOne, (us) => us), sumOf(ofSeveral, (us) => us)];
      return {
        "CPU with four processes, times that with one": severalUs / oneUs,
        "CPU of all brokers with one process, µs per record": oneUs,
        "CPU of all brokers with four processes, µs per record": severalUs,
        "CPU of the busiest process, times the mean": Math.max(...ofSeveral) / (severalUs / ofSeveral.length),
      };
    };
  },
};
