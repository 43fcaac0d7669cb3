import { QuireError } from "../../../../base/errors.ts";
import { type LogIndex, logIndex, type Offset, term, offset as toOffset } from "../../../../base/ids.ts";
import { EntryKind } from "../../../../base/records/entry-kind.ts";
import { endOffsetOf, type Frame } from "../../../../base/records/frame.ts";
import { frameBytes } from "../../../../base/records/frame-codec.ts";
import type { ReadDetail, Replica } from "../../../replica/replica-ports.ts";
import { dropped } from "../../../storage/log.ts";
import { DamagedPart, type Pages } from "../objects/pages.ts";
import type { History } from "../state/history-of.ts";
import { localStartOf, storedParts } from "../state/needs.ts";
import type { StoredPart } from "../state/stored-part.ts";
import type { ObjectReader, OpenObject } from "./object-reader.ts";

export interface HistoryParts {
  readonly pages: Pages;
  readonly reader: ObjectReader;
  /** @throws QuireError if the partition is unknown */
  readonly folderOf: (replica: Replica) => string;
  readonly suspect: (replica: Replica, part: StoredPart) => void;
  /**
   * @throws QuireError STORE_UNAVAILABLE if this broker's store is not the cluster's, so that every object seems
   *   missing
   */
  readonly checkPlace?: () => Promise<void>;
  /** Lets a read-only or recovered partition learn what another cluster has deleted. */
  readonly follow?: (replica: Replica) => Promise<void> | undefined;
}

type Found = Awaited<ReturnType<History["findTimestamp"]>>;

/** A log in both tiers. It prefers the disk, and turns to the store if a segment is dropped during a read. */
export class TieredHistory implements History {
  readonly #replica: Replica;
  readonly #log: Replica["log"];
  readonly #parts: HistoryParts;

  constructor(replica: Replica, parts: HistoryParts) {
    this.#replica = replica;
    this.#log = replica.log;
    this.#parts = parts;
  }

