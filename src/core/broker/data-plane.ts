import { QuireError } from "../../base/errors.ts";
import { type NodeId, type Offset, type ReplicaSetId, type Term, offset as toOffset } from "../../base/ids.ts";
import { type Metrics, noOpMetrics } from "../../base/ports.ts";
import type { Scheduler } from "../../base/scheduler/scheduler.ts";
import type { TopicPartition } from "../cluster/view.ts";
import type { ParkedRows, Replica } from "../replica/replica-ports.ts";
import type { SegmentInfo } from "../storage/log.ts";
import { LocalBackup } from "./backup/local-backup.ts";
import { ChunkCache } from "./compaction/chunk-cache.ts";
import type { CopyRead, CopyReadResult, CopyWrite, CopyWriteResult } from "./copies/copies-port.ts";
import { type ReadCopyOptions, readCopy } from "./copies/read-copy.ts";
import { type WriteCopyOptions, writeCopy } from "./copies/write-copy.ts";
import type {
  ConfirmedRange,
  DataPlane,
  FenceDistance,
  FenceQuery,
  FetchRequest,
  FetchResult,
  FetchTarget,
  MultiFetcher,
  PartitionReader,
  Position,
  ProduceRequest,
  ProduceResult,
  ReadTarget,
  TimeFrom,
} from "./data-plane-port.ts";
import { RecordTimes } from "./formats/record-times.ts";
import type {
  CommittedOffset,
  CommittedOffsetQuery,
  OffsetCommit,
  ShownOffsetQuery,
} from "./group-offsets/group-offsets-port.ts";
import { LocalGroupOffsets } from "./group-offsets/local-group-offsets.ts";
import { type ParkedOffsetOptions, parkedOffset } from "./group-offsets/parked-offsets.ts";
import { fenceRefusal } from "./growth/fence-refusal.ts";
import { answerFence, type FenceAnswer, type FenceRequest } from "./growth/fence-writer.ts";
import type { KafkaInstance, KafkaWriter } from "./kafka-transactions/id-steps.ts";
import type { LeaderServices } from "./leader-services.ts";
import { BatchMergers } from "./merge/batch-merger.ts";
import { type ConfirmOptions, withConfirmedRange } from "./partition/confirm-read.ts";
import { Deadlines } from "./partition/deadlines.ts";
import { LeaderParts } from "./partition/leader-parts.ts";
import { ModuleLeaderships } from "./partition/module-leaderships.ts";
import type { ModuleServices, PartitionModule } from "./partition/partition-module.ts";
import { TrafficCounters } from "./partition/partition-traffic.ts";
import { PartitionWatch } from "./partition/partition-watch.ts";
import { ServedPartitions } from "./partition/served-partitions.ts";
import { RefusedBatches } from "./producers/refused-batches.ts";
import { LocalQueues, type LocalQueuesOptions } from "./queues/local-queues.ts";
import type { QueueOptions } from "./queues/queue-services.ts";
import { Cursor } from "./read/cursor.ts";
import { fenceDistance } from "./read/fence-distance.ts";
import { type FetchOptions, fetch } from "./read/fetch.ts";
import { referral } from "./read/follower-reads.ts";
import { KafkaConversions } from "./read/kafka-conversions.ts";
import { confirmedRange, type ListedOffset, type ListOptions, listOffset } from "./read/list-offsets.ts";
import { LocalReader } from "./read/local-reader.ts";
import { LocalMultiFetcher } from "./read/multi-fetcher.ts";
import { ReadMetrics } from "./read/read-metrics.ts";
import { ReadPace } from "./read/read-pace.ts";
import { RecordSelector } from "./read/record-selector.ts";
import { proposeTrim, trim, untilMarked } from "./retention/trim.ts";
import { LocalTransactions } from "./transactions/local-transactions.ts";
import type { TransactionOptions } from "./transactions/transaction-services.ts";
import { AppendTimes } from "./write/append-times.ts";
import { checkRoom } from "./write/check-room.ts";
import { IdQuestions } from "./write/id-questions.ts";
import { InflightBytes } from "./write/inflight-bytes.ts";
import { ParkedBatches } from "./write/parked-batches.ts";
import type { ProduceAdmission } from "./write/produce-admission.ts";
import { produceInTransaction } from "./write/produce-in-transaction.ts";
import type { ProduceOptions } from "./write/produce-options.ts";

