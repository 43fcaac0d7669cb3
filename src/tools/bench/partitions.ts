import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import { plural } from "../../base/text/format.ts";
import type { CreateTopicOptions } from "../../client/index.ts";
import { Load, NO_RECORDS } from "./load.ts";
import type { Measured, NamedPhase } from "./result.ts";
import { per } from "./statistics.ts";
import { measureSteadyLoad, type Timing } from "./steady-load.ts";
import type { Testbed } from "./testbed.ts";
import { measurePhase, pause, showDuring } from "./watch-load.ts";
import type { ProduceJob } from "./workers/worker-messages.ts";

interface PartitionsPlan {
  readonly topic: CreateTopicOptions & { readonly partitions: number };
  readonly timing: Timing;
  readonly settleMs: number;
  readonly producing: readonly ProduceJob[];
  readonly rate: number;
}

/**
 * The maximum time to wait for the preferred leaders. While thousands of partitions are created, some elect another
 * leader. These leaderships move to the preferred brokers gradually, and until then the brokers are not idle.
 */
const LEADERS_TIMEOUT_MS = 600_000;
const LEADERS_CHECK_MS = 10_000;

/**
 * Measures the cost of many partitions: during their creation, while they are idle, and with producers also under a
 * load on all of them.
 */
export async function measurePartitions(
  testbed: Testbed,
  { topic, timing, settleMs, producing, rate }: PartitionsPlan,
): Promise<Measured> {
  const { measuredMs } = timing;
  const noLoad = await Load.start(testbed, []);
  const empty = await measurePhase(testbed, noLoad, "without the topic", () =>
    pause(testbed, "without the topic", Math.min(measuredMs, settleMs)),
  );
  const startMs = systemClock.monotonicMs();
  await showDuring(testbed.host, `creating ${plural(topic.partitions, "partition")}`, testbed.createTopic(topic));
  const createMs = systemClock.monotonicMs() - startMs;
  const leadersMovedMs = testbed.ownsCluster
    ? await showDuring(testbed.host, "waiting until preferred brokers lead", untilPreferredLeaders(testbed))
    : undefined;
  await pause(testbed, "settling", settleMs);
  const idle = await measurePhase(testbed, noLoad, "idle", () => pause(testbed, "idle", measuredMs));
  const loaded =
    producing.length > 0
      ? await measureSteadyLoad(testbed, producing, timing, rate)
      : { phases: [], totals: NO_RECORDS };
  return {
    phases: [empty, idle, ...loaded.phases],
    totals: loaded.totals,
    figures: {
      ...loaded.figures,
      createMs,
      ...(leadersMovedMs !== undefined && { leadersMovedMs }),
      idleCpuShareMax: highestCpuShare(idle),
      residentBytesPerPartition: memoryPerPartition(empty, idle, topic.partitions),
    },
  };
}

/**
 * Waits until the preferred broker of each partition leads it. Returns the elapsed time in milliseconds.
 *
 * @throws QuireError DEADLINE
 */
async function untilPreferredLeaders(testbed: Testbed): Promise<number> {
  const startMs = systemClock.monotonicMs();
  for (;;) {
    const { partitionStates } = await testbed.topic.describe();
    const misplaced = partitionStates.filter(({ leader, replicas }) => leader !== replicas[0]).length;
    const elapsedMs = systemClock.monotonicMs() - startMs;
    if (misplaced === 0) return elapsedMs;
    if (elapsedMs > LEADERS_TIMEOUT_MS) {
      throw new QuireError(
        "DEADLINE",
        `after ${Math.round(elapsedMs / 1e3)} s, ` +
          `${plural(misplaced, "partition")} still have a leader that is not the preferred one`,
      );
    }
    await testbed.wait(LEADERS_CHECK_MS);
  }
}

function highestCpuShare({ processes }: NamedPhase): number | undefined {
  const shares = processes.flatMap(({ cpuShare }) => cpuShare ?? []);
  return shares.length === 0 ? undefined : Math.max(...shares);
}

/** Returns the growth of memory per partition, in bytes, on the broker whose memory grew most. */
function memoryPerPartition(before: NamedPhase, after: NamedPhase, partitions: number): number | undefined {
  const growth = after.processes.flatMap(({ name, residentBytes }) => {
    const earlier = before.processes.find((each) => each.name === name);
    return earlier === undefined ? [] : [residentBytes - earlier.residentBytes];
  });
  return growth.length === 0 ? undefined : per(Math.max(...growth), partitions);
}
