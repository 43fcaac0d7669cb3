import { QuireError } from "../../base/errors.ts";
import { machineMonotonicMs } from "../../base/system-ports.ts";
import type { CreateTopicOptions } from "../../client/index.ts";
import type { BrokerProcess } from "../local-cluster/broker-process.ts";
import { folderBytes, inMegabytes } from "./bench-folder.ts";
import { Load } from "./load.ts";
import type { Measured } from "./result.ts";
import { catchUpSpeed, type FollowerSize } from "./statistics.ts";
import type { Timing } from "./steady-load.ts";
import type { Testbed } from "./testbed.ts";
import { measurePhase, watchForSamples, watchLoad } from "./watch-load.ts";
import type { ProduceJob } from "./workers/worker-messages.ts";

interface CatchUpPlan {
  readonly topic: CreateTopicOptions;
  readonly timing: Timing;
  readonly downMs: number;
  readonly producing: readonly ProduceJob[];
}

/**
 * A follower has caught up when it lacks at most `SLACK_BYTES` plus the data that is produced in `SLACK_MS`. This much
 * may be in flight.
 */
const SLACK_MS = 300;
const SLACK_BYTES = 1024 * 1024;
const CATCH_UP_TIMEOUT_MS = 600_000;
/**
 * The minimum size of the missed data for a meaningful result. This size is measured as the growth of a data folder.
 * Journal files can distort the measurement by tens of megabytes.
 */
const MISSED_BYTES_MIN = 64e6;

/** Measures how fast a broker that was down catches up, and how that affects producers. */
export async function measureCatchUp(
  testbed: Testbed,
  { topic, timing: { warmUpMs, measuredMs }, downMs, producing }: CatchUpPlan,
): Promise<Measured> {
  await testbed.createTopic(topic);
  const follower = await leastLeading(testbed);
  const load = await Load.start(testbed, producing);
  const watch = (what: string, timeoutMs: number, share?: () => number) =>
    watchLoad(testbed, load, { what, timeoutMs, ...(share !== undefined && { share }) });
  await watch("warming up", warmUpMs);
  const before = await measurePhase(testbed, load, "before", () =>
    watchForSamples(testbed, load, "before", measuredMs),
  );
  follower.signal("SIGKILL");
  await follower.gone();
  const bytesBefore = largestOther(testbed, follower);
  const down = await measurePhase(testbed, load, "down", () => watch(`broker ${follower.nodeId} is down`, downMs));
  const producedBytesPerSecond = (largestOther(testbed, follower) - bytesBefore) / down.seconds;
  const slackBytes = SLACK_BYTES + (producedBytesPerSecond * SLACK_MS) / 1e3;
  const observed: FollowerSize[] = [];
  await follower.start();
  const observe = (): number => {
    const size = {
      atMs: machineMonotonicMs(),
      follower: folderBytes(testbed.dataFolder(follower.nodeId)),
      leader: largestOther(testbed, follower),
    };
    observed.push(size);
    return catchUpSpeed(observed, slackBytes) === undefined
      ? Math.min(0.99, size.follower / Math.max(1, size.leader))
      : 1;
  };
  const catching = await measurePhase(testbed, load, "catching up", () =>
    watch(`broker ${follower.nodeId} catches up`, CATCH_UP_TIMEOUT_MS, observe),
  );
  const speed = catchUpSpeed(observed, slackBytes);
  if (speed === undefined)
    throw new QuireError(
      "NOT_READY",
      `broker ${follower.nodeId} did not catch up within ${CATCH_UP_TIMEOUT_MS / 1e3} s`,
    );
  warnIfLittle(testbed, producedBytesPerSecond * down.seconds);
  return {
    phases: [before, down, catching],
    totals: await load.end(),
    figures: {
      caughtUpMs: speed.ms,
      caughtUpMegabytesPerSecond: speed.bytesPerSecond / 1e6,
      caughtUpToProduceRate: producedBytesPerSecond > 0 ? speed.bytesPerSecond / producedBytesPerSecond : undefined,
    },
  };
}

function warnIfLittle({ host }: Testbed, missedBytes: number): void {
  if (missedBytes >= MISSED_BYTES_MIN) return;
  host.warn(
    `The broker missed only ${inMegabytes(missedBytes)}, too little to measure its speed. ` +
      "Use a higher --rate or --record-bytes, or a longer --down.",
  );
}

/** Returns the broker that leads the fewest partitions. Its failure affects producers least. */
async function leastLeading(testbed: Testbed): Promise<BrokerProcess> {
  const partitions = await testbed.topic.partitions({ signal: testbed.signal });
  const ledBy = (nodeId: number): number => partitions.filter(({ leader }) => leader === nodeId).length;
  return testbed.cluster.brokers.reduce((least, broker) =>
    ledBy(broker.nodeId) <= ledBy(least.nodeId) ? broker : least,
  );
}

/**
 * Returns the size of the largest data folder among the other brokers. The follower has to reach this size, because
 * complete replicas have logs of the same size. This assumes that every broker has the same number of replicas.
 */
const largestOther = (testbed: Testbed, follower: BrokerProcess): number =>
  Math.max(
    ...testbed.cluster.brokers
      .filter((broker) => broker !== follower)
      .map((broker) => folderBytes(testbed.dataFolder(broker.nodeId))),
  );
