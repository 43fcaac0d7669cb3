import { QuireError, toQuireError } from "../../../../base/errors.ts";
import { indexPlus, type LogIndex, logIndex, offset as toOffset } from "../../../../base/ids.ts";
import { KIB, limits } from "../../../../base/limits.ts";
import {
  BodyFormat,
  endOffsetOf,
  type Frame,
  hasPlainBody,
  hasRecords,
  isCompressed,
} from "../../../../base/records/frame.ts";
import { servedBytesMaxOf } from "../../../../base/topics/size-limits.ts";
import { EntryKind, type Replica } from "../../../replica/replica-ports.ts";
import { ChunkDirectory } from "../../compaction/chunk-directory.ts";
import { compactedFrames } from "../../compaction/compacted-frames.ts";
import { findState } from "../../partition/partition-state.ts";
import { compactedOffset } from "../../readable-range.ts";
import { historyOf } from "../../tiers/state/history-of.ts";
import { localStartOf } from "../../tiers/state/needs.ts";
import type { QueueServices } from "../queue-services.ts";
import type { QueueState } from "../state/queue-state.ts";
import type { BatchCache } from "./batch-cache.ts";
import { BatchList } from "./batch-list.ts";
import {
  AppendedBatch,
  type CachedBatch,
  CarriedBatch,
  CompressedBatch,
  type JobBatch,
  type LaidOut,
  laidOut,
} from "./job-batch.ts";
import type { QueueWriter } from "./queue-writer.ts";

/** The maximum number of batches that one read adds to the cache. */
const READ_BATCHES_MAX = 256;

/** Finds the records of one partition by offset: in the cache, in the log, in chunks, or among the carried records. */
export class JobBatches {
  readonly #replica: Replica;
  readonly #state: QueueState;
  readonly #services: QueueServices;
  readonly #writer: Pick<QueueWriter, "write">;
  readonly #readAhead: ReadAhead;
  readonly #cached: BatchList<CachedBatch>;
  #last: JobBatch | undefined;
  /** No entry before `index` has a record from `offset` on. New records are found from here without a lookup. */
  #tail: { readonly offset: number; readonly index: LogIndex };
  /**
   * `QueueState.newestGroup` when the cached batches were read. A later group must not get those that compaction has
   * removed since.
   */
  #newestGroup: number;
  /**
   * `retainNew` drops no batch before this offset, so that a batch that is read again for a retry serves further
   * retries too.
   */
  #newFrom: number;
  #isClosed = false;

