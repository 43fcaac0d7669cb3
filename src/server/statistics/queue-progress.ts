import type { QueueGroupInfo } from "../../core/cluster/queue-info.js";
import type { QueueGroupReport } from "../../core/links/broker-report.js";

/** A queue group in all partitions whose leaders have reported. */
export interface QueueProgress
  extends Omit<QueueGroupReport, "id" | "partitions" | "donePerSecond" | "failedPerSecond"> {
  readonly info: QueueGroupInfo;
  /** The jobs of these partitions are missing from all numbers. */
  readonly unreportedPartitions: number;
  /** Undefined while partitions are unreported. */
  readonly donePerSecond: number | undefined;
  readonly failedPerSecond: number | undefined;
}

type Quantity = Exclude<keyof QueueGroupReport, "deadLetterAgeMs" | "unusedSinceMs">;

/** @param partitions the number of partitions of the group's topic */
export function queueProgressOf(
  info: QueueGroupInfo,
  partitions: number,
  reports: readonly QueueGroupReport[],
): QueueProgress {
  const sum = (name: Quantity): number => reports.reduce((total, report) => total + report[name], 0);
  const most = (name: Quantity): number => reports.reduce((highest, report) => Math.max(highest, report[name]), 0);
  const unreportedPartitions = Math.max(0, partitions - sum("partitions"));
  const ages = reports.flatMap(({ deadLetterAgeMs }) => deadLetterAgeMs ?? []);
  const unused = reports.flatMap(({ unusedSinceMs }) => unusedSinceMs ?? []);
  return {
    info,
    unreportedPartitions,
    waiting: sum("waiting"),
    delayed: sum("delayed"),
    running: sum("running"),
    retrying: sum("retrying"),
    dead: sum("dead"),
    oldestWaitingMs: most("oldestWaitingMs"),
    heldKeys: sum("heldKeys"),
    fullPartitions: sum("fullPartitions"),
    // Every worker connects to every leader.
    workers: most("workers"),
    donePerSecond: unreportedPartitions === 0 ? sum("donePerSecond") : undefined,
    failedPerSecond: unreportedPartitions === 0 ? sum("failedPerSecond") : undefined,
    deadLetterAgeMs: ages.length === 0 ? undefined : Math.min(...ages),
    ...(unused.length > 0 && { unusedSinceMs: Math.min(...unused) }),
  };
}
