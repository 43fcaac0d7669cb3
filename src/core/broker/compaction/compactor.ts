import { QuireError, toQuireError } from "../../../base/errors.ts";
import { type NodeId, offset } from "../../../base/ids.ts";
import { MIB } from "../../../base/limits.ts";
import type { Clock, ClusterTime, Logger, Metrics, Random } from "../../../base/ports.ts";
import type { BackgroundLane } from "../../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced } from "../../../base/scheduler/sliced.ts";
import { compactionOf, hasRetention, tombstoneRetentionOf } from "../../../base/topics/cleanup.ts";
import { servedBytesMaxOf } from "../../../base/topics/size-limits.ts";
import type { ClusterView, TopicPartition, TopicSettings } from "../../cluster/view.ts";
import type { Leadership, Replica } from "../../replica/replica-ports.ts";
import type { RecordCodec } from "../formats/record-codec.ts";
import { DueReplicas, type DueReplicasOptions } from "../partition/due-replicas.ts";
import type { LeaderParts } from "../partition/leader-parts.ts";
import { PartitionState } from "../partition/partition-state.ts";
import type { LocalQueues } from "../queues/local-queues.ts";
import type { ReadPace } from "../read/read-pace.ts";
import { historyOf } from "../tiers/state/history-of.ts";
import { Pass, type PassResult } from "./pass.ts";
import { PassLog } from "./pass-log.ts";
import { bytesSince, type PassPlan, planPass } from "./pass-plan.ts";
import { ALL_PASSED, PassState } from "./pass-state.ts";
import type { Relatives } from "./relatives.ts";

/**
 * After a failed pass, a partition waits for this number of checks, because the next pass would read the same records
 * and probably fail again.
 */
const CHECKS_AFTER_FAILURE = 30;
/**
 * On a nearly full disk, a pass may let the log grow by this size before it has to free as much. The bytes come from
 * the disk's reserve.
 */
const OVERDRAFT_BYTES = 32 * MIB;
/** With retention by age, the records of a chunk are at most this part of that age apart. */
const SPAN_OF_RETENTION = 1 / 8;

export interface CompactorOptions extends DueReplicasOptions {
  readonly view: Pick<ClusterView, "partitionOf" | "ready" | "self" | "topic" | "watch">;
  readonly queues: Pick<LocalQueues, "beforeCompaction">;
  readonly parts?: Pick<LeaderParts, "beforeRemoval">;
  readonly relatives?: Pick<Relatives, "refresh" | "passedTo" | "descendants" | "movedKeys">;
  readonly pace: Pick<ReadPace, "turn" | "done">;
  readonly records: RecordCodec;
  /** Returns whether this broker's disk has room for this many more bytes, and reserves them if so. */
  readonly hasRoom: (bytes: number) => boolean;
  readonly hasRoomAt: (broker: NodeId) => boolean;
  readonly memoryBytes: number;
  /** The time between two calls to `check`. */
  readonly checkMs: number;
  /** Returns how urgently the disk needs space, from 0 to 1. */
  readonly debt: () => number;
  readonly lane: BackgroundLane;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly random: Random;
  readonly metrics: Metrics;
  readonly logger: Logger;
}

interface Due {
  readonly replica: Replica;
  readonly leadership: Leadership;
  readonly partition: PartitionState;
  readonly at: TopicPartition;
  readonly settings: TopicSettings;
  readonly plan: PassPlan;
}

/**
 * Interrupted passes share one overdraft, so that repeated ones cannot fill a disk. All that the log has received since
 * the first of them counts as spent.
 */
function remainingOverdraft({ log }: Replica, state: PassState): number {
  if (!state.isBehind) return OVERDRAFT_BYTES;
  const since = Math.min(state.freshAfter, state.recent.at(-1)?.index ?? 0);
  return Math.max(0, OVERDRAFT_BYTES - bytesSince(log, since));
}

/** Compacts the partitions that this broker leads, one pass at a time. */
export class Compactor {
  readonly #options: CompactorOptions;
  /** The compacted partitions that this broker leads are always due, because time alone can call for a pass. */
  readonly #replicas: DueReplicas;
  /** The monotonic time before which a partition gets no pass. */
  readonly #waitingUntilMs = new WeakMap<Replica, number>();
  /**
   * Until then, no pass may need the object store. One timeout for each tiered partition would keep the others from
   * their turns.
   */
  #storeRetryMs = Number.NEGATIVE_INFINITY;
  #isRunning = false;
  #isStopped = false;