export interface DataPlaneOptions extends ModuleServices, QueueOptions, TransactionOptions {
  readonly scheduler: Scheduler;
  readonly queuePolicies: LocalQueuesOptions["queuePolicies"];
  readonly replicaOf: (id: ReplicaSetId) => Replica | undefined;
  readonly parked?: ParkedRows;
  /**
   * Returns whether this broker's disk has room for this many more bytes, and reserves them if so. Called for every new
   * batch, so it must be cheap.
   */
  readonly hasRoom: (bytes: number) => boolean;
  readonly hasRoomAt: (broker: NodeId) => boolean;
  /** See `RoomOptions`. */
  readonly isHandingOver?: () => boolean;
  readonly onCommitted?: ProduceOptions["onCommitted"];
  readonly recordBytesMax: number;
  readonly batchBytesMax: number;
  /** The limit for the total size of the batches that are being written. At this size, new batches are refused. */
  readonly inflightBytesMax: number;
  /** The maximum number of fetches that wait for records at the same time. */
  readonly fetchWaitersMax: number;
  readonly metrics: Metrics;
  readonly modules: readonly PartitionModule[];
}

/**
 * The time limit for a trim, for the commit of a group offset, and for the confirmation that this broker still leads.
 */
const CONFIRM_MS_MAX = 10_000;

/** Writes and reads the partitions that this broker leads. */
export class LocalDataPlane implements DataPlane {
  readonly selector: RecordSelector;
  readonly leaderships: ModuleLeaderships;
  readonly queues: LocalQueues;
  readonly transactions: LocalTransactions;
  readonly backup: LocalBackup;
  readonly parts = new LeaderParts();
  readonly services: LeaderServices;
  readonly traffic = new TrafficCounters();
  readonly pace: ReadPace;
  readonly partitions: ServedPartitions;
  readonly #watch: PartitionWatch;
  readonly #deadlines: Deadlines;
  readonly #inflight: InflightBytes;
  readonly #produce: ProduceOptions;
  readonly #appendTimes: AppendTimes;
  readonly #parkedBatches: ParkedBatches;
  readonly #fetch: FetchOptions;
  readonly #readCopy: ReadCopyOptions;
  readonly #writeCopy: WriteCopyOptions;
  readonly #groupOffsets: LocalGroupOffsets;
  readonly #parkedOffsets: ParkedOffsetOptions;
  readonly #list: ListOptions;
  readonly #referrals: Pick<DataPlaneOptions, "view" | "replicaOf">;
  readonly #confirm: ConfirmOptions;

