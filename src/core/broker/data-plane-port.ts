/**
 * The interface of the data plane for the gRPC services: requests to write and read partitions. If another broker leads
 * the partition, a request is refused with NOT_LEADER or LEADER_UNKNOWN. Every refusal is a QuireError.
 */

import type { QuireError } from "../../base/errors.ts";
import type { RecordMatcher } from "../../base/filters/compile-filter.ts";
import type { NodeId, Offset, Term } from "../../base/ids.ts";
import type { BatchJob, Duplicate } from "../../base/queues/job-options.ts";
import type { AcksName, RecordBatchHeader } from "../../base/records/record-batch.ts";
import type { ClientLane } from "../../base/scheduler/scheduler.ts";
import type { GroupInfo } from "../cluster/group-info.ts";
import type { TopicPartition } from "../cluster/view.ts";
import type { Frame } from "../storage/log.ts";
import type { Backup } from "./backup/backup-port.ts";
import type { Copies } from "./copies/copies-port.ts";
import type { GroupOffsets } from "./group-offsets/group-offsets-port.ts";
import type { FenceAnswer, FenceRequest } from "./growth/fence-writer.ts";
import type { KafkaInstance, KafkaWriter } from "./kafka-transactions/id-steps.ts";
import type { LeaderParts } from "./partition/leader-parts.ts";
import type { InheritedIds } from "./queues/ids/inherited-ids.ts";
import type { RecordSelector } from "./read/record-selector.ts";
import type { ProduceAdmission } from "./write/produce-admission.ts";

/** A batch to be written, before `checkBatch` has checked it. */
export interface OfferedBatch extends Omit<RecordBatchHeader, "compression" | "crc32"> {
  readonly compression: number;
  /** The CRC-32 of `body`, which the broker verifies. If undefined, the broker computes it. */
  readonly crc32: number | undefined;
  readonly body: Buffer;
  /** Set if `body` is a Kafka batch, whose records the edge has checked. */
  readonly kafka?: KafkaRecords | undefined;
}

/**
 * The facts about the records of a Kafka batch that the limits of a topic need. For a compressed batch, they are 0 and
 * -1.
 */
export interface KafkaRecords {
  readonly largestBytes: number;
  /** The position of the first record without a key, or -1. */
  readonly firstKeyless: number;
}

export interface ProduceRequest extends TopicPartition {
  /** The id that the topic must have; otherwise the leader refuses the batch with NOT_READY. */
  readonly topicId?: string | undefined;
  /**
   * The divisor with which keys or job ids have chosen the partition (`routedByOf`). If the partition has a fence for
   * more partitions, the leader refuses a new batch with PARTITIONS_ADDED.
   */
  readonly routedBy?: number | undefined;
  readonly acks: AcksName;
  /**
   * The time limit in milliseconds. If an admitted batch is not confirmed within this time, the answer is
   * WRITE_OUTCOME_UNKNOWN.
   */
  readonly timeoutMs: number;
  /**
   * The term that the leader must have; otherwise it refuses the batch with STALE_TERM. This keeps the order of batches
   * that a producer sends without waiting for answers.
   */
  readonly ifTerm?: Term;
  readonly batch: OfferedBatch;
  /** The options of records for queue groups. Undefined if no record has any. */
  readonly jobs?: readonly BatchJob[] | undefined;
  /** Whether the batch belongs to the transaction of its producer id and epoch. */
  readonly isTransactional?: boolean | undefined;
  /**
   * The lane in which the partition waits for the window of appends. Absent if the batch has passed that window on this
   * or another broker. The caller must ask the lane's `appendBacklog` before the next batch.
   */
  readonly lane?: ClientLane | undefined;
}

/** A request with what `IdQuestions` and `AppendTimes` add. */
export interface PreparedRequest extends ProduceRequest {
  /**
   * Set if the batch has the leader's time, and called unless the batch is refused or a retry. A merge calls it again,
   * with the time of the entry.
   */
  readonly onStampUsed?: (timeMs: number) => void;
  /** Whether the limit on memory has admitted the batch already. */
  readonly hasWaited?: boolean;
  readonly inherited?: InheritedIds | undefined;
}

export interface ProduceResult {
  /** The offset of the first record; -1 for `acks=none`. */
  readonly baseOffset: Offset;
  readonly term: Term;
  /** The number of replicas that are known to have the batch on disk; 0 for `acks=none`. */
  readonly replicasOnDisk: number;
  /** The records that queue groups skip because of their job ids. */
  readonly duplicates?: readonly Duplicate[];
  /** For a batch of a transaction, the number by which the transaction knows this partition. */
  readonly participant?: number;
  /**
   * The timestamp of all records, if the leader has set it. Also absent for the retry of a batch that can no longer be
   * read.
   */
  readonly appendTimeMs?: number;
}

