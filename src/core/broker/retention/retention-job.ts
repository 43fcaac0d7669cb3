import { toQuireError } from "../../../base/errors.js";
import type { Offset } from "../../../base/ids.js";
import { KIB } from "../../../base/limits.js";
import { periodically } from "../../../base/periodically.js";
import type { Clock, ClusterTime, Logger, Moment, Timer } from "../../../base/ports.js";
import { hasRetention } from "../../../base/topics/cleanup.js";
import type { ClusterView, TopicPartition } from "../../cluster/view.js";
import type { Replica } from "../../replica/replica-ports.js";
import type { SegmentInfo } from "../../storage/log.js";
import { retainedParts } from "../compaction/retained-parts.js";
import { findState } from "../partition/partition-state.js";
import { QueueState } from "../queues/state/queue-state.js";
import { readableOffset } from "../readable-range.js";
import { storedParts } from "../tiers/state/needs.js";
import { expiredThrough, type Retention } from "./retention.js";

const EMPTY_LOG_BYTES_MAX = 64 * KIB;

export interface RetentionJobOptions {
  readonly replicas: () => Iterable<Replica>;
  readonly view: Pick<ClusterView, "partitionOf" | "ready">;
  /**
   * Whether this broker is connected to the controller and has applied its changes. Otherwise, the settings of a topic
   * may have changed.
   */
  readonly isMetadataCurrent: () => boolean;
  /** Deletes the records of these segments, and returns the new log start offset. */
  readonly expire: (at: TopicPartition, segments: readonly SegmentInfo[]) => Promise<Offset>;
  /** Appends an entry, which completes the newest segment if it has reached its age. */
  readonly completeSegment: (at: TopicPartition) => Promise<void>;
  /** Called in each period in which the metadata is current, so that compaction needs no timer of its own. */
  readonly compact?: () => Promise<void>;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly logger: Logger;
  readonly periodMs: number;
}

/**
 * Periodically deletes expired records. The leader of a partition finds expired segments by age and size, and proposes
 * a `trim` entry, which deletes their records on all replicas. The age of a segment is measured in cluster time and
 * does not depend on the timestamps of its records. A broker has one timer for all partitions.
 */
export class RetentionJob {
  readonly #options: RetentionJobOptions;
  readonly #timer: Timer;
  readonly #expiring = new Set<Replica>();
  #isRunning = false;
  readonly #runIfIdle = (): void => {
    if (!this.#isRunning) void this.run();
  };

  constructor(options: RetentionJobOptions) {
    this.#options = options;
    this.#timer = periodically(options.clock, options.periodMs, () => {
      this.#runIfIdle();
      if (options.isMetadataCurrent()) void options.compact?.();
    });
  }

  async run(): Promise<void> {
    const { replicas, view, isMetadataCurrent, clock, time } = this.#options;
    const beganMs = time.now().earliestMs;
    let segmentAgeMs = Number.POSITIVE_INFINITY;
    this.#isRunning = true;
    try {
      for (const replica of [...replicas()]) {
        // A time from before the wait for another partition would backdate the segments that have begun since.
        const now = time.now();
        // Followers correct the dates of their segments too, because each of them may become the leader.
        replica.log.date(now);
        // After a restart, the view has the settings of an old snapshot until it is ready.
        const found = replica.serving && view.ready ? view.partitionOf(replica.replicaSetId) : undefined;
        // A read-only topic follows its owner, which may have another retention by now, or be lost.
        if (found === undefined || found.topic.isReadOnly || !hasRetention(found.topic.settings)) continue;
        const at = { topic: found.topic.name, partition: found.partition.partition };
        if (hasRecordsInHead(replica))
          segmentAgeMs = Math.min(segmentAgeMs, found.topic.settings.segmentAgeMs || Number.POSITIVE_INFINITY);
        const segments = isMetadataCurrent() ? expiredSegments(replica, found.topic.settings, now) : [];
        const isOverdue = (): boolean => isHeadOverdue(replica, found.topic.settings, now);
        if (this.#expiring.has(replica) || (segments.length === 0 && !isOverdue())) continue;
        const expiry = this.#expire(replica, at, segments, isOverdue);
        // Carrying records may wait for the object store, which must not keep the other partitions from freeing the
        // disk.
        if (storedParts(replica).length === 0) await expiry;
      }
      // The age of a segment counts from its completion, so the clock of a test cluster must not leap far beyond that.
      clock.calendar?.wakeAt(beganMs + segmentAgeMs, this.#runIfIdle);
    } finally {
      this.#isRunning = false;
    }
  }

  stop(): void {
    this.#timer.cancel();
  }

  async #expire(
    replica: Replica,
    at: TopicPartition,
    segments: readonly SegmentInfo[],
    isOverdue: () => boolean,
  ): Promise<void> {
    const { expire, completeSegment, logger } = this.#options;
    const before = replica.logStartOffset;
    this.#expiring.add(replica);
    try {
      const start = segments.length > 0 ? await expire(at, segments) : before;
      if (start > before) logger.info({ ...at, logStartOffset: start }, "deleted expired records");
      if (isOverdue()) await completeSegment(at);
    } catch (error) {
      logger.debug({ ...at, why: toQuireError(error).message }, "could not delete expired records; trying again later");
    } finally {
      this.#expiring.delete(replica);
    }
  }
}

function expiredSegments(replica: Replica, retention: Retention, { earliestMs }: Moment): readonly SegmentInfo[] {
  const { parts, bytes: logBytes } = retainedParts(replica);
  const readable = readableOffset(replica);
  const segments = parts.filter(({ endOffset }) => endOffset <= readable);
  const last = expiredThrough(segments, retention, { logBytes, earliestMs });
  if (last === undefined) return [];
  const expired = segments.slice(0, segments.indexOf(last) + 1);
  return last.endOffset > replica.logStartOffset || isHeldByCarriedRecords(replica, expired) ? expired : [];
}

/**
 * Whether an expired segment follows all carried records. They must then be carried again, or a partition without new
 * records would keep all later entries, such as the attempts of its jobs. Their own segments do not count, because a
 * small `retentionBytes` would let each copy cause the next one.
 */
function isHeldByCarriedRecords(replica: Replica, expired: readonly SegmentInfo[]): boolean {
  const pieces = findState(replica, QueueState)?.pieces ?? [];
  const through = expired.at(-2)?.last.index ?? 0;
  return pieces.length > 0 && pieces.every(({ index }) => index <= through);
}

/**
 * Only complete segments expire, and only an entry completes one. Without this check, a partition that gets no more
 * entries would keep its last records.
 */
function isHeadOverdue(replica: Replica, { retentionMs }: Retention, now: Moment): boolean {
  return retentionMs > 0 && replica.log.isHeadOld(now) && (hasRecordsInHead(replica) || isEmptiedQueue(replica));
}

/**
 * Whether the log of an AMQP queue is large although no record is left. Its acknowledgements and carried records need
 * one more entry to be deleted.
 */
function isEmptiedQueue(replica: Replica): boolean {
  const { log, logStartOffset } = replica;
  const state =
    log.bytes > EMPTY_LOG_BYTES_MAX && logStartOffset === log.endOffset ? findState(replica, QueueState) : undefined;
  return state?.pieces.length === 0 && [...state.groups.values()].some(({ served }) => served !== undefined);
}

const hasRecordsInHead = ({ log, logStartOffset }: Replica): boolean =>
  log.endOffset > Math.max(logStartOffset, log.segments().at(-1)?.endOffset ?? 0);
