/** Counts what each step in the life of a small partition costs. */
import { setTimeout as sleep } from "node:timers/promises";
import type { BrokerDescription } from "../../../src/client/admin/cluster-description.ts";
import type { Client } from "../builds.ts";
import { type Cluster, startCluster } from "../cluster.ts";
import { folderSize, readHoldings } from "../holdings.ts";
import { type Figures, forEachNumber, type Load } from "../scenario.ts";

const ADMINISTRATORS = 10;
const SENDS_AT_ONCE = 100;
const WARM_UP_PARTITIONS = 20;
const VICTIM = 3;
const POLL_MS = 250;
const PATIENCE_MS = 600_000;
/** The time after a step that still belongs to it. The journal's write-behind takes up to 20 s. */
const AFTERMATH_MS = { usual: 5_000, write: 25_000, smoke: 300 };

/** The averages of the running brokers. */
interface Usage {
  readonly workMs: number;
  readonly totalMs: number;
  /** What they did during a step. */
  readonly counts: Figures;
  /** What they held at its end. */
  readonly levels: Figures;
}

async function measure(cluster: Cluster, work: () => Promise<unknown>, aftermathMs: number): Promise<Usage> {
  await cluster.probes.startPhase();
  const startMs = performance.now();
  await work();
  const workMs = performance.now() - startMs;
  await sleep(aftermathMs);
  const totalMs = performance.now() - startMs;
  const brokers = [...(await readHoldings(cluster.probes)).values()];
  const running = cluster.local.brokers.filter(({ isRunning }) => isRunning);
  const folders = await Promise.all(running.map(({ nodeId }) => folderSize(cluster.dataFolder(nodeId))));
  const mean = <Item>(items: readonly Item[], numberOf: (item: Item) => number | undefined): number =>
    items.reduce((sum, item) => sum + (numberOf(item) ?? Number.NaN), 0) / items.length;
  const counts = {
    "CPU, ms": mean(brokers, ({ cpuSeconds }) => 1_000 * cpuSeconds),
    syncs: mean(brokers, ({ syncs, databaseSyncs }) => syncs + databaseSyncs),
    "files opened": mean(brokers, ({ fileOpenings }) => fileOpenings),
    "peer messages": mean(brokers, ({ peerMessages }) => peerMessages),
    timers: mean(brokers, ({ timers }) => timers),
  };
  const levels = {
    "files held": mean(folders, ({ files }) => files),
    "heap held, kB": mean(brokers, ({ liveHeapBytes }) => liveHeapBytes / 1e3),
  };
  return { workMs, totalMs, counts, levels };
}

/** Returns the figures of a step for one replica, without what the empty cluster does and holds. */
function figuresOf(step: string, usage: Usage, empty: Usage, partitions: number): Figures {
  const beyond = (own: Figures, base: Figures, scale: number) =>
    Object.entries(own).map(([name, value]) => [`${step}: ${name}`, (value - scale * Number(base[name])) / partitions]);
  return Object.fromEntries([
    ...beyond(usage.counts, empty.counts, usage.totalMs / empty.totalMs),
    ...beyond(usage.levels, empty.levels, 1),
    [`${step}: time for all partitions, s`, usage.workMs / 1_000],
  ]);
}

/** Waits until all partitions have leaders and the victim meets the condition. Returns the victim's description. */
async function untilVictim(
  { quire }: Cluster,
  condition: (victim: BrokerDescription) => boolean,
): Promise<BrokerDescription> {
  for (const endMs = performance.now() + PATIENCE_MS; performance.now() < endMs; await sleep(POLL_MS)) {
    const { brokers, leaderlessPartitions } = await quire.cluster();
    const victim = brokers.find(({ nodeId }) => nodeId === VICTIM);
    if (victim !== undefined && leaderlessPartitions === 0 && condition(victim)) return victim;
  }
  throw new Error(`the leaders have not changed within ${PATIENCE_MS / 1_000} s`);
}

export const smallPartitions: Load = async (setup) => async () => {
  const { bytes } = (await import(setup.build.client)) as Client;
  const count = setup.partitions ?? (setup.isSmoke ? 10 : 1_000);
  const idleMs = 1_000 * (setup.turnSeconds ?? 20);
  const aftermathMs = (kind: "usual" | "write"): number => AFTERMATH_MS[setup.isSmoke ? "smoke" : kind];
  await using cluster = await startCluster(setup, { withHoldings: true });
  const actionsOf = (prefix: string, topics: number) => {
    const topicOf = (number: number) => cluster.quire.topic(`${prefix}-${number}`, { serializer: bytes });
    const options = { partitions: 1, settings: { flush: setup.fsync ? "batch" : "interval" } } as const;
    return {
      create: () =>
        forEachNumber(topics, ADMINISTRATORS, (number) => topicOf(number).create(options)).then(cluster.untilComplete),
      write: () => forEachNumber(topics, SENDS_AT_ONCE, (number) => topicOf(number).send(Buffer.alloc(100))),
      remove: () => forEachNumber(topics, ADMINISTRATORS, (number) => topicOf(number).delete()),
    };
  };
  // The code that a broker loads at its first use belongs to no partition.
  for (const action of Object.values(actionsOf("warm-up", Math.min(count, WARM_UP_PARTITIONS)))) await action();
  await sleep(aftermathMs("usual"));
  const empty = await measure(cluster, () => sleep(idleMs), 0);

  const figures = {};
  const step = async (name: string, work: () => Promise<unknown>, afterMs = aftermathMs("usual")): Promise<void> => {
    Object.assign(figures, figuresOf(name, await measure(cluster, work, afterMs), empty, count));
  };
  const { create, write, remove } = actionsOf("small", count);
  const victim = cluster.local.broker(VICTIM);
  await step("create", create);
  await step("write one record", write, aftermathMs("write"));
  await step("idle", () => sleep(idleMs), 0);
  const { leaders } = await untilVictim(cluster, () => true);
  await step("fail over", async () => {
    victim.signal("SIGKILL");
    await victim.gone();
    await untilVictim(cluster, (now) => !now.alive && now.leaders === 0);
  });
  await step("reopen", () => victim.start().then(cluster.untilComplete));
  // The return of the leaderships would otherwise count for the deletion.
  if (!setup.isSmoke) await untilVictim(cluster, (now) => now.leaders >= 0.9 * leaders);
  await step("delete", remove);
  return figures;
};