  constructor(options: DataPlaneOptions) {
    const {
      view,
      replicaOf,
      clock,
      hasRoom,
      hasRoomAt,
      recordBytesMax,
      batchBytesMax,
      inflightBytesMax,
      fetchWaitersMax,
      groups,
      metrics,
    } = options;
    this.leaderships = new ModuleLeaderships(options, options.modules);
    this.partitions = new ServedPartitions(view, replicaOf);
    this.#referrals = { view, replicaOf };
    this.#watch = new PartitionWatch(view, replicaOf);
    this.#deadlines = new Deadlines(clock);
    this.pace = new ReadPace(clock, options.scheduler.background("catch-up"));
    this.#inflight = new InflightBytes(inflightBytesMax, clock);
    this.#confirm = { partitions: this.partitions, deadlines: this.#deadlines, confirmMsMax: CONFIRM_MS_MAX };
    this.#list = { ...this.#confirm, times: new RecordTimes(options.records, clock) };
    const logger = options.logger.child({ part: "queues" });
    const chunks = new ChunkCache(options.records);
    const mergers = new BatchMergers(options.records, clock);
    const ownRecords: Pick<LocalQueuesOptions, "checkRoom" | "checkFence" | "proposeWaiting"> = {
      checkRoom: (at, bytes, replica) => checkRoom(this.#produce, at, bytes, replica),
      checkFence: (at, routedBy) => {
        const refusal = fenceRefusal(this.#produce, this.partitions.serving(at), at, routedBy);
        if (refusal !== undefined) throw refusal;
      },
      proposeWaiting: (replica) => void mergers.of(replica).flush(),
    };
    this.queues = new LocalQueues({
      ...options,
      chunks,
      logger,
      partitions: this.partitions,
      deadlines: this.#deadlines,
      traffic: this.traffic,
      ...ownRecords,
    });
    const shared = {
      ...this.#confirm,
      watch: this.#watch,
      clock,
      pace: this.pace,
      leaderships: this.leaderships,
      traffic: this.traffic,
    };
    this.#groupOffsets = new LocalGroupOffsets({ ...shared, groups, time: options.time });
    this.#parkedOffsets = options;
    this.transactions = new LocalTransactions({
      ...options,
      ...this.#confirm,
      groupOffsets: this.#groupOffsets,
      queues: this.queues,
    });
    const modules = {
      queues: this.queues,
      transactions: this.transactions,
      refusedBatches: new RefusedBatches(clock),
      mergers,
    };
    const room = {
      hasRoom,
      hasRoomAt,
      isHandingOver: options.isHandingOver,
      isAlive: (broker: NodeId) => view.isAlive(broker),
    };
    const commitSeconds = metrics.histogram("quire_commit_duration_seconds", {});
    const onCommitted = (bytes: number, tookMs: number): void => {
      commitSeconds.record(tookMs / 1_000);
      this.pace.committed(bytes, tookMs);
      options.onCommitted?.(bytes, tookMs);
    };
    this.#produce = {
      ...shared,
      ...room,
      ...modules,
      parts: this.parts,
      time: options.time,
      view,
      inflight: this.#inflight,
      recordBytesMax,
      batchBytesMax,
      onCommitted,
      records: options.records,
    };
    this.selector = new RecordSelector(options.records, clock, options.scheduler);
    const caches = { chunks, conversions: new KafkaConversions(options.records, clock), selector: this.selector };
    this.#fetch = { ...shared, ...caches, reads: new ReadMetrics(options), waitersMax: fetchWaitersMax, waiters: 0 };
    const lane = options.scheduler.background("copies");
    this.#readCopy = { view, lane, fetch: this.#fetch, records: options.records, queues: this.queues };
    this.#writeCopy = { ...this.#produce, view, lane, queues: this.queues };
    this.backup = new LocalBackup({
      ...this.#fetch,
      lane,
      records: options.records,
      view,
      groups,
      queues: this.queues,
      parts: this.parts,
    });
    const uncounted = { ...this.#fetch, reads: new ReadMetrics({ ...options, metrics: noOpMetrics }) };
    this.#appendTimes = new AppendTimes(this.#produce, {
      records: options.records,
      time: options.time,
      fetch: (request) =>
        fetch({ ...uncounted, traffic: new TrafficCounters() }, request, new AbortController().signal),
    });
    const idQuestions = new IdQuestions(this.#produce, this.#appendTimes);
    this.#parkedBatches = new ParkedBatches({ view, clock, inflight: this.#inflight }, idQuestions);
    this.services = {
      ...options,
      ...shared,
      ...ownRecords,
      cursor: (at, position) => new Cursor({ ...uncounted, traffic: new TrafficCounters() }, at, position),
      cutLog: (at) => this.completeSegment(at),
    };
  }

  get inflightBytes(): number {
    return this.#inflight.bytes;
  }

  get inflightBytesMax(): number {
    return this.#inflight.max;
  }

  onDrain(run: () => void): () => void {
    return this.#inflight.onDrain(run);
  }

  get largeAdmission(): ProduceAdmission {
    const { large } = this.#inflight;
    return { inflightBytes: large.bytes, inflightBytesMax: large.max, onDrain: (run) => large.onDrain(run) };
  }

  produce(request: ProduceRequest, done: (outcome: ProduceResult | Error) => void): Term | undefined {
    return this.#parkedBatches.produce(request, done);
  }

  /** Whether a reader waits for the records of a partition. */
  isWatched(id: ReplicaSetId): boolean {
    return this.#watch.has(id);
  }

  produceInTransaction(
    request: ProduceRequest,
    writer: Omit<KafkaWriter, keyof KafkaInstance>,
    done: (outcome: ProduceResult | Error) => void,
  ): void {
    this.#parkedBatches.produce(request, done, {
      produce: (held, answer) => void produceInTransaction(this.#produce, this.#appendTimes, held, writer, answer),
    });
  }

