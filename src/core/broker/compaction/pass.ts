import { limits } from "../../../base/limits.ts";
import type { Moment, Random } from "../../../base/ports.ts";
import type { RecordCodec } from "../formats/record-codec.ts";
import type { PartitionState } from "../partition/partition-state.ts";
import { QueueState } from "../queues/state/queue-state.ts";
import { OpenTransactions } from "../transactions/participant/open-transactions.ts";
import { type Chunk, ChunkDirectory } from "./chunk-directory.ts";
import { CHUNK_BYTES, ChunkWriter, type FragmentSource } from "./chunk-writer.ts";
import { endOfFragment, type Fragment, isCompressedFragment } from "./fragments.ts";
import { HASH_WORDS, KeyHash, type KeySecret, newKeySecret } from "./key-hash.ts";
import { KeyMap } from "./key-map.ts";
import type { MovedKeys } from "./moved-keys.ts";
import type { PassLog } from "./pass-log.ts";
import { PassState } from "./pass-state.ts";
import { ReplacedRecords } from "./replaced-records.ts";
import { RecordType, ScannedRecords, SLICE_RECORDS } from "./scanned-records.ts";
import { Fate, splitFragment } from "./split-fragment.ts";

export interface PassOptions {
  readonly log: PassLog;
  readonly partition: PartitionState;
  readonly records: RecordCodec;
  /** The memory for keys. */
  readonly memoryBytes: number;
  readonly random: Random;
  readonly pause: () => Promise<void>;
  readonly now: Moment;
  /** Whether the records of a batch may be removed, as far as their age is concerned. */
  readonly isOldEnough: (batch: Fragment) => boolean;
  /** Awaited before any record before `end` is removed. */
  readonly beforeRemoval?: (end: number) => Promise<unknown> | undefined;
  /** The offset before which the time of the tombstones has passed. */
  readonly tombstonesTo: number;
  readonly tombstoneRetentionMs: number;
  /** Set in an ancestor whose descendants may still replace records. */
  readonly movedKeys: MovedKeys | undefined;
  /** See `ChunkWriterOptions.spanMsMax`. */
  readonly spanMsMax: number;
  /** See `servedBytesMaxOf`. Default: the limit of a usual topic. */
  readonly recordBytesMax?: number;
}

export interface PassResult {
  readonly cleanTo: number;
  readonly removedRecords: number;
  readonly isPartial: boolean;
}

/**
 * One pass of compaction over a partition, by its leader. It notes the newest offset of each key from
 * `PassState.cleanTo` on, as far as the memory reaches. It then writes all records up to there again as chunks, except
 * those that have a newer record, here or in a descendant, or are expired tombstones.
 */
export class Pass {
  readonly #options: PassOptions;
  readonly #state: PassState;
  readonly #directory: ChunkDirectory;
  readonly #scanned: ScannedRecords;
  readonly #secret: KeySecret;
  /** The memory for the partition's own keys. Those of descendants get as much. */
  readonly #memoryBytes: number;
  /** The log start offset when the pass was planned. A later trim only makes some of the work needless. */
  readonly #start: number;
  #keys: KeyMap | undefined;
  #replaced = new ReplacedRecords(0, 0);
  #fates = new Uint8Array(0);
  /** No record before this offset is needed by a queue group, as far as the pass has come. */
  #nextNeeded = -1;
  #hasTombstones = false;
  #hasDuplicates = false;
  #isPartial = false;
  #removedRecords = 0;

  constructor(options: PassOptions) {
    const { partition, records, random, pause } = options;
    this.#options = options;
    this.#state = partition.stateOf(PassState);
    this.#directory = partition.stateOf(ChunkDirectory);
    this.#secret = newKeySecret(random);
    this.#memoryBytes = options.memoryBytes / (options.movedKeys === undefined ? 1 : 2);
    this.#scanned = new ScannedRecords(records, new KeyHash(this.#secret), pause);
    this.#start = partition.logStartOffset();
  }

