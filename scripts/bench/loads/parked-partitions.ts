/** Fills many partitions with one record each, lets them rest, and kills and starts all brokers. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "../builds.ts";
import { type Cluster, startCluster } from "../cluster.ts";
import { readHoldings } from "../holdings.ts";
import { type Figures, forEachNumber, type Load, quantile } from "../scenario.ts";

const PARTITIONS_PER_TOPIC = 500;
const SENDS_AT_ONCE = 250;
const SAMPLES = 50;
const RECORD = Buffer.alloc(100);

export const parkedPartitions: Load = async (setup) => async () => {
  const { bytes, connect } = (await import(setup.build.client)) as Client;
  const count = setup.partitions ?? (setup.isSmoke ? 10 : 50_000);
  const restMs = 1_000 * (setup.turnSeconds ?? 30);
  await using cluster = await startCluster(setup, { withHoldings: true });
  const nameOf = (number: number): string => `idle-${Math.floor(number / PARTITIONS_PER_TOPIC)}`;
  const send = (quire: Cluster["quire"], number: number) =>
    quire.topic(nameOf(number), { serializer: bytes }).send(RECORD, { partition: number % PARTITIONS_PER_TOPIC });

  const fillSeconds = await secondsOf(async () => {
    for (let first = 0; first < count; first += PARTITIONS_PER_TOPIC) {
      const partitions = Math.min(PARTITIONS_PER_TOPIC, count - first);
      await cluster.quire.topic(nameOf(first)).create({ partitions });
      await forEachNumber(partitions, SENDS_AT_ONCE, (at) => send(cluster.quire, first + at));
    }
  });
  const filled = await rest(cluster, "filled", restMs);

  const { brokers, addresses } = cluster.local;
  for (const broker of brokers) broker.signal("SIGKILL");
  await Promise.all(brokers.map((broker) => broker.gone()));
  const restartSeconds = await secondsOf(async () => {
    await Promise.all(brokers.map((broker) => broker.start()));
    await using quire = await connect({ brokers: addresses });
    await Promise.all([0, Math.floor(count / 2), count - 1].map((number) => send(quire, number)));
  });
  const restarted = await rest(cluster, "restarted", restMs);

  const firstMs: number[] = [];
  for (let sample = 0; sample < SAMPLES; sample++)
    firstMs.push(1_000 * (await secondsOf(() => send(cluster.quire, Math.floor(((sample + 0.5) * count) / SAMPLES)))));
  return {
    "creating and filling, s": fillSeconds,
    ...filled,
    "from the start of all brokers to three records, s": restartSeconds,
    ...restarted,
    "first record to an idle partition: p50, ms": quantile(firstMs, 0.5),
    "first record to an idle partition: maximum, ms": quantile(firstMs, 1),
  };
};

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1_000;
}

/** Returns the figures of the worst broker, in the second of two periods without requests. */
async function rest(cluster: Cluster, step: string, restMs: number): Promise<Figures> {
  await sleep(restMs);
  await cluster.probes.startPhase();
  await sleep(restMs);
  const brokers = [...(await readHoldings(cluster.probes)).values()];
  const most = (numberOf: (broker: (typeof brokers)[number]) => number): number => Math.max(...brokers.map(numberOf));
  return {
    [`${step}: memory of a broker, MB`]: most(({ residentBytes }) => residentBytes / 1e6),
    [`${step}: live heap, MB`]: most(({ liveHeapBytes }) => liveHeapBytes / 1e6),
    [`${step}: CPU at rest, % of a core`]: most(({ cpuSeconds }) => (100 * cpuSeconds) / (restMs / 1_000)),
  };
}
