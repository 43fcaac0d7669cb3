import { limits } from "../../base/limits.js";
import type { Moment, Random } from "../../base/ports.js";
import { Compression } from "../../base/record-batch.js";
import type { PartitionState } from "../partition-state.js";
import type { RecordCodec } from "../queues/record-codec.js";
import { QueueState } from "../queues/state/queue-state.js";
import { OpenTransactions } from "../transactions/participant/open-transactions.js";
import { type Chunk, ChunkDirectory } from "./chunk-directory.js";
import { CHUNK_BYTES, ChunkWriter } from "./chunk-writer.js";
import { HASH_WORDS, KeyHash } from "./key-hash.js";
import { KeyMap, type KeyMemory } from "./key-map.js";
import type { PassLog } from "./pass-log.js";
import { PassState } from "./pass-state.js";
import { endOfRun, type Run } from "./runs.js";
import { RecordType, ScannedRecords, SLICE_RECORDS } from "./scanned-records.js";
import { Fate, splitRun } from "./split-run.js";

export interface PassOptions {
  readonly log: PassLog;
  readonly partition: PartitionState;
  readonly records: RecordCodec;
  readonly memory: KeyMemory;
  readonly random: Random;
  readonly pause: () => Promise<void>;
  readonly now: Moment;
  /** See `LocalQueues.duringCompaction`. */
  readonly prepareQueues: (end: number) => Promise<void>;
  /** Whether the records of a batch may be removed, as far as their age is concerned. */
  readonly isOldEnough: (batch: Run) => boolean;
  /** The offset before which the time of the tombstones has passed. */
  readonly tombstonesTo: number;
  /** See `ChunkWriterOptions.spanMsMax`. */
  readonly spanMsMax: number;
}

export interface PassResult {
  readonly cleanTo: number;
  readonly removedRecords: number;
  readonly isPartial: boolean;
}

/**
 * One pass of compaction over a partition, by its leader. It notes the newest offset of each key from `PassState.cleanTo` on, as far as the memory reaches.
 * It then writes all records up to there again as chunks, except those that have a newer record or are expired tombstones.
 */
export class Pass {
  readonly #options: PassOptions;
  readonly #state: PassState;
  readonly #directory: ChunkDirectory;
  readonly #scanned: ScannedRecords;
  /** The log start offset when the pass was planned. A later trim only makes some of the work needless. */
  readonly #start: number;
  #keys: KeyMap | undefined;
  #fates = new Uint8Array(0);
  /** No record before this offset is needed by a queue group, as far as the pass has come. */
  #nextNeeded = -1;
  #hasTombstones = false;
  #isPartial = false;
  #removedRecords = 0;

  constructor(options: PassOptions) {
    const { partition, records, random, pause } = options;
    this.#options = options;
    this.#state = partition.stateOf(PassState);
    this.#directory = partition.stateOf(ChunkDirectory);
    this.#scanned = new ScannedRecords(records, new KeyHash(random), pause);
    this.#start = partition.logStartOffset();
  }