  /** @throws QuireError as `PassLog`; UNSUPPORTED if this broker lacks the compression of a batch */
  async run(): Promise<PassResult> {
    const { log, partition, tombstonesTo, tombstoneRetentionMs, now, movedKeys } = this.#options;
    const nextOffset = await log.begin();
    const end = Math.min(nextOffset, partition.find(OpenTransactions)?.firstNeededOffset() ?? nextOffset);
    try {
      const cleanTo = await this.#noteKeys(Math.max(this.#start, this.#state.cleanTo), end);
      await movedKeys?.read(cleanTo, this.#memoryBytes, this.#secret);
      this.#isPartial ||= movedKeys?.isPartial === true;
      await this.#options.beforeRemoval?.(cleanTo);
      await this.#rewrite(Math.max(cleanTo, this.#directory.compactedTo));
      await log.write({
        kind: "end",
        cleanTo,
        tombstonesTo,
        hasTombstones: this.#hasTombstones,
        isPartial: this.#isPartial,
        passed: movedKeys && { offsets: movedKeys.passed(), retainedSinceMs: now.earliestMs - tombstoneRetentionMs },
      });
      return { cleanTo, removedRecords: this.#removedRecords, isPartial: this.#isPartial };
    } finally {
      this.#freeKeys();
      movedKeys?.free();
    }
  }

  #freeKeys(): void {
    this.#keys?.free();
    this.#keys = undefined;
  }

  /** Returns the offset before which all keys are noted. */
  async #noteKeys(from: number, to: number): Promise<number> {
    const { isOldEnough } = this.#options;
    this.#replaced = new ReplacedRecords(from, Math.max(from, to));
    for await (const fragments of this.#fragments(from, to)) {
      for (const fragment of fragments) {
        if (fragment.isHidden || endOfFragment(fragment) <= from) continue;
        if (!isOldEnough(fragment)) return Math.max(from, fragment.baseOffset);
        this.#keys ??= new KeyMap(this.#memoryBytes, fragment.baseOffset, {
          min: fragment.recordCount,
          max: to - fragment.baseOffset,
        });
        this.#isPartial = !this.#keys.hasRoom(fragment.recordCount, endOfFragment(fragment));
        if (this.#isPartial) return fragment.baseOffset;
        if (await this.#scanned.scan(fragment, { hashesKeys: true }))
          await this.#inSlices(fragment, (first, end) => this.#noteSlice(fragment, first, end));
      }
    }
    return Math.max(from, to);
  }

