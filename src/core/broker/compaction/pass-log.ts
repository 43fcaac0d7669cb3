import { QuireError } from "../../../base/errors.ts";
import { indexPlus, type LogIndex, offset } from "../../../base/ids.ts";
import { MIB } from "../../../base/limits.ts";
import type { Counter } from "../../../base/ports.ts";
import { endOffsetOf, type Frame, hasRecords } from "../../../base/records/frame.ts";
import { frameBytes } from "../../../base/records/frame-codec.ts";
import { EntryKind, type Placed, type Proposal, type Replica } from "../../replica/replica-ports.ts";
import { memoryForReads } from "../../storage/log.ts";
import type { RecordCodec } from "../formats/record-codec.ts";
import type { ReadPace } from "../read/read-pace.ts";
import { abortedOffsets } from "../readable-range.ts";
import { historyOf } from "../tiers/state/history-of.ts";
import type { Chunk } from "./chunk-directory.ts";
import { type Fragment, fragmentOfFrame } from "./fragments.ts";
import type { PassState } from "./pass-state.ts";
import { type ChunkStep, type EndStep, encodeStep } from "./pass-steps.ts";
import { type ReadChunk, readChunk } from "./read-chunk.ts";

const READ_BYTES = MIB;
/** The number of steps that may wait for their commit. A batch of a producer waits behind them. */
const PROPOSED_MAX = 2;
/**
 * The part of each read that counts for `ReadPace`. A pass reads new records twice and the older ones once, and must
 * still keep up with producers.
 */
const PACED_SHARE = 0.5;

export interface PassLogOptions {
  readonly replica: Replica;
  readonly state: PassState;
  readonly records: RecordCodec;
  readonly pace: Pick<ReadPace, "turn" | "done">;
  readonly pause: () => Promise<void>;
  /** Returns why the pass must end, or undefined if it may continue. */
  readonly obstacle: () => string | undefined;
  /** Whether the disks have room for a chunk of this size. */
  readonly hasRoom: (bytes: number) => boolean;
  readonly readBytes: Counter;
  readonly writtenBytes: Counter;
}

const interrupted = (why: string): QuireError => new QuireError("CANCELLED", why);

/**
 * The reads and writes of one pass. Its methods throw a `QuireError`: CANCELLED if the pass cannot continue, or that of
 * the log or the replica.
 */
export class PassLog {
  readonly #options: PassLogOptions;
  readonly #proposed: Promise<Placed | Error>[] = [];
  /**
   * Reads of a long range take turns with two buffers. New ones would live long enough to stay until V8 collects its
   * whole heap.
   */
  readonly #memories: Buffer[] = [];
  #pass = 0;
  #sequence = 0;

  constructor(options: PassLogOptions) {
    this.#options = options;
  }

  /** Begins the pass, and with it a segment. Returns the next offset of the log at that point. */
  async begin(): Promise<number> {
    const placed = await this.#propose({ kind: EntryKind.compactionBegin, body: Buffer.alloc(0) });
    if (placed instanceof Error) throw placed;
    this.#pass = placed.index;
    return placed.baseOffset;
  }

  /** Proposes a step. Waits only if it is the end, or if too many steps are not applied yet. */
  async write(step: ChunkStep | EndStep): Promise<void> {
    this.#check();
    const body = encodeStep({ pass: this.#pass, sequence: this.#sequence++, step });
    if (step.kind === "chunk" && !this.#options.hasRoom(body.length))
      throw new QuireError("DISK_FULL", "the disk of a replica is nearly full; free some space");
    this.#options.writtenBytes.add(body.length);
    this.#proposed.push(this.#propose({ kind: EntryKind.compactionStep, body }));
    await this.applied(step.kind === "end" ? 0 : PROPOSED_MAX);
  }

  /** Waits until at most this many of the proposed steps are not applied. */
  async applied(except = 0): Promise<void> {
    while (this.#proposed.length > except) {
      const outcome = await this.#proposed.shift();
      if (outcome instanceof Error) throw outcome;
    }
  }

  async chunk(chunk: Chunk): Promise<ReadChunk> {
    const { replica, records, pause } = this.#options;
    await pause();
    return await this.#paced(
      () => readChunk(historyOf(replica), chunk, records),
      () => chunk.bytes,
    );
  }

  /**
   * Returns the batches from `from` on that begin before `to`, except aborted ones. Reads ahead while the caller works,
   * and later reuses their memory.
   */
  async *batches(from: number, to: number): AsyncGenerator<readonly Fragment[]> {
    const { replica, pause } = this.#options;
    const start = Math.max(from, historyOf(replica).startOffset);
    if (start >= to) return;
    let reading: Promise<Frame[]> | undefined = this.#read(await historyOf(replica).indexOfOffset(offset(start)));
    try {
      for (let turn = 0; reading !== undefined; turn = 1 - turn) {
        const frames: Frame[] = await reading;
        const last = frames.at(-1);
        reading = last !== undefined && endOffsetOf(last) < to ? this.#readAfter(last, turn) : undefined;
        // The failure of the next read is thrown when that read is awaited.
        reading?.catch(() => undefined);
        // Lets other work run, and lets the next read reach the disk before the caller occupies the event loop.
        await pause();
        const aborted = abortedOffsets(replica);
        const isCommitted = (frame: Frame): boolean => !(frame.isTransactional && aborted.has(endOffsetOf(frame) - 1));
        yield frames
          .filter((frame) => hasRecords(frame) && frame.baseOffset < to && isCommitted(frame) && !frame.isAborted)
          .map(fragmentOfFrame);
      }
    } finally {
      await reading?.catch(() => undefined);
    }
  }

  /** Passes over the chunks of earlier passes without reading them all. */
  async #readAfter(last: Frame, turn: number): Promise<Frame[]> {
    const log = historyOf(this.#options.replica);
    this.#memories[turn] ??= memoryForReads(READ_BYTES);
    const from =
      last.kind === EntryKind.compactionStep ? await log.indexOfOffset(last.baseOffset) : indexPlus(last.index, 1);
    return await this.#read(from, this.#memories[turn]);
  }

  #read(from: LogIndex, memory?: Buffer): Promise<Frame[]> {
    const { replica } = this.#options;
    return this.#paced(
      () => historyOf(replica).read(from, replica.appliedIndex, READ_BYTES, "whole", memory),
      (frames) => frames.reduce((sum, frame) => sum + frameBytes(frame), 0),
    );
  }

  /** Reads from memory are paced too, because the work on their records competes with producers as well. */
  async #paced<Result>(read: () => Promise<Result>, bytesOf: (result: Result) => number): Promise<Result> {
    const { replica, pace, readBytes } = this.#options;
    const turn = await pace.turn(replica, READ_BYTES * PACED_SHARE, () => true);
    let bytes = 0;
    try {
      this.#check();
      const result = await read();
      bytes = bytesOf(result);
      readBytes.add(bytes);
      return result;
    } finally {
      if (turn !== undefined) pace.done(turn, bytes * PACED_SHARE);
    }
  }

  #check(): void {
    const { obstacle, state } = this.#options;
    const why = obstacle();
    if (why !== undefined) throw interrupted(why);
    if (state.runningPass !== this.#pass)
      throw interrupted("the partition has refused a step, for example because a queue group has begun");
  }

  #propose(proposal: Proposal): Promise<Placed | Error> {
    return new Promise((resolve) => this.#options.replica.propose(proposal, resolve));
  }
}
