import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { type LogIndex, logIndex, type Offset, type Term } from "../../../base/ids.ts";
import type { Clock, ClusterTime, Histogram, Moment } from "../../../base/ports.ts";
import type { Frame } from "../../../base/records/frame.ts";
import { frameBytes } from "../../../base/records/frame-codec.ts";
import type { Doubt, LogPosition, TermRun } from "../../consensus/types.ts";
import type { TailCache } from "../cache/tail-cache.ts";
import type { TailWindow } from "../cache/tail-window.ts";
import { type Files, writeFile } from "../files.ts";
import type { Journal } from "../journal/journal.ts";
import { LogInJournal } from "../journal/log-in-journal.ts";
import type { Replay } from "../journal/replay.ts";
import type { Log, LogCallbacks, LogSettings, ReadDetail, SegmentInfo } from "../log.ts";
import type { LogVerifier } from "../log-verifier.ts";
import type { ReplicaRecord } from "../replica-store.ts";
import type { SharedFolder } from "../shared-folder.ts";
import type { SmallFolder } from "../small/small-folder.ts";
import { CHECKPOINT_FORMAT, type Checkpoint, CheckpointFile, encodeCheckpoint, FAILED_NAME } from "./checkpoint.ts";
import { cutPlaceOf } from "./cut-place.ts";
import type { EndNote } from "./log-ends.ts";
import { LogReader } from "./log-reader.ts";
import { LogReads } from "./log-reads.ts";
import type { LogState } from "./log-state.ts";
import { LogWriter } from "./log-writer.ts";
import type { OpenSegments } from "./open-segments.ts";
import { removeSegment } from "./pending-cut.ts";
import type { RecoveredLog } from "./recover-log.ts";
import { mergeDoubts } from "./recovery-rules.ts";
import { SegmentedVerifier } from "./segmented-verifier.ts";

export interface SegmentedLogOptions {
  /**
   * Must be a `RetryingFiles`, which repeats a read after a temporary error and reports a persistent error as damage.
   */
  readonly files: Files;
  /** Replaces `files` in the log's verifier. */
  readonly verifierFiles?: Files;
  /** The folder for the files of this log only. Created if it does not exist. */
  readonly folder: string;
  /** The parent of `folder`, if other logs use it too. */
  readonly logsFolder?: Pick<SharedFolder, "change">;
  /** The folder, if it is in the database when the log is opened. `files` must then show it. */
  readonly small?: Pick<SmallFolder, "holds" | "moveOut" | "isSmall"> | undefined;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly settings: LogSettings;
  readonly callbacks: LogCallbacks;
  /** Shared by all logs of a broker. */
  readonly tailCache: TailCache;
  /** Shared by all logs of a broker. */
  readonly openSegments: OpenSegments;
  /** Receives the duration of each sync of a segment, in seconds. */
  readonly syncSeconds: Histogram;
  /**
   * Whether the replica is new and has acknowledged nothing. Its folder may then be missing or empty. For any other
   * replica, a missing or empty folder means that the log is lost.
   */
  readonly isNew: boolean;
  /** The id of the machine's current boot; empty if unknown. Only used with `flush: interval`. */
  readonly bootId: string;
  /** The saved end of the log, by which recovery can detect that the log was cut off. */
  readonly endNote?: EndNote | undefined;
  /**
   * The journal that all logs of a broker share for small appends, and the replica that identifies this log's entries
   * in it.
   */
  readonly journal?: { readonly journal: Journal; readonly record: ReplicaRecord } | undefined;
}

/** The log of one replica in segment files. Opened with `openSegmentedLog`. */
export class SegmentedLog implements Log {
  failureAtClose: Error | undefined;
  readonly #options: SegmentedLogOptions;
  readonly #state: LogState;
  readonly #window: TailWindow;
  readonly #writer: LogWriter;
  readonly #reader: LogReader;
  readonly #reads: LogReads;
  readonly #checkpoint: CheckpointFile;
  #settings: LogSettings;
  #doubt: Doubt | undefined;
  /** See `Checkpoint.deferredIn`. */
  #deferredIn: string | undefined;
  #failureMark: Promise<void> = Promise.resolve();
  #closing: Promise<void> | undefined;
  /** Whether the checkpoint on disk may be out of date. If so, closing the log writes a new one. */
  #isChanged: boolean;
  #syncedIndex: LogIndex;