/** A partition, and how it is read. */
export interface ReadTarget extends TopicPartition {
  /** The reader's rack; never empty. A follower in this rack may serve the read instead of the leader. */
  readonly rack?: string | undefined;
  /** Whether the records of open and aborted transactions are read too. */
  readonly uncommitted?: boolean | undefined;
  /**
   * The Kafka batches that the reader understands, with the bit `1 << KafkaCompression[name]` for each compression. It
   * gets the others in Quire's format. Undefined: it gets all batches as they are stored.
   */
  readonly kafkaCompressions?: number | undefined;
  /**
   * Whether the reader stores the batches elsewhere, which changes how Kafka batches are converted
   * (`kafka-conversions.ts`).
   */
  readonly isCopy?: boolean;
  /** Whether the records that compaction keeps only for queue groups are read too (`isHiddenBatch`). */
  readonly withHidden?: boolean;
  /** With `uncommitted`, still passes the batches that the object store knows as aborted. */
  readonly withoutAborted?: boolean;
  /**
   * The reader gets only the matching records, consecutive ones as an uncompressed batch. Its position passes the
   * others.
   */
  readonly filter?: RecordMatcher | undefined;
  /** The lane in which the filter works. Default: that of the broker's own calls. */
  readonly lane?: ClientLane | undefined;
}

export interface FetchRequest extends ReadTarget {
  readonly offset: Offset;
  /** The maximum size of the returned batches with their headers. The first batch is returned even if it is larger. */
  readonly bytesMax: number;
  /** The number of readable bytes to wait for. The wait ends after `waitMsMax` at the latest. */
  readonly bytesMin: number;
  readonly waitMsMax: number;
  /** Whether the wait also ends when only offsets without records were passed. */
  readonly endsWithProgress?: boolean;
}

export interface FetchResult {
  /** Record batches in offset order. The first one may begin before the requested offset. */
  readonly frames: readonly Frame[];
  readonly readableOffset: Offset;
  readonly logStartOffset: Offset;
  /** The offset at which the next fetch continues. */
  readonly nextOffset: Offset;
  readonly leader: { readonly nodeId: NodeId; readonly term: Term };
}

/** The offsets of a partition at one moment, as its leader knows them. */
export interface OffsetRange {
  readonly logStartOffset: Offset;
  readonly readableOffset: Offset;
  readonly highWatermark: Offset;
}

export interface ConfirmedRange extends OffsetRange {
  readonly term: Term;
  /**
   * Only if an object store has records: the first offset on the leader's disk, and the offset after the last stored
   * record.
   */
  readonly tiers?: { readonly localOffset: number; readonly storedOffset: number };
}

/** A reader's position in a partition, and a fence of that partition. */
export interface FenceQuery extends TopicPartition {
  readonly fence: number;
  /** The consumer group whose committed offset is the position. */
  readonly group?: Pick<GroupInfo, "name" | "begunAfter">;
  /** The position, if there is no group. Default: the log start offset. */
  readonly offset?: number;
}

export interface FenceDistance {
  /**
   * The number of records from the position to the fence, including those of open transactions. Deleted, aborted and
   * compacted records do not count. The number may be an estimate, but it is 0 only if there is no such record.
   */
  readonly remaining: number;
  /** False if the reader has no offset in the partition. */
  readonly hasOffset: boolean;
}

export interface FetchTarget extends TopicPartition, Pick<ReadTarget, "rack"> {
  readonly offset: Offset;
  readonly bytesMax: number;
}

/** A fetch from several partitions. The first batch of the answer may exceed both limits on its size. */
export interface MultiFetch extends Pick<FetchRequest, "bytesMax" | "bytesMin" | "waitMsMax"> {
  readonly targets: readonly FetchTarget[];
  readonly uncommitted: boolean;
  /** Ends the wait for new records. Those that are readable are still read. */
  readonly interrupt?: AbortSignal;
  /** Paces the reads of the partitions. */
  readonly lane?: ClientLane | undefined;
}

export interface FetchedPartition extends Pick<FetchResult, "frames" | "nextOffset"> {
  readonly range: OffsetRange;
}

export interface MultiFetcher {
  /**
   * Returns one outcome for each target, in the same order. The wait also ends with the first error, and when `signal`
   * is aborted. Calls must not overlap.
   */
  fetch(request: MultiFetch, signal: AbortSignal): Promise<(FetchedPartition | QuireError)[]>;
}

export type Position =
  | { readonly kind: "earliest" }
  | { readonly kind: "latest" }
  | { readonly kind: "offset"; readonly offset: Offset }
  | { readonly kind: "timestamp"; readonly timestampMs: number };

