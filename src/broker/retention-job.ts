import { hasRetention } from "../base/cleanup.js";
import { toQuireError } from "../base/errors.js";
import type { Offset } from "../base/ids.js";
import type { Clock, ClusterTime, Logger, Moment, Timer } from "../base/ports.js";
import type { ClusterView, TopicPartition } from "../cluster/view.js";
import type { Replica } from "../replica/replica-ports.js";
import type { SegmentInfo } from "../storage/log.js";
import { retainedParts } from "./compaction/retained-parts.js";
import { readableOffset } from "./readable-range.js";
import { expiredThrough } from "./retention.js";

export interface RetentionJobOptions {
  readonly replicas: () => Iterable<Replica>;
  readonly view: Pick<ClusterView, "partitionOf">;
  /** Deletes the records of these segments, and returns the new log start offset. */
  readonly expire: (at: TopicPartition, segments: readonly SegmentInfo[]) => Promise<Offset>;
  /** Called in each period, so that compaction needs no timer of its own. */
  readonly compact?: () => Promise<void>;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly logger: Logger;
  readonly periodMs: number;
}

interface Trim {
  readonly at: TopicPartition;
  readonly segments: readonly SegmentInfo[];
}

/**
 * Periodically deletes expired records. The leader of a partition finds expired segments by age and size, and proposes a `trim` entry, which deletes their
 * records on all replicas. The age of a segment is measured in cluster time and does not depend on the timestamps of its records. A broker has one timer for
 * all partitions.
 */
export class RetentionJob {
  readonly #options: RetentionJobOptions;
  readonly #timer: Timer;
  #isRunning = false;

  constructor(options: RetentionJobOptions) {
    this.#options = options;
    this.#timer = options.clock.every(options.periodMs, () => {
      if (!this.#isRunning) void this.run();
      void options.compact?.();
    });
  }

  async run(): Promise<void> {
    const { replicas, time, logger } = this.#options;
    const now = time.now();
    this.#isRunning = true;
    try {
      for (const replica of [...replicas()]) {
        // Followers correct the dates of their segments too, because each of them may become the leader.
        replica.log.date(now);
        const due = replica.serving ? this.#trimFor(replica, now) : undefined;
        if (due === undefined) continue;
        try {
          const before = replica.logStartOffset;
          const start = await this.#options.expire(due.at, due.segments);
          if (start > before) logger.info({ ...due.at, logStartOffset: start }, "deleted expired records");
        } catch (error) {
          logger.debug({ ...due.at, why: toQuireError(error).message }, "could not delete expired records; trying again later");
        }
      }
    } finally {
      this.#isRunning = false;
    }
  }

  stop(): void {
    this.#timer.cancel();
  }

  #trimFor(replica: Replica, { earliestMs }: Moment): Trim | undefined {
    const found = this.#options.view.partitionOf(replica.replicaSetId);
    if (found === undefined || !hasRetention(found.topic.settings)) return undefined;
    const { parts: segments, bytes: logBytes } = retainedParts(replica);
    const last = expiredThrough(segments, found.topic.settings, { logBytes, earliestMs });
    if (last === undefined || last.endOffset <= replica.logStartOffset || last.endOffset > readableOffset(replica)) return undefined;
    return { at: { topic: found.topic.name, partition: found.partition.partition }, segments: segments.slice(0, segments.indexOf(last) + 1) };
  }
}
