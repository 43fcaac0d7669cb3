import { QuireError } from "../../../base/errors.ts";
import type { Clock, ClusterTime, Logger, Metrics, Random } from "../../../base/ports.ts";
import type { Lane, Scheduler } from "../../../base/scheduler/scheduler.ts";
import type { QueuesView } from "../../cluster/queue-info.ts";
import type { ClusterView, TopicPartition } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { ChunkCache } from "../compaction/chunk-cache.ts";
import type { RecordCodec } from "../formats/record-codec.ts";
import type { Deadlines } from "../partition/deadlines.ts";
import type { TrafficCounters } from "../partition/partition-traffic.ts";
import type { BatchCache } from "./leader/batch-cache.ts";
import type { QueueCluster } from "./queues-port.ts";

export interface QueueOptions {
  readonly view: ClusterView;
  readonly queues: () => QueuesView;
  readonly queueCluster: () => QueueCluster;
  readonly records: RecordCodec;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly time: ClusterTime;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/** What the queue groups of one broker share. */
export interface QueueServices extends QueueOptions {
  readonly cache: BatchCache;
  readonly excerptCache: BatchCache;
  /** For work that no job waits for yet. */
  readonly background: Pick<Lane, "turn">;
  /** Runs a round of deliveries after this turn of the event loop, in slices with those of the other groups. */
  readonly scheduleDelivery: (round: () => void) => void;
  readonly chunks: ChunkCache;
  readonly deadlines: Deadlines;
  readonly traffic: TrafficCounters;
  /** @throws QuireError DISK_FULL if the partition accepts no records */
  readonly checkRoom: (at: TopicPartition, bytes: number, replica: Replica) => void;
  /** @throws QuireError if a fence ends keys that were placed with this divisor, or is about to */
  readonly checkFence: (at: TopicPartition, routedBy: number) => void;
  /** Proposes the batches that wait for a round. A record with a later append time must not overtake them. */
  readonly proposeWaiting: (replica: Replica) => void;
  /** Returns the `queueTime`. */
  readonly nowMs: () => number;
}

/**
 * Returns the time by which jobs are due and expire; 0 while it is unknown. Three or more brokers outvote a wrong
 * clock. One or two cannot, and use their own: the cautious bound, which protects records from retention, falls behind
 * with every restart, and jobs would be late by that much.
 */
export function queueTime({ view, time }: Pick<QueueOptions, "view" | "time">): number {
  const { earliestMs, latestMs } = time.now();
  return view.brokers().length >= 3 ? earliestMs : latestMs;
}

/** The refusal of a request from which a time would be computed while `queueTime` is 0. */
export const timeUnknown = (): QuireError =>
  new QuireError(
    "NOT_READY",
    "the brokers have not agreed on the time yet, which delays and schedules need; check their clocks if this lasts",
    {
      retryAfterMs: 100,
    },
  );