/**
 * A search by time that ignores the offsets before `from`. Unlike a `Position`, it cannot be forwarded to another
 * broker.
 */
export interface TimeFrom {
  readonly kind: "timestamp";
  readonly timestampMs: number;
  readonly from?: Offset;
}

/**
 * Reads one partition continuously, for a subscription. Call `next` until it resolves with undefined, and then wait for
 * the callback of `onReady`.
 */
export interface PartitionReader {
  readonly position: Offset;
  /** Whether `next` has returned undefined only because the records are on their way from the object store. */
  readonly waitsForStore?: boolean;
  /**
   * Returns the next batches: at least one, and more up to a total of `bytesMax`. The batches are empty if only aborted
   * records were passed. Returns undefined if there are no further records yet. Calls must not overlap.
   */
  next(bytesMax: number): Promise<FetchResult | undefined>;
  seek(offset: Offset): void;
  /**
   * Sets the callback for further records. After `next` has returned undefined, the callback is called once: when there
   * may be more records, or when `next` would throw an error, for example because this broker no longer leads the
   * partition.
   */
  onReady(ready: () => void): void;
  close(): void;
}

export interface DataPlane extends GroupOffsets, Copies {
  readonly backup: Backup;
  readonly parts: LeaderParts;
  /** Filters batches that were read once for many readers. */
  readonly selector: Pick<RecordSelector, "select">;
  /**
   * Writes a batch. `done` is called exactly once with the outcome, possibly before this function returns.
   *
   * @returns the term in which the leader has accepted the batch; undefined if the batch was refused or is not appended
   *   yet
   * @throws QuireError THROTTLED if `inflightBytes` has reached `inflightBytesMax`; `done` is then not called
   */
  produce(request: ProduceRequest, done: (outcome: ProduceResult | Error) => void): Term | undefined;
  /** Writes or finds the fence of a growth in a parent. */
  fence(request: FenceRequest): Promise<FenceAnswer>;
  /** Like `produce`, for a Kafka batch in the open transaction of a transactional id. Reports THROTTLED to `done`. */
  produceInTransaction(
    request: ProduceRequest,
    writer: Omit<KafkaWriter, keyof KafkaInstance>,
    done: (outcome: ProduceResult | Error) => void,
  ): void;
  /**
   * The total size of the batches that are being written. New batches are admitted only while this size is below
   * `inflightBytesMax`.
   */
  readonly inflightBytes: number;
  readonly inflightBytesMax: number;
  /**
   * Calls `run` once, when `inflightBytes` is below `inflightBytesMax`. Waiting callbacks are called in the order of
   * their registration. The returned function cancels the call.
   */
  onDrain(run: () => void): () => void;
  /**
   * The counterparts of these three members for large batches, which have a separate budget. The sizes are those at the
   * time of the access. See `fullAdmissionFor`.
   */
  readonly largeAdmission: ProduceAdmission;
  fetch(request: FetchRequest, signal: AbortSignal): Promise<FetchResult>;
  /** Returns an object for the successive fetches of one consumer. */
  multiFetcher(): MultiFetcher;
  /**
   * Returns the follower in the reader's rack that should serve a read instead of this broker. Returns undefined unless
   * this broker leads the partition and has the offset.
   */
  referral(at: FetchTarget): { readonly follower: NodeId; readonly range: OffsetRange } | undefined;
  /** Returns the offsets of a partition. The answer is linearizable. */
  confirmedRange(at: TopicPartition): Promise<ConfirmedRange>;
  /** Tells how far a reader is from a fence. The answer that a group has passed it is linearizable. */
  fenceDistance(query: FenceQuery, signal: AbortSignal): Promise<FenceDistance>;
  /** @throws QuireError if this broker cannot read the partition at `start` */
  reader(at: ReadTarget, start: Offset): PartitionReader;
  /**
   * Returns the offset of a position. For `latest` and for timestamps, the answer is linearizable: R replicas first
   * confirm that this broker still leads. `signal` ends a long search by time with CANCELLED. A follower answers only
   * for an offset, and names its `leader`.
   */
  listOffset(
    at: ReadTarget,
    position: Position | TimeFrom,
    signal?: AbortSignal,
  ): Promise<{ offset: Offset; timestampMs: number | undefined; term: Term; leader?: NodeId }>;
  /**
   * Moves the log start offset forward to `before`, unless it is already at or after `before`. Jobs of queue groups
   * before it are discarded. Resolves with the resulting log start offset.
   */
  trim(at: TopicPartition, before: Offset): Promise<Offset>;
}

export type { Frame };
