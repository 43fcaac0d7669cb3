import { existsSync, readdirSync } from "node:fs";
import { rm } from "node:fs/promises";
import { constants, setPriority } from "node:os";
import { machineMonotonicMs } from "../../base/system-ports.ts";
import type { CreateTopicOptions } from "../../client/index.ts";
import { folderBytes } from "./bench-folder.ts";
import { Load } from "./load.ts";
import type { Measured } from "./result.ts";
import { fillTopic, type Timing } from "./steady-load.ts";
import type { Testbed } from "./testbed.ts";
import { measurePhase, watchForSamples, watchLoad } from "./watch-load.ts";
import type { ProduceJob } from "./workers/worker-messages.ts";

interface ReplacePlan {
  readonly topic: CreateTopicOptions;
  readonly timing: Timing;
  /** The size to which `filling` fills the topic first. */
  readonly bytes: number;
  readonly filling: readonly ProduceJob[];
  readonly producing: readonly ProduceJob[];
  /** The throttle of the moves; 0 for none. */
  readonly bytesPerSecond: number;
  readonly hasLowPriority: boolean;
}

/** The factor by which the logs grow while the new broker is filled three times as fast as producers write. */
const GROWTH_WHILE_REPLACING = 1.5;

/** Measures how fast a new broker gets the replicas of a lost one, and how that affects producers. */
export async function measureReplace(
  testbed: Testbed,
  { topic, timing, bytes, bytesPerSecond, filling, producing, hasLowPriority }: ReplacePlan,
): Promise<Measured> {
  const { cluster, quire, signal } = testbed;
  const { admin } = quire;
  const producedBytesPerMs = producing.reduce((sum, { rate, recordBytes }) => sum + (rate * recordBytes) / 1e3, 0);
  const grownBytes = (bytes + producedBytesPerMs * (2 * timing.warmUpMs + timing.measuredMs)) * GROWTH_WHILE_REPLACING;
  // With `--rate 0`, the producers' bytes are unknown.
  testbed.checkFreeSpace(Math.max(2 * bytes, grownBytes), topic.replicas);
  await admin.throttleMoves(bytesPerSecond, { signal });
  await testbed.createTopic(topic);
  const filled = await fillTopic(testbed, filling, bytes);
  const load = await Load.start(testbed, producing);
  await watchLoad(testbed, load, { what: "warming up", timeoutMs: timing.warmUpMs });
  const before = await measurePhase(testbed, load, "before", () =>
    watchForSamples(testbed, load, "before", timing.measuredMs),
  );
  const lost = cluster.broker(cluster.brokers.length);
  lost.signal("SIGKILL");
  await lost.gone();
  const logBytes = folderBytes(testbed.dataFolder(lost.nodeId));
  await rm(testbed.dataFolder(lost.nodeId), { recursive: true });
  const added = await cluster.join();
  if (hasLowPriority) lowerPriority(added.pid);
  // The elections after the kill are over before the measurement begins. `bench failover` measures them.
  await watchLoad(testbed, load, { what: `broker ${lost.nodeId} is lost`, timeoutMs: timing.warmUpMs });

  const startMs = machineMonotonicMs();
  let isRemoved = false;
  const share = (): number =>
    isRemoved ? 1 : Math.min(0.99, folderBytes(testbed.dataFolder(added.nodeId)) / logBytes);
  const replace = async (): Promise<void> => {
    await admin.removeBroker(lost.nodeId, { successor: added.nodeId, signal });
    await admin.waitForBroker(lost.nodeId, { signal });
    isRemoved = true;
  };
  const watch = (): Promise<void> =>
    watchLoad(testbed, load, {
      what: `broker ${added.nodeId} replaces it`,
      timeoutMs: Number.POSITIVE_INFINITY,
      share,
    });
  const replacing = await measurePhase(
    testbed,
    load,
    "replacing",
    async () => void (await Promise.all([replace(), watch()])),
  );
  const replacedMs = machineMonotonicMs() - startMs;
  const megabytesPerSecond = folderBytes(testbed.dataFolder(added.nodeId)) / 1e3 / replacedMs;
  const ratio = (a: number | undefined, b: number | undefined): number | undefined =>
    a === undefined || !b ? undefined : a / b;
  return {
    phases: [before, replacing],
    totals: await load.end(),
    figures: {
      logBytes,
      fillMegabytesPerSecond: filled.megabytesPerSecond,
      replacedMs,
      replacedMegabytesPerSecond: megabytesPerSecond,
      replacedToProduceRate: ratio(megabytesPerSecond, replacing.acknowledged?.megabytesPerSecond),
      replacingToBeforeP99: ratio(replacing.acknowledgementMs?.p99, before.acknowledgementMs?.p99),
    },
  };
}

/** On Linux, each thread has a priority of its own, and new threads inherit it. */
function lowerPriority(pid: number): void {
  const threads = `/proc/${pid}/task`;
  for (const id of existsSync(threads) ? readdirSync(threads) : [pid])
    setPriority(Number(id), constants.priority.PRIORITY_LOW);
}