  /** @throws QuireError as `PassLog`; UNSUPPORTED if this broker lacks the compression of a batch */
  async run(): Promise<PassResult> {
    const { log, partition, prepareQueues, tombstonesTo } = this.#options;
    const nextOffset = await log.begin();
    const end = Math.min(nextOffset, partition.find(OpenTransactions)?.firstNeededOffset() ?? nextOffset);
    await prepareQueues(end);
    const cleanTo = await this.#noteKeys(Math.max(this.#start, this.#state.cleanTo), end);
    await this.#rewrite(Math.max(cleanTo, this.#directory.compactedTo));
    await log.write({ kind: "end", cleanTo, tombstonesTo, hasTombstones: this.#hasTombstones, isPartial: this.#isPartial });
    return { cleanTo, removedRecords: this.#removedRecords, isPartial: this.#isPartial };
  }

  /** Returns the offset before which all keys are noted. */
  async #noteKeys(from: number, to: number): Promise<number> {
    const { memory, isOldEnough } = this.#options;
    for await (const runs of this.#runs(from, to)) {
      for (const run of runs) {
        if (run.isHidden || endOfRun(run) <= from) continue;
        if (!isOldEnough(run)) return Math.max(from, run.baseOffset);
        this.#keys ??= new KeyMap(memory, run.baseOffset, { min: run.recordCount, max: to - run.baseOffset });
        this.#isPartial = !this.#keys.hasRoom(run.recordCount, endOfRun(run));
        if (this.#isPartial) return run.baseOffset;
        if (await this.#scanned.scan(run)) await this.#inSlices(run, (first, end) => this.#noteSlice(run, first, end));
      }
    }
    return Math.max(from, to);
  }

  /** The runs begin in chunks if an earlier pass was interrupted. */
  async *#runs(from: number, to: number): AsyncGenerator<readonly Run[]> {
    const { log } = this.#options;
    const directory = this.#directory;
    for (let chunk = directory.next(from); chunk !== undefined; chunk = directory.next(chunk.to)) yield (await log.chunk(chunk)).runs;
    yield* log.batches(Math.max(from, directory.compactedTo), to);
  }

  #noteSlice({ baseOffset }: Run, first: number, end: number): void {
    const { types, hashes } = this.#scanned;
    for (let at = first; at < end; at++) {
      if (types[at] !== RecordType.keyless) this.#keys?.set(hashes, at * HASH_WORDS, baseOffset + at);
      if (types[at] === RecordType.tombstone) this.#hasTombstones = true;
    }
  }

  async #rewrite(to: number): Promise<void> {
    const { log, records, now, spanMsMax } = this.#options;
    const { chunks, compactedTo } = this.#directory;
    const from = Math.min(this.#start, chunks[0]?.from ?? this.#start);
    const writer = new ChunkWriter({ from, write: (step) => log.write(step), records, now, spanMsMax });
    for (const chunk of [...chunks]) await this.#rewriteChunk(chunk, writer);
    for await (const batches of log.batches(Math.max(this.#start, compactedTo), to)) {
      for (const batch of batches) await this.#rewriteRun(batch, writer, { isBatch: true, wasCompressed: batch.compression !== Compression.none });
    }
    writer.passed(to, 0);
    await writer.flush();
  }

  async #rewriteChunk(chunk: Chunk, writer: ChunkWriter): Promise<void> {
    const { runs, isCompressed } = await this.#options.log.chunk(chunk);
    // Small chunks are always written again, which merges them.
    const mayStay = chunk.index > this.#state.freshAfter && chunk.bytes >= CHUNK_BYTES / 16;
    if (mayStay && !(await this.#changesAny(runs))) {
      writer.passed(chunk.from, 0);
      await writer.flush(chunk.from, chunk.to);
    } else for (const run of runs) await this.#rewriteRun(run, writer, { isBatch: false, wasCompressed: isCompressed });
    writer.passed(chunk.to, 0);
  }

  async #changesAny(runs: readonly Run[]): Promise<boolean> {
    const nextNeeded = this.#nextNeeded;
    for (const run of runs) {
      const present = run.isHidden ? Fate.hide : Fate.keep;
      if (!(await this.#judge(run)) || this.#fates.subarray(0, run.recordCount).every((fate) => fate === present)) continue;
      // The runs are judged again.
      this.#nextNeeded = nextNeeded;
      return true;
    }
    return false;
  }

  /** A chunk may end within a batch, which readers use until its last part is written, but not within a run of an earlier chunk. */
  async #rewriteRun(run: Run, writer: ChunkWriter, { isBatch, wasCompressed }: { isBatch: boolean; wasCompressed: boolean }): Promise<void> {
    writer.passed(run.baseOffset, 0);
    if (writer.isFull || writer.isTooLate(run)) await writer.flush();
    if (await this.#judge(run)) {
      let visible = 0;
      for (const part of splitRun(run, this.#scanned, this.#fates)) {
        if (isBatch && writer.isFull) await writer.flush(part.baseOffset);
        writer.add(part.body.length > limits.batchBytes ? await writer.shrink(part) : part, wasCompressed);
        if (!part.isHidden) visible += part.recordCount;
      }
      if (!run.isHidden) this.#removedRecords += run.recordCount - visible;
    } else if (endOfRun(run) > this.#start) writer.add(run, false);
    writer.passed(endOfRun(run), run.body.length);
  }

  /** Sets `#fates`. Returns false for a malformed run, which stays as it is, because its keys are unknown. */
  async #judge(run: Run): Promise<boolean> {
    if (!(await this.#scanned.scan(run))) return false;
    if (this.#fates.length < run.recordCount) this.#fates = new Uint8Array(this.#scanned.ends.length);
    await this.#inSlices(run, (first, end) => {
      for (let at = first; at < end; at++) this.#fates[at] = this.#fateOf(run, at);
    });
    return true;
  }

  #fateOf({ baseOffset, isHidden }: Run, at: number): number {
    const offset = baseOffset + at;
    if (offset < this.#start) return Fate.remove;
    if (!isHidden && !this.#isObsolete(offset, at)) return Fate.keep;
    if (this.#nextNeeded < offset) this.#nextNeeded = this.#options.partition.find(QueueState)?.nextNeeded(offset) ?? Number.POSITIVE_INFINITY;
    return this.#nextNeeded === offset ? Fate.hide : Fate.remove;
  }

  #isObsolete(offset: number, at: number): boolean {
    const { types, hashes } = this.#scanned;
    if (types[at] === RecordType.keyless) return false;
    if (types[at] === RecordType.tombstone && offset < this.#options.tombstonesTo) return true;
    return (this.#keys?.get(hashes, at * HASH_WORDS) ?? -1) > offset;
  }

  async #inSlices({ recordCount }: Run, work: (first: number, end: number) => void): Promise<void> {
    for (let first = 0; first < recordCount; first += SLICE_RECORDS) {
      if (first > 0) await this.#options.pause();
      work(first, Math.min(recordCount, first + SLICE_RECORDS));
    }
  }
}
