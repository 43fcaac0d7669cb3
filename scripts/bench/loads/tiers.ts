/** The loads that show what tiered storage costs producers and readers, and what it saves when a broker is replaced. */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { sumOf } from "../../../src/base/algorithms/sum-of.ts";
import { KIB, MIB } from "../../../src/base/limits.ts";
import type { PartitionStatistics, Topic } from "../../../src/client/index.ts";
import { missingS3Server, S3Server } from "../../../test/support/s3-server.ts";
import { until } from "../../../test/support/until.ts";
import { withoutCloud } from "../../../test/support/without-cloud.ts";
import { type Cluster, startCluster } from "../cluster.ts";
import { cpuLabel } from "../costs.ts";
import { createFolder, startWorker } from "../programs.ts";
import { type Figures, type Load, perSecond, quantile, type Setup, type Turn } from "../scenario.ts";
import type { SlowStoreCalls } from "./slow-store-program.ts";

type Bytes = Topic<Uint8Array>;

const VALUE = randomBytes(KIB);
const LATENCY_MS = 50;
const TICK_MS = 5;

export const missingMinio = (_peer: unknown, { folderStore }: Setup): string | undefined =>
  folderStore ? undefined : missingS3Server("minio");

/** Starts a store that ends with the side, and returns the brokers' flags for it. */
async function startStore({ folderStore }: Setup, latencyMs = 0): Promise<string[]> {
  if (folderStore && latencyMs > 0) throw new Error("a folder has no latency; leave out --folder-store");
  if (folderStore) return ["--tiering-store", createFolder("store")];
  const server = await S3Server.start();
  process.once("exit", () => void server.kill());
  const proxy =
    latencyMs > 0 ? startWorker<SlowStoreCalls>(new URL("slow-store-program.ts", import.meta.url), "proxy") : undefined;
  Object.assign(
    withoutCloud(process.env),
    server.environment,
    proxy && { AWS_ENDPOINT_URL_S3: await proxy.call("listen", server.endpoint, latencyMs) },
  );
  return ["--tiering-store", "s3://backups/bench"];
}

/** A segment is as large as an object, so little remains on the disks. */
const segmentBytesOf = ({ isSmoke }: Setup): number => (isSmoke ? MIB : 32 * MIB);
const historyBytesOf = ({ megabytes, isSmoke }: Setup, usual: number): number =>
  1e6 * (megabytes ?? (isSmoke ? 8 : usual));

const createTopic = (cluster: Cluster, setup: Setup, name: "tiered" | "local", partitions: number): Promise<Bytes> =>
  cluster.createTopic(name, {
    partitions,
    settings: { segmentBytes: segmentBytesOf(setup), ...(name === "tiered" && { localRetentionMs: 1_000 }) },
  });

/** Returns the number of records. */
async function sendWhile(topic: Bytes, goesOn: (sentBytes: number) => boolean, value = VALUE): Promise<number> {
  let count = 0;
  function* values(): Generator<Buffer> {
    for (; goesOn(count * value.length); count++) yield value;
  }
  await topic.sendAll(values());
  return count;
}

/** Waits until the leaders have uploaded, checked and deleted their complete segments. */
async function untilOffloaded({ quire }: Cluster, setup: Setup, topic: Bytes): Promise<readonly PartitionStatistics[]> {
  const ends = await topic.offsets("latest");
  let partitions: readonly PartitionStatistics[] = [];
  await until(async () => {
    partitions = await quire.statistics().partitions(topic.name);
    return partitions.every(
      ({ partition, latest, logBytes = Number.NaN }) =>
        latest === ends.get(partition) && logBytes < segmentBytesOf(setup) + 4 * MIB,
    );
  }, "the history is only in the store");
  return partitions;
}

/** Returns a turn that measures two cases in alternating order, and divides the first by the second. */
export function besideEachOther<Case extends { readonly name: string }>(
  own: Case,
  other: Case,
  measure: (one: Case) => Promise<Figures>,
): Turn {
  const order = [own, other];
  return async () => {
    const figures = new Map<Case, Figures>();
    for (const one of order.reverse()) figures.set(one, await measure(one));
    const rows = Object.entries(figures.get(own) ?? {}).map(([label, value]) => {
      const compared = figures.get(other)?.[label] ?? Number.NaN;
      return {
        [`${label}: ${own.name}`]: value,
        [`${label}: ${other.name}`]: compared,
        [`${label}: ratio`]: value / compared,
      };
    });
    return Object.assign({}, ...rows);
  };
}