  constructor(options: SegmentedLogOptions, { state, durable, doubt, isCheckpointed, voidThrough }: RecoveredLog) {
    const { files, folder, clock, syncSeconds, openSegments, journal, endNote, callbacks } = options;
    this.#options = options;
    this.#settings = options.settings;
    this.#state = state;
    this.#doubt = doubt;
    this.#isChanged = !isCheckpointed;
    this.#syncedIndex = durable.index;
    const { small } = options;
    const window = options.tailCache.window();
    this.#window = window;
    this.#checkpoint = new CheckpointFile(files, folder, () => this.#image());
    this.#writer = new LogWriter({
      files,
      folder,
      state,
      window,
      openSegments,
      clock,
      syncSeconds,
      settings: () => this.#settings,
      checkpoint: this.#checkpoint,
      durable,
      openJournal:
        journal && ((due) => new LogInJournal({ ...journal, window, index: durable.index, voidThrough, due, small })),
      endNote,
      markDeferred: (isDeferred) => this.#markDeferred(isDeferred),
      onSynced: (last) => this.#synced(last),
      onFailed: (error) => this.#failed(error),
    });
    this.#reader = new LogReader({
      folder,
      state,
      window,
      openSegments,
      writtenIndex: () => this.#writer.writtenIndex,
    });
    this.#reads = new LogReads({
      state,
      window,
      reader: this.#reader,
      onDamaged: (error) => callbacks.onDamaged?.(error),
    });
  }

  /**
   * Appends the entries that only the journal contains. Resolves when these entries and the log's doubt, if any, are on
   * disk.
   *
   * If the log is in doubt, later recoveries ignore all its current entries in the journal. Some of these entries may
   * be unreadable now, but readable to a later process, which must not append them.
   *
   * The same holds if the journal has failed. Its last group may contain entries of this log that only a later process
   * finds.
   *
   * Lowers `Checkpoint.voidThrough` if it is above `Journal.group`. A higher value would make recovery ignore entries
   * that the log adds to the journal later.
   */
  async replay(replay: Replay, journal: Pick<Journal, "group" | "isOpen">): Promise<void> {
    if (replay.frames.length > 0) this.append(replay.frames.map(copyOf));
    await this.#writer.idle();
    const { inJournal } = this.#writer;
    if (
      inJournal === undefined ||
      (this.#doubt === undefined && journal.isOpen && inJournal.voidThrough <= journal.group)
    )
      return;
    inJournal.void();
    await this.#orFail(this.#checkpoint.write());
    inJournal.voided();
  }

  get logStart(): LogPosition {
    return this.#state.logStart;
  }

  get lastIndex(): LogIndex {
    return this.#state.lastIndex;
  }

  get syncedIndex(): LogIndex {
    return this.#syncedIndex;
  }

  get startOffset(): Offset {
    return this.#state.startOffset;
  }

  get endOffset(): Offset {
    return this.#state.endOffset;
  }

  get bytes(): number {
    return this.#state.bytes;
  }

  get termRuns(): readonly TermRun[] {
    return this.#state.termRuns;
  }

  get syncs(): number {
    return this.#writer.syncs;
  }

  get doubt(): Doubt | undefined {
    return this.#doubt;
  }

  append(frames: readonly Frame[]): void {
    this.#assertUsable();
    this.#isChanged = true;
    const now = this.#options.time.now();
    for (const frame of frames) {
      this.#state.append(frame, frameBytes(frame), this.#settings, now);
      this.#window.push(frame);
    }
    this.#writer.wake();
  }

  truncate(from: LogIndex): void {
    this.#assertUsable();
    assert(
      from > this.logStart.index,
      () => `cannot truncate from ${from}: the log begins after ${this.logStart.index}`,
    );
    if (from > this.lastIndex) return;
    this.#isChanged = true;
    const removed = this.#state.cut(
      from,
      cutPlaceOf({ ...this.#options, state: this.#state, window: this.#window }, from),
    );
    this.#window.cut(from);
    this.#reads.repeat(removed);
    this.#syncedIndex = logIndex(Math.min(this.#syncedIndex, from - 1));
    this.#writer.cut(from, removed);
  }

  readCached(from: LogIndex, through: LogIndex, bytesMax: number, detail: ReadDetail = "whole"): Frame[] | undefined {
    return this.#reads.readCached(from, through, bytesMax, detail);
  }

  read(
    from: LogIndex,
    through: LogIndex,
    bytesMax: number,
    detail: ReadDetail = "whole",
    memory?: Buffer,
  ): Promise<Frame[]> {
    return this.#reads.read(from, through, bytesMax, detail, memory);
  }

  readForRepair(from: LogIndex, through: LogIndex, bytesMax: number): Promise<Frame[]> {
    return this.#reads.readForRepair(from, through, bytesMax);
  }

  verifier(): LogVerifier | undefined {
    const { files, verifierFiles = files, folder, openSegments, small } = this.#options;
    if (small?.isSmall === true) return undefined;
    return new SegmentedVerifier({
      files: verifierFiles,
      folder,
      openSegments,
      state: this.#state,
      writer: this.#writer,
      writeCheckpoint: () => this.#orFail(this.#checkpoint.write()),
      assertUsable: () => this.#assertUsable(),
    });
  }

  release(through: LogIndex): void {
    this.#window.release(through);
  }

  releaseBodies(through: LogIndex): void {
    this.#window.releaseBodies(through);
  }

  indexOfOffset(offset: Offset): Promise<LogIndex> {
    return this.#reads.indexOfOffset(offset);
  }

  findTimestamp(timestampMs: number, from: LogIndex): Promise<{ index: LogIndex; baseOffset: Offset } | undefined> {
    return this.#reads.findTimestamp(timestampMs, from);
  }

  termAt(index: LogIndex): Term | undefined {
    return this.#state.termAt(index);
  }

  segments(): readonly SegmentInfo[] {
    return this.#state.infos();
  }

  isHeadOld(now: Moment): boolean {
    return this.#state.isHeadOld(this.#settings, now);
  }

  date(now: Moment): void {
    this.#isChanged = this.#state.date(now) || this.#isChanged;
  }

  async dropThrough(through: LogIndex): Promise<LogPosition> {
    this.#assertUsable();
    const { files, folder } = this.#options;
    const isDeferred = this.#deferredIn !== undefined;
    const limit = isDeferred ? through : Math.min(through, this.#syncedIndex);
    const end = this.segments().findLast(({ last }) => last.index <= limit)?.last.index;
    if (end === undefined) return this.logStart;
    // Later entries may contain copies of the dropped records. A power failure must not take the copies too, because
    // the records may be years old.
    if (isDeferred) await this.#writer.idle(this.lastIndex);
    // Synced entries may be only in the journal.
    else if (end > this.#writer.durable.index) await this.#writer.idle(end);
    this.#assertUsable();
    // A truncation during the wait may have made the segment the newest again. The replica may have no snapshot at the
    // end of an earlier one.
    if (end > this.#writer.durable.index || !this.segments().some(({ last }) => last.index === end))
      return this.logStart;
    const dropped = this.#state.drop(end);
    const { logStart } = this;
    this.#reads.repeat(dropped);
    await this.#orFail(this.#checkpoint.write());
    for (const segment of dropped) await this.#orFail(removeSegment(files, folder, segment));
    return logStart;
  }

  async reset(start: LogPosition, startOffset: Offset): Promise<void> {
    this.#assertUsable();
    const removed = this.#state.reset(start, startOffset);
    this.#window.clear();
    this.#reads.repeat(removed);
    this.#syncedIndex = start.index;
    this.#writer.reset(removed);
    await this.#writer.idle();
  }

  /** Records that synced entries are missing, although the files look whole. Resolves when that is on disk. */
  async raiseDoubt(): Promise<void> {
    this.#assertUsable();
    this.#doubt = mergeDoubts(this.#doubt, { kind: "damaged", from: logIndex(this.lastIndex + 1) });
    await this.#orFail(this.#checkpoint.write());
  }

  async clearDoubt(): Promise<void> {
    this.#assertUsable();
    if (this.#doubt === undefined) return;
    this.#doubt = undefined;
    await this.#orFail(this.#checkpoint.write());
  }

  configure(settings: LogSettings): void {
    if (settings.flush !== this.#settings.flush) this.#writer.wake();
    this.#settings = settings;
  }

  /**
   * Syncs all entries, writes a checkpoint if necessary, and closes the files. After a failed write or sync, only
   * closes the files.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#reads.close();
    if (this.#writer.failure === undefined) await this.#writer.idle().catch(() => undefined);
    if (this.#writer.failure === undefined && this.#isChanged) {
      this.#deferredIn = undefined;
      // Recovery can ignore this log's entries in the journal, because the segments contain all entries. Journal files
      // may remain if other logs need them.
      this.#writer.inJournal?.void();
      await this.#checkpoint.write().catch((error: Error) => this.#writer.fail(error));
    }
    await this.#failureMark;
    this.failureAtClose = this.#writer.failure;
    await this.#writer.close();
    this.#reads.repeat();
    this.#reader.close();
    this.#window.clear();
  }

  #synced(last: LogPosition): void {
    this.#syncedIndex = last.index;
    this.#options.callbacks.onSynced(last);
  }

  /**
   * Reports the failure, and writes the file `failed`, which makes the next recovery discard all entries that are not
   * known to be synced. After a failed sync, the page cache may contain pages that are not on disk. The file itself
   * needs no sync, because the page cache keeps it as long as those pages.
   */
  #failed(error: Error): void {
    const { files, folder, callbacks } = this.#options;
    const { safeIndex, groupNumber } = this.#writer;
    const isAhead = this.#syncedIndex > safeIndex;
    const doubt = mergeDoubts(this.#doubt, isAhead ? { kind: "torn", from: logIndex(safeIndex + 1) } : undefined);
    const mark = encodeCheckpoint({ ...this.#image(), group: groupNumber, ...(doubt && { doubt }) });
    this.#failureMark = writeFile(files, `${folder}/${FAILED_NAME}`, mark, { sync: false }).catch(() => undefined);
    callbacks.onFailed(error);
  }

  async #markDeferred(isDeferred: boolean): Promise<void> {
    // A small log would lose its unsynced entries with the process.
    if (isDeferred) await this.#options.small?.moveOut();
    this.#deferredIn = isDeferred ? this.#options.bootId : undefined;
    await this.#checkpoint.write();
  }

  #image(): Checkpoint {
    const { index, place, group } = this.#writer.durable;
    const numbers = this.#state.segmentOf(index)?.index?.upTo(place.position);
    const voidThrough = this.#writer.inJournal?.voidThrough ?? 0;
    return {
      format: CHECKPOINT_FORMAT,
      ...this.#state.imageThrough(index, place),
      group,
      index: numbers ?? null,
      ...(voidThrough > 0 && { voidThrough }),
      ...(this.#doubt && { doubt: this.#doubt }),
      ...(this.#deferredIn !== undefined && { deferredIn: this.#deferredIn }),
    };
  }

  /** Stops the log if the step fails. */
  async #orFail(step: Promise<void>): Promise<void> {
    try {
      await step;
    } catch (error) {
      this.#writer.fail(error as Error);
      throw error;
    }
  }

  #assertUsable(): void {
    if (this.#closing !== undefined) throw new QuireError("SHUTTING_DOWN", "the log is being closed");
    const { failure } = this.#writer;
    if (failure === undefined) return;
    throw new QuireError(
      "REPLICA_FAILED",
      `this log stopped after an error: ${failure.message}; the broker reopens it when the disk writes again`,
      {
        cause: failure,
      },
    );
  }
}

/** Copies a frame of the journal, because slices would keep the whole journal file in memory. */
const copyOf = (frame: Frame): Frame => ({
  ...frame,
  recordIndex: frame.recordIndex && { ...frame.recordIndex, bytes: Buffer.from(frame.recordIndex.bytes) },
  body: Buffer.from(frame.body),
});