  constructor(options: CompactorOptions) {
    this.#options = options;
    this.#replicas = new DueReplicas(options);
  }

  /**
   * Runs the passes that are due, unless an earlier call still does. The partial passes of a large partition take turns
   * with the other partitions.
   */
  async check(): Promise<void> {
    const { view, lane, debt } = this.#options;
    // After a restart, the view has the settings of an old snapshot until it is ready.
    if (this.#isRunning || !view.ready) return;
    this.#isRunning = true;
    try {
      for (let hasMore = true; hasMore;) {
        hasMore = false;
        const replicas = this.#replicas.take().values();
        for (;;) {
          lane.owe(debt());
          const pass = await runSliced(lane, this.#nextPass(replicas));
          if (pass === undefined) break;
          if (await pass.isPartial) hasMore = true;
        }
      }
    } finally {
      lane.owe(0);
      this.#isRunning = false;
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Visits replicas until one needs a pass, and begins it in the same step, while its plan is still valid. */
  *#nextPass(replicas: Iterator<Replica>): Sliced<{ readonly isPartial: Promise<boolean> } | undefined> {
    for (let next = replicas.next(); next.done !== true; next = replicas.next()) {
      const due = this.#dueOf(next.value);
      if (due !== undefined) return { isPartial: this.#compact(due) };
      yield;
    }
    return undefined;
  }

  #dueOf(replica: Replica): Due | undefined {
    const { view, relatives, clock, time, checkMs } = this.#options;
    const { machine: partition } = replica;
    const found = replica.serving && !this.#isStopped ? view.partitionOf(replica.replicaSetId) : undefined;
    const compaction = found?.topic.isReadOnly ? undefined : found && compactionOf(found.topic.settings);
    if (found === undefined || compaction === undefined || !(partition instanceof PartitionState)) return undefined;
    this.#replicas.add(replica);
    const now = time.now();
    if (
      !view.ready ||
      now.earliestMs === 0 ||
      clock.monotonicMs() < (this.#waitingUntilMs.get(replica) ?? Number.NEGATIVE_INFINITY)
    )
      return undefined;
    if (clock.monotonicMs() < this.#storeRetryMs && historyOf(replica).logStart.index < replica.log.logStart.index)
      return undefined;
    const { name, settings } = found.topic;
    // The next check uses the answers, so that a relative without a leader delays no other partition.
    if (found.topic.growths !== undefined) void relatives?.refresh(replica);
    const plan = planPass({
      replica,
      partition,
      settings: { ...compaction, segmentAgeMs: settings.segmentAgeMs },
      now,
      checkMs,
      passedTo: relatives?.passedTo(replica, now.earliestMs - compaction.tombstoneRetentionMs) ?? ALL_PASSED,
      descendants: relatives?.descendants(replica) ?? [],
    });
    return (
      plan && {
        replica,
        leadership: replica.leadership,
        partition,
        at: { topic: name, partition: found.partition.partition },
        settings,
        plan,
      }
    );
  }

  /** Returns whether the pass was partial. */
  async #compact(due: Due): Promise<boolean> {
    const { queues, clock, metrics, logger } = this.#options;
    const { replica, partition, at, plan } = due;
    const beganMs = clock.monotonicMs();
    try {
      if (plan.needsOldRecord && !(await this.#beginsWithOldRecord(due))) return false;
      const overdraft = remainingOverdraft(replica, partition.stateOf(PassState));
      if ((overdraft === 0 && !this.#hasRoom(replica, 0)) || this.#obstacle(due) !== undefined) return false;
      // Carried records within the pass would count as growth of the log, and make the next pass due.
      await queues.beforeCompaction(replica, plan.to);
      if (this.#obstacle(due) !== undefined) return false;
      const { cleanTo, removedRecords, isPartial } = await this.#run(due, replica.log.bytes + overdraft);
      metrics.counter("quire_compaction_passes_total", { outcome: "completed" }).add();
      metrics.counter("quire_compaction_removed_records_total", {}).add(removedRecords);
      const tookMs = Math.round(clock.monotonicMs() - beganMs);
      logger[tookMs < 1_000 ? "debug" : "info"]({ ...at, cleanTo, removedRecords, tookMs }, "compacted a partition");
      return isPartial;
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      this.#failed(due, thrown);
      return false;
    }
  }

  #run(due: Due, logBytesMax: number): Promise<PassResult> {
    const { pace, records, random, lane, time, metrics } = this.#options;
    const { replica, partition, settings, plan } = due;
    const pause = (): Promise<void> => lane.turn();
    const log = new PassLog({
      replica,
      state: partition.stateOf(PassState),
      records,
      pace,
      pause,
      obstacle: () => this.#obstacle(due),
      hasRoom: (bytes) => this.#hasRoom(replica, bytes) || replica.log.bytes + bytes <= logBytesMax,
      readBytes: metrics.counter("quire_compaction_read_bytes_total", {}),
      writtenBytes: metrics.counter("quire_compaction_written_bytes_total", {}),
    });
    return new Pass({
      log,
      partition,
      records,
      memoryBytes: this.#options.memoryBytes,
      random,
      pause,
      now: time.now(),
      isOldEnough: ({ baseOffset, acceptedMs }) => baseOffset < plan.oldTo || this.#hasAged(acceptedMs, settings),
      beforeRemoval: (end) => this.#options.parts?.beforeRemoval(replica, end),
      tombstonesTo: plan.tombstonesTo,
      tombstoneRetentionMs: tombstoneRetentionOf(settings),
      movedKeys: this.#options.relatives?.movedKeys(replica),
      recordBytesMax: servedBytesMaxOf(settings),
      spanMsMax:
        hasRetention(settings) && settings.retentionMs > 0
          ? settings.retentionMs * SPAN_OF_RETENTION
          : Number.POSITIVE_INFINITY,
    }).run();
  }

  async #beginsWithOldRecord({ replica, partition, plan, settings }: Due): Promise<boolean> {
    if (plan.from < partition.firstBatchOffset()) return true;
    const log = historyOf(replica);
    const index = await log.indexOfOffset(offset(plan.from));
    const [frame] = await log.read(index, index, 0, "outline");
    return frame !== undefined && this.#hasAged(frame.acceptedTimeMs, settings);
  }

  /**
   * Whether a batch is older than the compaction lag. A batch without an accepted time counts by the date of its
   * segment.
   */
  #hasAged(acceptedMs: number, { compactionLagMs = 0 }: TopicSettings): boolean {
    return (
      compactionLagMs === 0 || (acceptedMs > 0 && acceptedMs + compactionLagMs <= this.#options.time.now().earliestMs)
    );
  }

  #obstacle({ replica, leadership, settings }: Due): string | undefined {
    if (this.#isStopped || !leadership.isLed) return "this broker no longer leads the partition";
    const present = this.#options.view.partitionOf(replica.replicaSetId)?.topic.settings;
    const isSame = JSON.stringify(present && compactionOf(present)) === JSON.stringify(compactionOf(settings));
    return isSame ? undefined : "the settings of the topic have changed";
  }

  /**
   * Whether the disks have room for a pass. All voters need room, because a follower with a full disk cannot refuse
   * chunks: it would then miss the entries that free its space.
   */
  #hasRoom({ configuration }: Replica, bytes: number): boolean {
    const { view, hasRoom, hasRoomAt } = this.#options;
    return configuration.voters.every(({ nodeId }) => nodeId === view.self || hasRoomAt(nodeId)) && hasRoom(bytes);
  }

  #failed({ replica, at }: Due, thrown: unknown): void {
    const { clock, checkMs, metrics, logger } = this.#options;
    const { reason, message: why } = toQuireError(thrown);
    const isLasting = [
      "UNSUPPORTED",
      "LOG_CORRUPT",
      "STORE_DAMAGED",
      "CORRUPT_BATCH",
      "RECORD_TOO_LARGE",
      "DISK_FULL",
    ].includes(reason);
    metrics.counter("quire_compaction_passes_total", { outcome: isLasting ? "failed" : "interrupted" }).add();
    if (reason === "STORE_UNAVAILABLE") this.#storeRetryMs = clock.monotonicMs() + CHECKS_AFTER_FAILURE * checkMs;
    if (isLasting) this.#waitingUntilMs.set(replica, clock.monotonicMs() + CHECKS_AFTER_FAILURE * checkMs);
    logger[isLasting ? "warn" : "debug"]({ ...at, reason, why }, "could not compact a partition; trying again later");
  }
}
