import type { QueueStatisticsMessage } from "../../wire/generated/messages.ts";
import type { JobState, QueueDescription } from "../queue/queue-description.ts";
import type { PageOptions } from "./statistics-page.ts";

export interface QueueStatistics
  extends Pick<
    QueueDescription,
    | "topic"
    | "group"
    | "display"
    | "paused"
    | "unreportedPartitions"
    | JobState
    | "prefetched"
    | "oldestWaitingMs"
    | "heldKeys"
    | "fullPartitions"
  > {
  /** The number of workers that are connected or hold jobs. */
  readonly workers: number;
  /** Jobs per second that were done in the last ten seconds. Undefined while partitions are unreported. */
  readonly donePerSecond: number | undefined;
  /** Attempts per second that failed in the last ten seconds. Undefined while partitions are unreported. */
  readonly failedPerSecond: number | undefined;
}

export interface ListQueueStatisticsOptions extends PageOptions {
  /** Selects the groups of this topic. Default: all groups. `contains` also finds a group by the name of its topic. */
  readonly topic?: string;
  /**
   * `oldestWaiting`: longest wait first. `waiting`, `dead`: most such jobs first. Default: `name`, which sorts by topic
   * and name.
   */
  readonly order?: "name" | "oldestWaiting" | "waiting" | "dead";
}

/** @internal */
export function queueStatistics(message: QueueStatisticsMessage): QueueStatistics {
  const { topic, group, paused, unreportedPartitions, waiting, delayed, running, retrying, dead } = message;
  const { oldestWaitingMs, heldKeys, fullPartitions, workers, donePerSecond, failedPerSecond } = message;
  return {
    topic,
    group,
    paused,
    unreportedPartitions,
    waiting,
    delayed,
    running,
    retrying,
    dead,
    oldestWaitingMs,
    heldKeys,
    fullPartitions,
    workers,
    donePerSecond,
    failedPerSecond,
    ...(message.prefetched && { prefetched: message.prefetched }),
    ...(message.display && { display: message.display }),
  };
}
