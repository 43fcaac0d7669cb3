/**
 * Measures whether a record costs the brokers more when its topic has more partitions. The topics take short turns in one cluster, because the speed of a machine
 * changes by more than the measured difference within a minute.
 */
import { bytes, type Topic } from "../../src/client/index.js";
import { cpuSeconds, pidsOf, printRounds, repeat } from "./figures.js";
import { withCluster } from "./with-cluster.js";

/** Two partitions for each of two, four, eight and 32 brokers. */
const PARTITIONS = [4, 8, 16, 64];
const ROUNDS = { warmUp: 5, measured: 15 };
const VALUES = Array<Uint8Array>(500_000).fill(Buffer.alloc(100));

async function sendAndRead(topic: Topic<Uint8Array>): Promise<void> {
  const reader = topic.read({ from: "latest" });
  await reader.started();
  const read = async (): Promise<void> => {
    let records = 0;
    for await (const batch of reader.batches()) {
      records += batch.size;
      if (records === VALUES.length) return;
    }
  };
  await Promise.all([topic.sendAll(VALUES), read()]);
}

export function measureMorePartitions(): Promise<void> {
  return withCluster(async ({ cluster, quire }) => {
    const topicOf = (partitions: number): Topic<Uint8Array> => quire.topic(`partitions-${partitions}`, { serializer: bytes });
    for (const partitions of PARTITIONS) await topicOf(partitions).create({ partitions });
    const rounds = await repeat(ROUNDS.warmUp, ROUNDS.measured, async (at) => {
      const costsUs = new Map<number, number>();
      for (const partitions of at % 2 === 0 ? PARTITIONS : PARTITIONS.toReversed()) {
        const before = cpuSeconds(pidsOf(cluster));
        await sendAndRead(topicOf(partitions));
        costsUs.set(partitions, ((cpuSeconds(pidsOf(cluster)) - before) * 1e6) / VALUES.length);
      }
      return PARTITIONS.map((partitions) => costsUs.get(partitions) ?? Number.NaN);
    });
    printRounds(`${PARTITIONS[0]} partitions: processor time of all brokers, µs per record`, rounds, ([fewest = Number.NaN]) => fewest);
    for (const [at, partitions] of [...PARTITIONS.entries()].slice(1)) {
      printRounds(`${partitions} partitions: times that`, rounds, (costsUs) => (costsUs[at] ?? Number.NaN) / (costsUs[0] ?? Number.NaN));
    }
  });
}
