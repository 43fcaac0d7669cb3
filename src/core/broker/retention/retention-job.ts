import { toQuireError } from "../../../base/errors.ts";
import type { Offset } from "../../../base/ids.ts";
import { KIB, MIB } from "../../../base/limits.ts";
import { periodically } from "../../../base/periodically.ts";
import type { Clock, ClusterTime, Logger, Moment, Timer } from "../../../base/ports.ts";
import type { BackgroundLane } from "../../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced } from "../../../base/scheduler/sliced.ts";
import { hasRetention, limitedSegmentAgeOf } from "../../../base/topics/cleanup.ts";
import type { ClusterView, TopicPartition, TopicSettings } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { SegmentInfo } from "../../storage/log.ts";
import type { Relatives } from "../compaction/relatives.ts";
import { retainedParts } from "../compaction/retained-parts.ts";
import { DueReplicas, type DueReplicasOptions } from "../partition/due-replicas.ts";
import { findState } from "../partition/partition-state.ts";
import { QueueState } from "../queues/state/queue-state.ts";
import { readableOffset } from "../readable-range.ts";
import { storedParts } from "../tiers/state/needs.ts";
import { expiredThrough, type Retention } from "./retention.ts";

const EMPTY_LOG_BYTES_MAX = 64 * KIB;
/** A queue with a log of this size is far too small for its messages to be carried forward. */
const SMALL_QUEUE_BYTES_MAX = MIB;
/** An unchanged partition is not visited for this time, unless something expires in it. */
const REST_MS = 600_000;

export interface RetentionJobOptions extends DueReplicasOptions {
  readonly view: Pick<ClusterView, "partitionOf" | "ready" | "topic" | "watch">;
  /** Whether a served queue owns the topic. */
  readonly isQueue: (topic: string) => boolean;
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
  readonly relatives?: Pick<Relatives, "passedTo">;
  /** Returns how urgently the disk needs space, from 0 to 1. */
  readonly debt: () => number;
  readonly lane: BackgroundLane;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly logger: Logger;
  readonly periodMs: number;
}

/** A partition that this broker leads, and whose records expire. */
interface Retained {
  readonly replica: Replica;
  readonly at: TopicPartition;
  readonly settings: TopicSettings;
  readonly isQueue: boolean;
}

/** The work that is due in a partition at a time. */
interface Expiry extends Retained {
  readonly segments: readonly SegmentInfo[];
  readonly now: Moment;
}

/**
 * Periodically deletes expired records. The leader of a partition finds expired segments by age and size, and proposes
 * a `trim` entry, which deletes their records on all replicas. The age of a segment is measured in cluster time and
 * does not depend on the timestamps of its records. A broker has one timer for all partitions, and visits only those
 * that have changed or in which something expires soon.
 */
export class RetentionJob {
  readonly #options: RetentionJobOptions;
  readonly #timer: Timer;
  readonly #expiring = new Set<Replica>();
  readonly #due: DueReplicas;
  /** The time at which the last run began. */
  #began: Moment | undefined;
  /** The lowest segment age among the partitions of this run that have records in their newest segment. */
  #segmentAgeMs = Number.POSITIVE_INFINITY;
  #isRunning = false;
  readonly #runIfIdle = (): void => {
    if (!this.#isRunning) void this.run();
  };

