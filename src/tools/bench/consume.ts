import { writeFileSync } from "node:fs";
import { QuireError } from "../../base/errors.ts";
import { machineMonotonicMs } from "../../base/system-ports.ts";
import type { CreateTopicOptions } from "../../client/index.ts";
import { Load } from "./load.ts";
import type { Measured, NamedPhase } from "./result.ts";
import { fillTopic, type Timing } from "./steady-load.ts";
import type { Testbed } from "./testbed.ts";
import { measurePhase, showDuring, watchForSamples, watchLoad } from "./watch-load.ts";
import type { ConsumeJob, ProduceJob } from "./workers/worker-messages.ts";

interface ConsumePlan {
  readonly topic: CreateTopicOptions;
  readonly timing: Timing;
  /** The size to which `filling` fills the topic first. */
  readonly bytes: number;
  readonly filling: readonly ProduceJob[];
  readonly producing: readonly ProduceJob[];
  readonly consuming: readonly ConsumeJob[];
  /** Whether the brokers restart before the topic is read, and whether the page cache is emptied meanwhile. */
  readonly restart: { readonly dropCaches: boolean } | undefined;
}

/** Measures how fast a topic is read from its start. Also measures how that affects the producers, if there are any. */
export async function measureConsume(
  testbed: Testbed,
  { topic, timing, bytes, filling, producing, consuming, restart }: ConsumePlan,
): Promise<Measured> {
  testbed.checkFreeSpace(bytes, topic.replicas);
  await testbed.createTopic(topic);
  const filled = await fillTopic(testbed, filling, bytes);
  const ends = await testbed.endOffsets();
  if (restart !== undefined) await restartBrokers(testbed, restart);
  const load = await Load.start(testbed, producing);
  const before = producing.length === 0 ? [] : [await measureProducers(testbed, load, timing)];
  await load.add(consuming);
  const written = Object.values(ends).reduce((sum, end) => sum + end, 0);
  let readSeconds = 0;
  const phase = await measurePhase(testbed, load, "reading", async () => {
    const startMs = machineMonotonicMs();
    load.begin();
    await showDuring(
      testbed.host,
      "reading",
      load.consumeUpTo(ends),
      () => load.now("consume").records / Math.max(1, written),
    );
    readSeconds = (machineMonotonicMs() - startMs) / 1e3;
  });
  const totals = await load.end();
  const missing = Math.max(0, written - totals.consumed);
  return {
    phases: [...before, phase],
    totals: {
      ...totals,
      acknowledged: totals.acknowledged + filled.totals.acknowledged,
      failed: totals.failed + filled.totals.failed,
      missing,
    },
    figures: { fillMegabytesPerSecond: filled.megabytesPerSecond, readSeconds },
  };
}

/** Measures producers without consumers, for comparison. */
async function measureProducers(testbed: Testbed, load: Load, { warmUpMs, measuredMs }: Timing): Promise<NamedPhase> {
  await watchLoad(testbed, load, { what: "warming up", timeoutMs: warmUpMs });
  return await measurePhase(testbed, load, "before", () => watchForSamples(testbed, load, "before", measuredMs));
}

/**
 * Restarts the brokers, which empties their caches.
 *
 * @param dropCaches whether to empty the system's page cache too
 * @throws QuireError INVALID_FIELD
 */
async function restartBrokers(testbed: Testbed, { dropCaches }: { readonly dropCaches: boolean }): Promise<void> {
  await testbed.cluster.stop();
  if (dropCaches) dropPageCache();
  await Promise.all(testbed.cluster.brokers.map((broker) => broker.start()));
  await testbed.untilComplete();
}

function dropPageCache(): void {
  try {
    writeFileSync("/proc/sys/vm/drop_caches", "1");
  } catch (cause) {
    throw new QuireError(
      "INVALID_FIELD",
      "--drop-caches empties the page cache of the whole machine, which needs Linux and root",
      { cause },
    );
  }
}