  constructor(replica: Replica, state: QueueState, services: QueueServices, writer: Pick<QueueWriter, "write">) {
    this.#replica = replica;
    this.#state = state;
    this.#services = services;
    this.#writer = writer;
    this.#cached = new BatchList(services.cache, (dropped) => {
      if (this.#last === dropped) this.#last = undefined;
    });
    this.#readAhead = new ReadAhead(services.cache);
    this.#newestGroup = state.newestGroup;
    this.#newFrom = replica.highWatermark;
    this.#tail = { offset: replica.highWatermark, index: indexPlus(replica.appliedIndex, 1) };
  }

  /** Returns the batch with a committed record, if that needs no wait. */
  find(offset: number): JobBatch | undefined {
    if (this.#newestGroup !== this.#state.newestGroup) this.#groupBegan();
    if (this.#last !== undefined && this.#last.positionOf(offset) >= 0) return this.#last;
    const batch = this.#cached.at(offset);
    if (batch === undefined || batch instanceof CompressedBatch || batch.positionOf(offset) < 0)
      return offset === this.#tail.offset ? this.#readTail() : undefined;
    this.#services.cache.touch(batch);
    this.#last = batch;
    return batch;
  }

  /**
   * Returns the batch with a committed record, or undefined if the record is deleted.
   *
   * @throws QuireError if the log cannot be read
   */
  async load(offset: number): Promise<JobBatch | undefined> {
    for (;;) {
      const found = this.find(offset);
      if (found !== undefined) return found;
      const source = this.#sourceOf(offset);
      if (source === undefined) return undefined;
      try {
        const { newestGroup } = this.#state;
        const batch = await (typeof source === "number" ? this.#readPiece(offset) : this.#readBatch(offset, source));
        if (newestGroup !== this.#state.newestGroup) this.#groupBegan();
        else if (batch !== undefined && batch.positionOf(offset) >= 0) return batch;
        else if (this.#sourceOf(offset) === source) return undefined;
      } catch (thrown) {
        // Retention or compaction may have moved the record during the read.
        if (this.#sourceOf(offset) === source) throw thrown;
      }
    }
  }

  /**
   * Returns the end of a range from `offset` whose records only the object store has; `offset` itself if its record is
   * local.
   */
  storedUntil(offset: number): number {
    const replica = this.#replica;
    const source = this.#sourceOf(offset);
    const local = localStartOf(replica);
    if (source === "log") return Math.max(offset, local.offset);
    const entry = source === "chunk" ? findState(replica, ChunkDirectory)?.next(offset) : this.#state.pieceOf(offset);
    if (entry === undefined || entry.index > local.index) return offset;
    return Math.min(entry.to, source === "chunk" ? compactedOffset(replica) : replica.logStartOffset);
  }

  /** Drops the batches for which `isWanted` is false, so that an idle group takes no memory. */
  retain(isWanted: (batch: CachedBatch) => boolean): void {
    this.#cached.retain(isWanted);
  }

  /**
   * Drops the newest batches, from the oldest of them on, until one is wanted. They keep the buffers of network
   * messages alive. If these outlive two collections of new objects, V8 has to collect its whole heap every few
   * seconds, which delays jobs by tens of milliseconds.
   */
  retainNew(isWanted: (batch: CachedBatch) => boolean): void {
    for (let batch = this.#cached.next(this.#newFrom); batch !== undefined; batch = this.#cached.next(this.#newFrom)) {
      if (isWanted(batch)) return;
      this.#newFrom = batch.to;
      this.#cached.drop(batch);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.retain(() => false);
  }

  /** Returns the log index of the entry with a carried record. */
  #sourceOf(offset: number): "log" | "chunk" | number | undefined {
    if (offset < this.#replica.logStartOffset) return this.#state.pieceOf(offset)?.index;
    return offset < compactedOffset(this.#replica) ? "chunk" : "log";
  }

  #groupBegan(): void {
    this.#newestGroup = this.#state.newestGroup;
    if (compactedOffset(this.#replica) > 0) this.retain(() => false);
  }

  #readTail(): JobBatch | undefined {
    const log = historyOf(this.#replica);
    const { appliedIndex } = this.#replica;
    if (this.#tail.offset < compactedOffset(this.#replica)) return undefined;
    while (this.#tail.index > log.logStart.index && this.#tail.index <= appliedIndex) {
      const [frame] = log.readCached(this.#tail.index, appliedIndex, 0) ?? [];
      if (frame === undefined || !hasPlainBody(frame)) return undefined;
      this.#tail = { offset: endOffsetOf(frame), index: indexPlus(frame.index, 1) };
      if (hasRecords(frame))
        return this.#keep(
          new AppendedBatch(frame, laidOut(frame.body, frame.batch.recordCount, this.#services.records)),
        );
    }
    return undefined;
  }

  async #readBatch(offset: number, source: "log" | "chunk"): Promise<JobBatch | undefined> {
    const cached = this.#cached.at(offset);
    if (cached instanceof CompressedBatch) return this.#keep(await this.#decode(cached.frame));
    return await (source === "log" ? this.#readLog(offset) : this.#readChunk(offset));
  }

  async #readLog(offset: number): Promise<JobBatch | undefined> {
    const log = historyOf(this.#replica);
    const index = await log.indexOfOffset(toOffset(offset));
    const bytesMax = this.#readAhead.bytesAt(index);
    const frames = await log.read(index, this.#replica.appliedIndex, bytesMax);
    this.#readAhead.add({ index, bytesMax, entries: frames.length });
    // A group that has begun after the partition forgot these aborts counts them as unfinished.
    const aborted = frames.filter(
      (frame) => frame.isAborted && this.#state.nextNeeded(frame.baseOffset) < endOffsetOf(frame),
    );
    if (aborted.length > 0)
      await this.#writer.write({
        kind: "omit",
        areAborted: true,
        offsets: aborted.flatMap((frame) => [frame.baseOffset, endOffsetOf(frame)]),
      });
    const [first, ...others] = frames
      .filter((frame) => hasRecords(frame) && !frame.isAborted)
      .slice(0, READ_BATCHES_MAX);
    if (first === undefined) return undefined;
    const batch = await this.#decode(first);
    this.#passed(first);
    for (const frame of others) {
      await this.#keepForLater(frame);
      this.#passed(frame);
    }
    return this.#keep(batch);
  }

  /**
   * Reads jobs from a compacted chunk. A group that has begun after a pass counts the removed records as unfinished,
   * until a step omits them.
   */
  async #readChunk(offset: number): Promise<JobBatch | undefined> {
    const { frames, removed } = await compactedFrames(this.#replica, this.#services.chunks, {
      offset,
      framesMax: READ_BATCHES_MAX,
    });
    const [first, ...others] = frames;
    for (const frame of others) await this.#keepForLater(frame);
    const batch = first && this.#keep(await this.#decode(first));
    const offsets = removed
      .filter(({ from, to }) => this.#state.nextNeeded(from) < to)
      .flatMap(({ from, to }) => [from, to]);
    if (offsets.length > 0) await this.#writer.write({ kind: "omit", offsets });
    return batch;
  }

  async #keepForLater(frame: Frame): Promise<void> {
    if (!isCompressed(frame)) this.#keep(await this.#decode(frame));
    else if (this.#cached.at(frame.baseOffset) === undefined) this.#keep(new CompressedBatch(frame));
  }

  #passed(frame: Frame): void {
    if (frame.index >= this.#tail.index) this.#tail = { offset: endOffsetOf(frame), index: indexPlus(frame.index, 1) };
  }

  async #decode(frame: Frame): Promise<JobBatch> {
    if (!hasPlainBody(frame)) return new AppendedBatch(frame, await this.#uncompress(frame).catch(toQuireError));
    // The body of a frame from disk may be a slice of a larger buffer.
    return new AppendedBatch(frame, laidOut(Buffer.from(frame.body), frame.batch.recordCount, this.#services.records));
  }

  async #uncompress(frame: Frame): Promise<LaidOut> {
    const { records, clock, view } = this.#services;
    const pause = (): Promise<void> => new Promise((resolve) => clock.soon(resolve));
    const { baseOffset, batch } = frame;
    const body = await (frame.bodyFormat === BodyFormat.kafkaBatch
      ? records.fromKafka({ baseOffset, baseTimestampMs: batch.baseTimestampMs, body: frame.body }, pause)
      : records.uncompress(frame));
    // Until the view is ready, it may lack the topic's setting, and a job that is too large permanently becomes a dead
    // letter.
    const recordBytesMax = view.ready
      ? servedBytesMaxOf(view.partitionOf(this.#replica.replicaSetId)?.topic.settings)
      : limits.largeBatchBytes;
    return { body, layout: await records.layoutInSlices(body, batch.recordCount, pause, recordBytesMax) };
  }

  async #readPiece(offset: number): Promise<JobBatch | undefined> {
    const piece = this.#state.pieceOf(offset);
    if (piece === undefined) return undefined;
    const [frame] = await historyOf(this.#replica).read(logIndex(piece.index), logIndex(piece.index), 0);
    if (frame?.kind !== EntryKind.carriedRecords)
      throw new QuireError("LOG_CORRUPT", `entry ${piece.index} does not contain the carried record ${offset}`);
    return this.#keep(new CarriedBatch(frame, piece, this.#services.records));
  }

  #keep<Batch extends CachedBatch>(batch: Batch): Batch {
    if (this.#isClosed) return batch;
    this.#cached.add(batch);
    if (!(batch instanceof CompressedBatch)) this.#last = batch;
    return batch;
  }
}

/**
 * The usual size of one read. Further batches in it are kept too, because small batches would otherwise need a read
 * each.
 */
const READ_BYTES = 128 * KIB;
const SHORT_READ_BYTES = 16 * KIB;
/** Groups, priorities and keys each advance at their own place in the log. */
const PLACES_MAX = 64;

/**
 * Chooses the size of a partition's reads. If jobs are taken out of log order, further batches would only evict others
 * that are just as useful.
 */
class ReadAhead {
  readonly #cache: BatchCache;
  /**
   * For each recent read, the log indexes at which another read continues it. A gap of about one usual read is allowed,
   * because retries skip batches.
   */
  readonly #places: { readonly from: number; readonly to: number }[] = [];

  constructor(cache: BatchCache) {
    this.#cache = cache;
  }

  bytesAt(index: number): number {
    const isUseful =
      this.#cache.hasRoom(READ_BYTES) || this.#places.some(({ from, to }) => index > from && index <= to);
    return isUseful ? READ_BYTES : SHORT_READ_BYTES;
  }

  add({
    index,
    bytesMax,
    entries,
  }: {
    readonly index: number;
    readonly bytesMax: number;
    readonly entries: number;
  }): void {
    if (this.#places.push({ from: index, to: index + entries * (1 + READ_BYTES / bytesMax) }) > PLACES_MAX)
      this.#places.shift();
  }
}