/** Sends at a fixed rate. Each wait counts from the time at which its records were due, so a stall cannot hide. */
async function steadyWaitsMs(topic: Bytes, recordsPerSecond: number, durationMs: number): Promise<number[]> {
  const [startMs, waits] = [performance.now(), [] as Promise<number>[]];
  for (let dueMs = startMs; dueMs < startMs + durationMs; dueMs += TICK_MS) {
    if (dueMs > performance.now()) await sleep(dueMs - performance.now());
    const sends = Array.from({ length: (recordsPerSecond * TICK_MS) / 1_000 }, () => topic.send(VALUE));
    waits.push(Promise.all(sends).then(() => performance.now() - dueMs));
  }
  return await Promise.all(waits);
}

export const tieredProduce: Load = async (setup) => {
  const cluster = await startCluster(setup, { flags: await startStore(setup) });
  const [tiered, local] = await Promise.all([
    createTopic(cluster, setup, "tiered", 3),
    createTopic(cluster, setup, "local", 3),
  ]);
  const flood = async (topic: Bytes, durationMs: number) => {
    const startMs = performance.now();
    const count = await sendWhile(topic, () => performance.now() < startMs + durationMs);
    const rate = perSecond(count, startMs);
    // The remaining uploads belong to this topic's costs, and must not slow the other one.
    if (topic === tiered) await untilOffloaded(cluster, setup, topic);
    return { count, figures: { rate } };
  };
  await flood(tiered, 1_000 * (setup.warmUpSeconds ?? 15));
  const phaseMs = (1_000 * (setup.turnSeconds ?? 32)) / 4;
  return besideEachOther(tiered, local, async (topic) => {
    const waitsMs = await steadyWaitsMs(topic, setup.isSmoke ? 400 : 20_000, phaseMs);
    const { rate = Number.NaN, [cpuLabel("record")]: cpuUs = Number.NaN } = await cluster.meter("record")(() =>
      flood(topic, phaseMs),
    );
    return {
      "records/s": rate,
      "acknowledgement at a steady rate, p99, ms": quantile(waitsMs, 0.99),
      [cpuLabel("record")]: cpuUs,
    };
  });
};

export const tieredRead: Load = async (setup) => {
  const bytes = historyBytesOf(setup, 2_000);
  // No turn may find the records of the previous one in the cache. From 400 MB on, the cache has its default size.
  const cacheFlags = bytes < 400e6 ? ["--tiering-cache-bytes", String(Math.max(MIB, Math.round(bytes / 3)))] : [];
  const cluster = await startCluster(setup, { flags: [...(await startStore(setup, LATENCY_MS)), ...cacheFlags] });
  const [tiered, local] = await Promise.all([
    createTopic(cluster, setup, "tiered", 1),
    createTopic(cluster, setup, "local", 1),
  ]);
  // The further records stay on the disks, and are not read.
  for (const topic of [tiered, local])
    await sendWhile(topic, (sentBytes) => sentBytes < bytes + segmentBytesOf(setup) + 4 * MIB);
  await untilOffloaded(cluster, setup, tiered);
  const turn = besideEachOther(tiered, local, async (topic) => {
    const startMs = performance.now();
    let [readBytes, firstMs] = [0, 0];
    for await (const { value } of topic.read({ to: { offset: Math.ceil(bytes / VALUE.length) } })) {
      firstMs ||= performance.now() - startMs;
      readBytes += value.length;
    }
    if (readBytes < bytes) throw new Error(`the topic ${topic.name} has delivered ${readBytes} of ${bytes} bytes`);
    return { "read, MB/s": perSecond(readBytes / 1e6, startMs), "first record, ms": firstMs };
  });
  if (!setup.isSmoke && setup.warmUpSeconds !== 0) await turn();
  return turn;
};

/** Fills the cluster once. Each turn replaces its newest broker. */
export const tieredReplace: Load = async (setup) => {
  const cluster = await startCluster(setup, { flags: await startStore(setup) });
  const { local, quire } = cluster;
  const topic = await createTopic(cluster, setup, "tiered", setup.isSmoke ? 1 : 6);
  let partitions: readonly PartitionStatistics[] = [];
  // In steps, so that a slow store does not leave three copies of the history on the disk.
  for (let left = historyBytesOf(setup, 20_000); left > 0; left -= 2e9) {
    await sendWhile(topic, (sentBytes) => sentBytes < Math.min(left, 2e9), randomBytes(100 * KIB));
    partitions = await untilOffloaded(cluster, setup, topic);
  }
  return async () => {
    const lost = local.broker(local.brokers.length);
    lost.signal("SIGKILL");
    await lost.gone();
    const startMs = performance.now();
    const { nodeId: successor } = await local.join();
    await quire.admin.removeBroker(lost.nodeId, { successor });
    await quire.admin.waitForBroker(lost.nodeId);
    return {
      "from the kill until the new broker has all replicas, s": (performance.now() - startMs) / 1_000,
      "in the store, MB": sumOf(partitions, ({ tier }) => tier?.storedBytes ?? 0) / 1e6,
      "not uploaded, MB": sumOf(partitions, ({ tier }) => tier?.lagBytes ?? 0) / 1e6,
    };
  };
};