  constructor(options: RetentionJobOptions) {
    this.#options = options;
    this.#due = new DueReplicas(options);
    this.#timer = periodically(options.clock, options.periodMs, () => {
      this.#runIfIdle();
      if (options.isMetadataCurrent()) void options.compact?.();
    });
  }

  async run(): Promise<void> {
    const { clock, time, lane, debt } = this.#options;
    const began = time.now();
    if (mayChangeDates(this.#began, began)) this.#due.addAll();
    this.#began = began;
    this.#segmentAgeMs = Number.POSITIVE_INFINITY;
    this.#isRunning = true;
    try {
      const replicas = this.#due.take(began.earliestMs).values();
      for (;;) {
        lane.owe(debt());
        const found = await runSliced(lane, this.#nextExpiry(replicas));
        if (found === undefined) break;
        // Carrying records may wait for the object store, which must not keep the other partitions from freeing the
        // disk.
        if (storedParts(found.replica).length === 0) await found.ended;
      }
      // The age of a segment counts from its completion, so the clock of a test cluster must not leap far beyond that.
      clock.calendar?.wakeAt(began.earliestMs + this.#segmentAgeMs, this.#runIfIdle);
    } finally {
      lane.owe(0);
      this.#isRunning = false;
    }
  }

  stop(): void {
    this.#timer.cancel();
  }

  /** Visits replicas until one has work, and begins it in the same step, while the decision is still valid. */
  *#nextExpiry(replicas: Iterator<Replica>): Sliced<{ replica: Replica; ended: Promise<void> } | undefined> {
    for (let next = replicas.next(); next.done !== true; next = replicas.next()) {
      const expiry = this.#visit(next.value);
      if (expiry !== undefined) return { replica: next.value, ended: this.#expire(expiry) };
      yield;
    }
    return undefined;
  }

  #visit(replica: Replica): Expiry | undefined {
    const { view, isQueue, isMetadataCurrent, clock, time } = this.#options;
    // A time from before the wait for another partition would backdate the segments that have begun since.
    const now = time.now();
    // Followers correct the dates of their segments too, because each of them may become the leader.
    replica.log.date(now);
    if (!replica.serving) return undefined;
    // After a restart, the view has the settings of an old snapshot until it is ready.
    if (!view.ready) return void this.#due.add(replica);
    const found = view.partitionOf(replica.replicaSetId);
    // A read-only topic follows its owner, which may have another retention by now, or be lost.
    if (found === undefined || found.topic.isReadOnly || !hasRetention(found.topic.settings)) return undefined;
    const { name: topic, settings } = found.topic;
    const at = { topic, partition: found.partition.partition };
    const retained = { replica, at, settings, isQueue: isQueue(topic) };
    if (clock.calendar !== undefined && hasRecordsInHead(replica) && !isHeldByMessages(retained)) {
      this.#segmentAgeMs = Math.min(this.#segmentAgeMs, limitedSegmentAgeOf(settings) || Number.POSITIVE_INFINITY);
      this.#due.add(replica);
    }
    if (this.#expiring.has(replica)) return void this.#due.add(replica);
    const expired = isMetadataCurrent() ? expiredSegments(replica, settings, now) : [];
    // Without its successor here, an old value in an ancestor would count as the latest one.
    const passedTo = settings.cleanup === "compact-delete" ? this.#options.relatives?.passedTo(replica) : undefined;
    const segments = passedTo === undefined ? expired : expired.filter(({ endOffset }) => endOffset <= passedTo);
    if (segments.length > 0 || isHeadOverdue(retained, now)) return { ...retained, segments, now };
    this.#rest(retained, { now, expiredCount: 0 });
    return undefined;
  }

  /** Plans the next visit of a partition in which the first `expiredCount` segments cannot be deleted. */
  #rest(retained: Retained, { now, expiredCount }: { readonly now: Moment; readonly expiredCount: number }): void {
    const { replica, settings } = retained;
    const later = { ...now, earliestMs: now.earliestMs + REST_MS };
    if (expiredSegments(replica, settings, later).length > expiredCount || isHeadOverdue(retained, later))
      this.#due.add(replica);
    else this.#due.addAt(replica, later.earliestMs);
  }

  async #expire(expiry: Expiry): Promise<void> {
    const { expire, completeSegment, logger } = this.#options;
    const { replica, at, segments, now, isQueue } = expiry;
    const before = replica.logStartOffset;
    this.#expiring.add(replica);
    try {
      const start = segments.length > 0 ? await expire(at, segments) : before;
      // Every used queue expires its segments, so thousands of them would flood the log.
      if (start > before)
        logger[isQueue ? "debug" : "info"]({ ...at, logStartOffset: start }, "deleted expired records");
      if (isHeadOverdue(expiry, now)) await completeSegment(at);
      // Only an entry releases the messages of a served queue. Time alone can release the jobs of other groups.
      if (isQueue) this.#rest(expiry, { now, expiredCount: segments.length });
      else this.#due.add(replica);
    } catch (error) {
      this.#due.add(replica);
      logger.debug({ ...at, why: toQuireError(error).message }, "could not delete expired records; trying again later");
    } finally {
      this.#expiring.delete(replica);
    }
  }
}

/** Returns a cluster time before which retention has no work in a partition, or Infinity. */
export function retentionIdleUntilMs(retained: Omit<Retained, "at">, now: Moment): number {
  const { replica, settings } = retained;
  if (!hasRetention(settings)) return Number.POSITIVE_INFINITY;
  const hasWork = (earliestMs: number): boolean => {
    const then = { ...now, earliestMs };
    return expiredSegments(replica, settings, then).length > 0 || isHeadOverdue(retained, then);
  };
  let idleMs = now.earliestMs;
  let busyMs = idleMs + settings.retentionMs + settings.segmentAgeMs + REST_MS;
  if (hasWork(idleMs)) return 0;
  if (!hasWork(busyMs)) return Number.POSITIVE_INFINITY;
  while (busyMs - idleMs > 1) {
    const middleMs = Math.floor((idleMs + busyMs) / 2);
    if (hasWork(middleMs)) busyMs = middleMs;
    else idleMs = middleMs;
  }
  return idleMs;
}

/** Whether `Log.date` may change segments that it has accepted before. */
const mayChangeDates = (before: Moment | undefined, now: Moment): boolean =>
  before === undefined ||
  before.earliestMs === 0 ||
  now.latestMs < before.latestMs ||
  now.isCertain !== before.isCertain;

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
function isHeadOverdue(retained: Omit<Retained, "at">, now: Moment): boolean {
  const { replica, settings } = retained;
  if (settings.retentionMs === 0 || !replica.log.isHeadOld(now)) return false;
  return hasRecordsInHead(replica) ? !isHeldByMessages(retained) : isEmptiedQueue(replica);
}

/**
 * Whether unfinished messages would keep the newest segment of a small queue from being deleted. Completing it would
 * cost an entry and a file on each replica, and the entry that finishes the messages completes it anyway.
 */
function isHeldByMessages({ replica, isQueue }: Omit<Retained, "at">): boolean {
  const { log, logStartOffset } = replica;
  if (!isQueue || log.bytes > SMALL_QUEUE_BYTES_MAX) return false;
  return (findState(replica, QueueState)?.nextNeeded(logStartOffset) ?? log.endOffset) < log.endOffset;
}

/**
 * Whether the log of an AMQP queue is large although no record is left. Its acknowledgements and carried records need
 * one more entry to be deleted.
 */
function isEmptiedQueue(replica: Replica): boolean {
  const { log, logStartOffset } = replica;
  const state =
    log.bytes > EMPTY_LOG_BYTES_MAX && logStartOffset === log.endOffset ? findState(replica, QueueState) : undefined;
  return state?.pieces.length === 0 && state.groups.values().some(({ served }) => served !== undefined);
}

const hasRecordsInHead = ({ log, logStartOffset }: Replica): boolean =>
  log.endOffset > Math.max(logStartOffset, log.segments().at(-1)?.endOffset ?? 0);