  /** Entries with forgotten aborts end with their objects, even if the disk still has them. */
  get logStart(): History["logStart"] {
    const index = Math.min(
      localStartOf(this.#replica).index,
      (storedParts(this.#replica)[0]?.first ?? Number.POSITIVE_INFINITY) - 1,
    );
    return index === this.#log.logStart.index ? this.#log.logStart : { index: logIndex(index), term: term(0) };
  }

  get startOffset(): Offset {
    return toOffset(
      Math.min(
        localStartOf(this.#replica).offset,
        storedParts(this.#replica)[0]?.startOffset ?? Number.POSITIVE_INFINITY,
      ),
    );
  }

  get endOffset(): Offset {
    return this.#log.endOffset;
  }

  readCached(from: LogIndex, through: LogIndex, bytesMax: number, detail?: ReadDetail): Frame[] | undefined {
    return this.#isOnlyStored(from) ? undefined : this.#log.readCached(from, through, bytesMax, detail);
  }

  read(from: LogIndex, through: LogIndex, bytesMax: number, detail?: ReadDetail, memory?: Buffer): Promise<Frame[]> {
    return this.#fromEither({
      isStored: () => this.#isOnlyStored(from),
      local: () => this.#log.read(from, through, bytesMax, detail, memory),
      stored: () => this.#readStored(from, through, bytesMax),
    });
  }

  indexOfOffset(offset: Offset): Promise<LogIndex> {
    return this.#fromEither({
      isStored: () => offset < localStartOf(this.#replica).offset && offset >= this.startOffset,
      local: () => this.#log.indexOfOffset(offset),
      stored: async () => {
        const object = await this.#open(({ endOffset }) => endOffset > offset);
        const at = object?.outline.blocks.findLastIndex(({ startOffset }) => startOffset <= offset) ?? -1;
        const frame =
          object && at >= 0 ? await this.#find(object, at, (each) => endOffsetOf(each) > offset) : undefined;
        if (frame === undefined)
          throw offset < this.startOffset ? dropped(`offset ${offset}`, this.startOffset) : this.#hole(object);
        return frame.index;
      },
    });
  }

  async findTimestamp(timestampMs: number, from: LogIndex): Promise<Found> {
    for (let next: number = from; ;) {
      const end = localStartOf(this.#replica).index;
      const stored = next > end ? undefined : await this.#whileChanging(() => this.#findStored(timestampMs, next, end));
      if (stored !== undefined) return stored;
      next = Math.max(next, end + 1);
      const local = await this.#log.findTimestamp(timestampMs, logIndex(next)).catch((thrown: unknown) => {
        if (localStartOf(this.#replica).index === end) throw thrown;
        return undefined;
      });
      if (localStartOf(this.#replica).index === end) return local;
    }
  }

  #isOnlyStored(index: number): boolean {
    return index <= localStartOf(this.#replica).index && index > this.logStart.index;
  }

  async #fromEither<Result>({
    isStored,
    local,
    stored,
  }: {
    isStored(): boolean;
    local(): Promise<Result>;
    stored(): Promise<Result>;
  }): Promise<Result> {
    try {
      const result = isStored() ? undefined : await local();
      // Otherwise the state may have forgotten the aborts among these entries during the read.
      if (result !== undefined && !isStored()) return result;
    } catch (thrown) {
      if (!isStored()) throw thrown;
    }
    return await this.#whileChanging(stored);
  }

  /** A part that is missing after a change of the state may have been deleted by right. */
  async #whileChanging<Result>(read: () => Promise<Result>): Promise<Result> {
    for (;;) {
      const [oldest] = storedParts(this.#replica);
      try {
        return await read();
      } catch (thrown) {
        if (!(thrown instanceof DamagedPart)) throw thrown;
        // A deposed leader does not know what its successor has deleted.
        await this.#replica.readIndex();
        await this.#parts.follow?.(this.#replica);
        if (storedParts(this.#replica)[0] !== oldest) continue;
        await this.#parts.checkPlace?.();
        this.#parts.suspect(this.#replica, thrown.part);
        throw thrown;
      }
    }
  }

  /**
   * Continues after the block of `from` only with blocks that have arrived, so that the first records do not wait for
   * further requests, and damage stops no read before it.
   */
  async #readStored(from: number, through: number, bytesMax: number): Promise<Frame[]> {
    const object = await this.#open(({ last }) => last >= from);
    const at = object?.outline.blocks.findLastIndex(({ first }) => first <= from) ?? -1;
    if (object === undefined || at < 0)
      throw from <= this.logStart.index ? dropped(`entry ${from}`, this.logStart.index + 1) : this.#hole(object);
    let next = from;
    let bytes = 0;
    const select = (frames: readonly Frame[]): Frame[] => {
      const chosen: Frame[] = [];
      for (let i = next - (frames[0] as Frame).index; i < frames.length && next <= through; i++, next++) {
        const frame = frames[i] as Frame;
        bytes += frameBytes(frame);
        if (bytes > bytesMax && next > from) break;
        chosen.push(frame);
      }
      return chosen;
    };
    let taken = await this.#frames(object, at, select);
    for (let more = at + 1; next <= through && this.#parts.reader.isReady(object, more, bytesMax - bytes); more++)
      taken = taken.concat(await this.#frames(object, more, select));
    return taken;
  }

  async #findStored(timestampMs: number, from: number, through: number): Promise<Found> {
    const isWanted = ({ index, kind, batch }: Frame): boolean =>
      index >= from && kind === EntryKind.records && batch.maxTimestampMs >= timestampMs;
    for (let next = from; ;) {
      const object = await this.#open(
        ({ first, last, maxTimestampMs }) => last >= next && first <= through && maxTimestampMs >= timestampMs,
      );
      if (object === undefined) return undefined;
      const { blocks } = object.outline;
      for (const [at, { maxTimestampMs }] of blocks.entries()) {
        if (maxTimestampMs < timestampMs || (blocks[at + 1]?.first ?? Number.POSITIVE_INFINITY) <= from) continue;
        const frame = await this.#find(object, at, isWanted);
        if (frame !== undefined) return { index: frame.index, baseOffset: frame.baseOffset };
      }
      next = object.part.last + 1;
    }
  }

  async #open(matches: (part: StoredPart) => boolean): Promise<OpenObject | undefined> {
    const { pages, reader, folderOf } = this.#parts;
    const folder = folderOf(this.#replica);
    const part = (await pages.pathTo(folder, storedParts(this.#replica), matches)).at(-1);
    return part && (await reader.open(folder, part));
  }

  async #find(object: OpenObject, at: number, isWanted: (frame: Frame) => boolean): Promise<Frame | undefined> {
    const [found] = await this.#frames(object, at, (frames) => {
      const frame = frames.find(isWanted);
      return frame === undefined ? [] : [frame];
    });
    return found;
  }

  #frames(object: OpenObject, at: number, select: (frames: readonly Frame[]) => Frame[]): Promise<Frame[]> {
    return this.#parts.reader.frames(object, at, select, ({ part }) =>
      this.#open(({ first, last }) => last > part.last && first <= localStartOf(this.#replica).index),
    );
  }

  /** Only the recovery after a lost quorum can leave entries in neither tier. */
  #hole(next: OpenObject | undefined): QuireError {
    const offset = next?.part.startOffset ?? this.#log.startOffset;
    return new QuireError(
      "STORE_DAMAGED",
      `the records just before offset ${offset} are neither in the store nor on this broker; continue at that offset`,
    );
  }
}