  fence(request: FenceRequest): Promise<FenceAnswer> {
    return answerFence(this.#produce, request);
  }

  fetch(request: FetchRequest, signal: AbortSignal): Promise<FetchResult> {
    return withConfirmedRange(this.#confirm, request, () => fetch(this.#fetch, request, signal));
  }

  multiFetcher(): MultiFetcher {
    return new LocalMultiFetcher(this.#fetch);
  }

  referral(at: FetchTarget): ReturnType<DataPlane["referral"]> {
    return referral(this.#referrals, at);
  }

  confirmedRange(at: TopicPartition): Promise<ConfirmedRange> {
    return confirmedRange(this.#confirm, at);
  }

  fenceDistance(query: FenceQuery, signal: AbortSignal): Promise<FenceDistance> {
    return fenceDistance({ ...this.#confirm, cursor: this.services.cursor }, query, signal);
  }

  readCopy(request: CopyRead, signal: AbortSignal): Promise<CopyReadResult> {
    return withConfirmedRange(this.#confirm, request, () => readCopy(this.#readCopy, request, signal));
  }

  writeCopy(request: CopyWrite, timeoutMs: number): Promise<CopyWriteResult> {
    return writeCopy(this.#writeCopy, request, timeoutMs);
  }

  reader(at: ReadTarget, start: Offset): PartitionReader {
    return new LocalReader(this.#fetch, at, start);
  }

  listOffset(at: ReadTarget, position: Position | TimeFrom, signal?: AbortSignal): Promise<ListedOffset> {
    return withConfirmedRange(this.#confirm, at, () => listOffset(this.#list, at, position, signal));
  }

  async trim(at: TopicPartition, before: Offset): Promise<Offset> {
    await untilMarked(this.#confirm, at, before);
    return await withConfirmedRange(this.#confirm, at, () =>
      trim({ ...this.#confirm, parts: this.parts, queues: this.queues, timeoutMs: CONFIRM_MS_MAX }, at, before),
    );
  }

  /**
   * Deletes the records of expired segments, except those that queue groups still need. Resolves with the resulting log
   * start offset.
   */
  async expire(at: TopicPartition, segments: readonly SegmentInfo[]): Promise<Offset> {
    const { replica } = this.partitions.serving(at);
    const before = await this.queues.beforeRetention(replica, segments);
    // The topic may have been deleted and created again meanwhile, and the offset means nothing in the new one.
    if (this.partitions.serving(at).replica !== replica) return replica.logStartOffset;
    return await trim({ ...this.#confirm, parts: this.parts, timeoutMs: CONFIRM_MS_MAX }, at, before);
  }

  /**
   * Appends an entry without an effect, which every release can apply. It completes the newest segment if that is old
   * enough.
   */
  async completeSegment(at: TopicPartition): Promise<void> {
    await proposeTrim({ ...this.#confirm, timeoutMs: CONFIRM_MS_MAX }, at, toOffset(0));
  }

  commitOffset(commit: OffsetCommit): Promise<{ readonly offset: Offset; readonly term: Term }> {
    return withConfirmedRange(this.#confirm, commit, () => this.#groupOffsets.commitOffset(commit));
  }

  committedOffset(query: CommittedOffsetQuery): Promise<CommittedOffset> {
    return this.#groupOffsets.committedOffset(query);
  }

  parkedOffset(query: ShownOffsetQuery): CommittedOffset | undefined {
    return parkedOffset(this.#parkedOffsets, query);
  }

  /**
   * Refuses all further requests, and wakes those that wait for records, for the disk or for the cluster metadata. Call
   * this before the replicas stop.
   */
  close(): void {
    const why = new QuireError("SHUTTING_DOWN", "this broker is shutting down; its partitions move to other brokers", {
      retryAfterMs: 100,
    });
    this.partitions.close(why);
    this.queues.close(why);
    this.transactions.close();
    this.parts.close();
    this.#watch.close();
    this.pace.close();
    this.#groupOffsets.close();
    this.#deadlines.close();
  }
}