  /** The fragments begin in chunks if an earlier pass was interrupted. */
  async *#fragments(from: number, to: number): AsyncGenerator<readonly Fragment[]> {
    const { log } = this.#options;
    const directory = this.#directory;
    for (let chunk = directory.next(from); chunk !== undefined; chunk = directory.next(chunk.to))
      yield (await log.chunk(chunk)).fragments;
    yield* log.batches(Math.max(from, directory.compactedTo), to);
  }

  #noteSlice({ baseOffset }: Fragment, first: number, end: number): void {
    const { types, hashes } = this.#scanned;
    for (let at = first; at < end; at++) {
      if (types[at] === RecordType.duplicate) this.#noteDuplicate(at, baseOffset + at);
      else if (types[at] !== RecordType.keyless) {
        this.#replaced.add(this.#keys?.set(hashes, at * HASH_WORDS, baseOffset + at) ?? -1);
        this.#replaced.add(this.#newestDuplicateOf(at));
      }
      if (types[at] === RecordType.tombstone) this.#hasTombstones = true;
    }
  }

  /**
   * A duplicate replaces only duplicates. If it replaced its job, a queue group that begins later would run neither.
   */
  #noteDuplicate(at: number, offset: number): void {
    this.#hasDuplicates = true;
    this.#replaced.add(this.#keys?.set(this.#scanned.duplicateHashOf(at), 0, offset) ?? -1);
  }

  /** Returns the offset of the newest noted duplicate with the key of a scanned record, or -1. */
  #newestDuplicateOf(at: number): number {
    return this.#hasDuplicates ? (this.#keys?.get(this.#scanned.duplicateHashOf(at), 0) ?? -1) : -1;
  }

  async #rewrite(to: number): Promise<void> {
    const directory = this.#directory;
    const { lastIndex, compactedTo } = directory;
    // The batches that were appended between the old chunks come first. Until they are replaced, no segment with an old
    // chunk can be dropped.
    const betweenTo = Math.min(to, this.#state.recent.at(-2)?.lastOffset ?? 0);
    if (betweenTo > compactedTo && directory.bytes > CHUNK_BYTES) {
      await this.#rewriteBatches(betweenTo, this.#writerFrom(compactedTo));
      await this.#options.log.applied();
    }
    const writer = this.#writerFrom(Math.min(this.#start, directory.chunks[0]?.from ?? this.#start));
    for (const chunk of [...directory.chunks]) {
      // Small chunks are always written again, which merges them.
      const mayStay =
        chunk.index > this.#state.freshAfter && chunk.index <= lastIndex && chunk.bytes >= CHUNK_BYTES / 16;
      await this.#rewriteChunk(chunk, writer, mayStay);
    }
    if (this.#replaced.covers(Math.max(this.#start, directory.compactedTo), to)) this.#freeKeys();
    await this.#rewriteBatches(to, writer);
  }

  #writerFrom(from: number): ChunkWriter {
    const { log, records, now, spanMsMax } = this.#options;
    this.#nextNeeded = -1;
    return new ChunkWriter({ from, write: (step) => log.write(step), records, now, spanMsMax });
  }

  /** Replaces the batches before `to`, and ends the writer's last chunk. */
  async #rewriteBatches(to: number, writer: ChunkWriter): Promise<void> {
    for await (const batches of this.#options.log.batches(Math.max(this.#start, this.#directory.compactedTo), to)) {
      for (const batch of batches)
        await this.#rewriteFragment(batch, writer, { chunk: undefined, wasCompressed: isCompressedFragment(batch) });
    }
    writer.passed(to, 0);
    await writer.flush();
  }

  async #rewriteChunk(chunk: Chunk, writer: ChunkWriter, mayStay: boolean): Promise<void> {
    const { fragments, isCompressed } = await this.#options.log.chunk(chunk);
    if (mayStay && !(await this.#changesAny(fragments))) {
      writer.passed(chunk.from, 0);
      await writer.flush(chunk.from, chunk.to);
    } else
      for (const fragment of fragments)
        await this.#rewriteFragment(fragment, writer, { chunk, wasCompressed: isCompressed });
    writer.passed(chunk.to, 0);
  }

  async #changesAny(fragments: readonly Fragment[]): Promise<boolean> {
    const nextNeeded = this.#nextNeeded;
    for (const fragment of fragments) {
      const present = fragment.isHidden ? Fate.hide : Fate.keep;
      if (
        !(await this.#judge(fragment)) ||
        this.#fates.subarray(0, fragment.recordCount).every((fate) => fate === present)
      )
        continue;
      // The fragments are judged again.
      this.#nextNeeded = nextNeeded;
      return true;
    }
    return false;
  }

  /**
   * A chunk may end within a batch, which readers use until its last part is written, but not within a fragment of an
   * earlier chunk.
   */
  async #rewriteFragment(fragment: Fragment, writer: ChunkWriter, source: FragmentSource): Promise<void> {
    writer.passed(fragment.baseOffset, 0);
    if (writer.isFull || writer.isTooLate(fragment, source)) await writer.flush();
    if (await this.#judge(fragment)) {
      const { recordBytesMax = limits.batchBytes } = this.#options;
      let visible = 0;
      for (const part of splitFragment(fragment, this.#scanned, this.#fates)) {
        if (source.chunk === undefined && writer.isFull) await writer.flush(part.baseOffset);
        writer.add(part.body.length > recordBytesMax ? await writer.shrink(part, recordBytesMax) : part, source);
        if (!part.isHidden) visible += part.recordCount;
      }
      if (!fragment.isHidden) this.#removedRecords += fragment.recordCount - visible;
    } else if (endOfFragment(fragment) > this.#start) writer.add(fragment, { ...source, wasCompressed: false });
    writer.passed(endOfFragment(fragment), fragment.body.length);
  }

  /** Sets `#fates`. Returns false for a malformed fragment, which stays as it is, because its keys are unknown. */
  async #judge(fragment: Fragment): Promise<boolean> {
    const moved = this.#options.movedKeys?.concerns(fragment) ? this.#options.movedKeys : undefined;
    const hashesKeys =
      moved !== undefined ||
      !this.#replaced.covers(Math.max(this.#start, fragment.baseOffset), endOfFragment(fragment));
    if (!(await this.#scanned.scan(fragment, { hashesKeys }))) return false;
    if (moved !== undefined) await moved.scan(this.#scanned, fragment);
    if (this.#fates.length < fragment.recordCount) this.#fates = new Uint8Array(this.#scanned.ends.length);
    await this.#inSlices(fragment, (first, end) => {
      for (let at = first; at < end; at++) this.#fates[at] = this.#fateOf(fragment, at, moved);
    });
    return true;
  }

  #fateOf({ baseOffset, isHidden }: Fragment, at: number, moved: MovedKeys | undefined): number {
    const offset = baseOffset + at;
    if (offset < this.#start) return Fate.remove;
    if (!isHidden && !this.#isObsolete(offset, at) && !moved?.isReplaced(this.#scanned, at, offset)) return Fate.keep;
    if (this.#nextNeeded < offset)
      this.#nextNeeded = this.#options.partition.find(QueueState)?.nextNeeded(offset) ?? Number.POSITIVE_INFINITY;
    return this.#nextNeeded === offset ? Fate.hide : Fate.remove;
  }

  #isObsolete(offset: number, at: number): boolean {
    const { types, hashes } = this.#scanned;
    if (types[at] === RecordType.keyless) return false;
    if (types[at] === RecordType.tombstone && offset < this.#options.tombstonesTo) return true;
    if (this.#replaced.covers(offset, offset + 1)) return this.#replaced.has(offset);
    if (types[at] === RecordType.duplicate && this.#newestDuplicateOf(at) > offset) return true;
    return (this.#keys?.get(hashes, at * HASH_WORDS) ?? -1) > offset;
  }

  async #inSlices({ recordCount }: Fragment, work: (first: number, end: number) => void): Promise<void> {
    for (let first = 0; first < recordCount; first += SLICE_RECORDS) {
      if (first > 0) await this.#options.pause();
      work(first, Math.min(recordCount, first + SLICE_RECORDS));
    }
  }
}
