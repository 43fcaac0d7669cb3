import { assert } from "../../../base/assert.ts";
import { indexPlus, type LogIndex, logIndex } from "../../../base/ids.ts";
import type { Clock, Histogram, Timer } from "../../../base/ports.ts";
import type { LogPosition } from "../../consensus/types.ts";
import type { TailWindow } from "../cache/tail-window.ts";
import type { Files } from "../files.ts";
import type { LogInJournal } from "../journal/log-in-journal.ts";
import type { LogSettings } from "../log.ts";
import type { CheckpointFile } from "./checkpoint.ts";
import type { EndNote } from "./log-ends.ts";
import type { Durable, LogState } from "./log-state.ts";
import type { OpenSegments } from "./open-segments.ts";
import { type PendingCut, removeCut } from "./pending-cut.ts";
import type { Segment } from "./segment.ts";
import { SegmentFile } from "./segment-file.ts";
import { takeWriteGroup } from "./write-group.ts";
import { hasEntries, type PendingGroup, WriteState } from "./write-state.ts";

interface LogWriterOptions {
  readonly files: Files;
  readonly folder: string;
  readonly clock: Clock;
  readonly syncSeconds: Histogram;
  readonly state: LogState;
  readonly window: TailWindow;
  readonly openSegments: OpenSegments;
  readonly settings: () => LogSettings;
  readonly checkpoint: CheckpointFile;
  readonly durable: Durable;
  /**
   * Creates the object that manages this log's entries in the journal; undefined without a journal. `due` is called
   * when the unwritten entries have to be written to the segments.
   */
  readonly openJournal: ((due: () => void) => LogInJournal) | undefined;
  readonly endNote: EndNote | undefined;
  /**
   * Writes a checkpoint which says whether entries are reported before they are synced (`flush: interval`). Called
   * before the first such entry is written, and after a change to `batch` when the last one is synced.
   */
  readonly markDeferred: (isDeferred: boolean) => Promise<void>;
  /**
   * Called when more entries are synced, with the position of the last one. With `flush: interval`, called when the
   * entries are written.
   */
  readonly onSynced: (last: LogPosition) => void;
  /** Called once, after the first failed step, such as a write or sync. No entries are written or synced afterwards. */
  readonly onFailed: (error: Error) => void;
}

/**
 * Writes the entries of a log to its files. One write or sync is under way at a time; entries that are appended in the
 * meantime form the next write group (group commit).
 *
 * A write group never spans two segments, and a segment begins only when everything before it is synced. Bad bytes
 * outside the last group of the last segment are therefore damage, never an interrupted write. The first group of a
 * segment is reported to `onSynced` only when a checkpoint on disk names the segment. Otherwise, the loss of the file
 * would not be noticed (safety rule 10).
 *
 * Small appends are usually written to the journal, and reported when they are synced there. Their entries are written
 * to the segments later, in a larger write group that may also contain new entries (`journal/README.md`).
 *
 * Truncated entries are removed from the files before new entries are written.
 */
export class LogWriter {
  readonly #options: LogWriterOptions;
  readonly #writes: WriteState;
  readonly #file: SegmentFile;
  readonly inJournal: LogInJournal | undefined;
  /** Whether entries in the segments wait for a later sync (`flush: interval`). */
  #isDirty = false;
  #isFlushDue = false;
  #flushTimer: Timer | undefined;
  #isDeferred = false;
  #isBusy = false;
  #isWoken = false;
  #failure: Error | undefined;
  #cut: PendingCut | undefined;
  #bytesSinceCheckpoint = 0;
  /** Called when no write, sync or other step is under way any more. */
  #quietWaiters: (() => void)[] = [];
  #idleWaiters: { through: number; resolve: () => void; reject: (error: Error) => void }[] = [];
  /** The call of `exclusively` that waits for its turn. */
  #exclusive: { run: () => Promise<void>; reject: (error: Error) => void } | undefined;
  /** The number of syncs of segments since the log was opened. */
  syncs = 0;

  constructor(options: LogWriterOptions) {
    const { durable, window, openJournal } = options;
    this.#options = options;
    this.#writes = new WriteState(durable);
    this.#file = new SegmentFile(options);
    this.inJournal = openJournal?.(() => this.#continue());
    window.writtenIndex = durable.index;
  }

  /** The end of the entries that are synced in the segments. */
  get durable(): Durable {
    return this.#writes.durable;
  }

  /** The log index of the last entry that can be read from the segments. */
  get writtenIndex(): LogIndex {
    return this.#writes.written.index;
  }

  /** The log index of the last entry that is on disk, in the segments or in the journal. */
  get safeIndex(): LogIndex {
    return logIndex(Math.max(this.durable.index, this.inJournal?.index ?? 0));
  }

  get failure(): Error | undefined {
    return this.#failure;
  }

  /** The highest number of a write group that may be on disk, completely or in part. */
  get groupNumber(): number {
    return this.#writes.mark.group;
  }

  /**
   * Starts the next write at the end of the event loop's current turn. Further appends in this turn join the same write
   * group, which saves a quarter of the syncs when there are many small appends. Called after an append or a change of
   * `flush`.
   */
  wake(): void {
    if (this.#isWoken || this.#isBusy) return;
    this.#isWoken = true;
    this.#options.clock.soon(() => {
      this.#isWoken = false;
      this.#continue();
    });
  }

  /**
   * Starts to remove truncated entries from the files, and to make them void in the journal. Called after
   * `LogState.cut`, which returned the segments `removed`.
   */
  cut(from: LogIndex, removed: readonly Segment[]): void {
    const { state } = this.#options;
    const { end } = state;
    const isOnDisk = from <= this.#writes.submitted || removed.some((segment) => segment === this.#file.segment);
    const isDurable = from <= this.durable.index;
    this.#writes.cut(logIndex(from - 1), end);
    const isInJournal = this.inJournal?.cut(from) ?? false;
    if (isOnDisk || isInJournal) this.#cutFilesLater(removed, state.head, end.position);
    // From now on, checkpoints end before entry `from`. If this log's entries in the journal were not void, recovery
    // could restore truncated entries, or report a gap as damage.
    if (isDurable) this.inJournal?.void();
    this.#continue();
  }

  /**
   * Starts to remove all entries from the files, and to make them void in the journal. Called after `LogState.reset`.
   */
  reset(removed: readonly Segment[]): void {
    const { state, window } = this.#options;
    this.#writes.reset(state.lastIndex, state.end);
    this.inJournal?.cut(indexPlus(state.lastIndex, 1));
    window.writtenIndex = state.lastIndex;
    this.#cutFilesLater(removed, undefined, 0);
    this.inJournal?.void();
    this.#continue();
  }

  /**
   * Resolves when all appended entries are synced in the segments and all truncated ones are removed, or as soon as
   * entry `through` is synced there.
   */
  idle(through = Number.POSITIVE_INFINITY): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      this.#idleWaiters.push({ through, resolve, reject });
      this.#continue();
    });
  }

  /**
   * Runs a change of the log's files between two steps, when all written entries are synced and no truncation is
   * pending. The file of `segment` is opened again afterwards, because the change may create it. One call at a time.
   */
  exclusively(segment: Segment | undefined, change: () => Promise<void>): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    assert(this.#exclusive === undefined, "one exclusive change waits at a time");
    return new Promise((resolve, reject) => {
      const run = async (): Promise<void> => {
        this.#exclusive = undefined;
        const closed = segment !== undefined && segment === this.#file.segment ? this.#file.close() : Promise.resolve();
        await closed.then(change).then(resolve, reject);
      };
      this.#exclusive = { run, reject };
      this.#continue();
    });
  }

  /** Stops all further writes and syncs, waits for the step that is under way, then closes the file. */
  async close(): Promise<void> {
    this.#flushTimer?.cancel();
    this.#failure ??= new Error("the log is closed");
    this.#exclusive?.reject(this.#failure);
    this.inJournal?.end();
    if (this.#isBusy) await new Promise<void>((resolve) => this.#quietWaiters.push(resolve));
    // Errors are ignored, because all reported entries are synced or the log has failed.
    await this.#file.close().catch(() => undefined);
  }

  /**
   * Permanently stops all writes and syncs. After a failed sync, the kernel may have dropped pages that are not on
   * disk, and a second sync would succeed without writing them (safety rule 11).
   */
  fail(error: Error): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#flushTimer?.cancel();
    this.inJournal?.end();
    for (const waiter of this.#idleWaiters.splice(0)) waiter.reject(error);
    this.#exclusive?.reject(error);
    this.#options.onFailed(error);
  }

  #cutFilesLater(removed: readonly Segment[], kept: Segment | undefined, position: number): void {
    this.#cut = { kept, position, removed: new Set([...(this.#cut?.removed ?? []), ...removed]) };
  }

  /** Starts the next write, sync or other step, if none is under way. */
  #continue(): void {
    if (this.#isBusy || this.#failure !== undefined) return;
    const { state, settings } = this.#options;
    const { submitted } = this.#writes;
    while ((this.#idleWaiters[0]?.through ?? Number.POSITIVE_INFINITY) <= this.durable.index)
      this.#idleWaiters.shift()?.resolve();
    const isIdleAwaited = this.#idleWaiters.length > 0;
    this.#isFlushDue ||=
      isIdleAwaited && this.#isDirty && this.#idleWaiters.some(({ through }) => through <= this.writtenIndex);
    const journaled = this.inJournal?.index ?? 0;
    const hasJournaled = submitted < journaled;
    const hasNew = Math.max(submitted, journaled) < state.lastIndex;
    const isDeferralOver = this.#isDeferred && settings().flush === "batch";
    const isChangeDue = this.#cut !== undefined || this.#exclusive !== undefined;
    if (
      this.#isDirty &&
      (this.#isFlushDue || isDeferralOver || isChangeDue || (isIdleAwaited && !hasNew && !hasJournaled))
    )
      this.#sync(undefined);
    else if (this.#cut !== undefined && !hasJournaled) this.#run(this.#cutFiles(this.#cut));
    else if (this.#cut !== undefined) this.#writeNext();
    else if (this.#exclusive !== undefined) this.#run(this.#exclusive.run());
    else if (hasNew && settings().flush === "interval" && !this.#isDeferred) this.#run(this.#markDeferred(true));
    else if (isDeferralOver) this.#run(this.#markDeferred(false));
    else if (hasNew && !isIdleAwaited && this.#writeToJournal()) return;
    else if (hasNew || (hasJournaled && (isIdleAwaited || this.inJournal?.isDue))) this.#writeNext();
    else for (const waiter of this.#idleWaiters.splice(0)) waiter.resolve();
  }

  #run(step: Promise<void>): void {
    this.#isBusy = true;
    step.then(
      () => this.#stepDone(),
      (error: Error) => this.#stepDone(error),
    );
  }

  #stepDone(error?: Error): void {
    this.#isBusy = false;
    if (error !== undefined) this.fail(error);
    if (this.#failure === undefined) this.#continue();
    else for (const resolve of this.#quietWaiters.splice(0)) resolve();
  }

  async #markDeferred(isDeferred: boolean): Promise<void> {
    await this.#options.markDeferred(isDeferred);
    this.#isDeferred = isDeferred;
  }

  /**
   * Writes the new entries to the journal, but only if they are small and everything before them is synced. Returns
   * whether the write has begun.
   */
  #writeToJournal(): boolean {
    const { state, settings } = this.#options;
    const { inJournal } = this;
    if (inJournal === undefined || inJournal.isDue || this.#isDirty || settings().flush !== "batch") return false;
    const first = indexPlus(this.safeIndex, 1);
    const frames = inJournal.framesFor(first, state.lastIndex);
    if (frames === undefined) return false;
    this.#isBusy = true;
    const group: PendingGroup = { first, last: state.lastIndex, end: state.end };
    this.#writes.begin(group);
    inJournal.append(frames, (outcome) => {
      this.#writes.end();
      if (outcome instanceof Error) return this.#stepDone(outcome);
      if (outcome === "synced" && this.#failure === undefined && hasEntries(group)) {
        inJournal.synced(group.last);
        this.#report(group.last);
      }
      return this.#stepDone();
    });
    return true;
  }

  /**
   * Writes the next write group to its segment. If the file of that segment is not open, syncs the previous file or
   * opens the new one instead. A later step then writes the group.
   */
  #writeNext(): void {
    const { state, window, settings } = this.#options;
    const first = indexPlus(this.#writes.submitted, 1);
    const segment = state.segmentOf(first);
    assert(segment !== undefined, "every appended entry belongs to a segment");
    if (segment !== this.#file.segment) {
      if (this.#isDirty) this.#sync(undefined);
      else this.#run(this.#file.open(segment, { begins: first === segment.first }));
      return;
    }
    // While a truncation is pending, only entries that are synced in the journal are written. Newer ones wait for the
    // checkpoint that makes this log's entries in the journal void.
    const through = this.#cut === undefined ? segment.last : this.safeIndex;
    const { written, mark } = this.#writes;
    const group = takeWriteGroup(segment, window, { first, through, position: written.place.position }, mark);
    this.#isBusy = true;
    this.#writes.submit(group);
    this.#file.write(group.chunks, group.position, settings().flush === "batch", (error) => {
      this.#writes.end();
      if (error !== null || this.#failure !== undefined) return this.#stepDone(error ?? undefined);
      this.#bytesSinceCheckpoint += group.bytes;
      return this.#written(group);
    });
  }

  #written(group: PendingGroup): void {
    const { settings, window, clock } = this.#options;
    const isKept = hasEntries(group);
    if (isKept) {
      this.#writes.wrote(group);
      window.writtenIndex = group.last;
    }
    // If `flush` has changed during the write, no checkpoint says yet that reported entries may be lost.
    if (settings().flush === "batch" || !this.#isDeferred || this.#file.isUnnamed) {
      this.#sync(isKept ? group : undefined);
      return;
    }
    this.#isDirty = true;
    this.#flushTimer ??= clock.after(settings().flushIntervalMs, () => this.#flushIsDue());
    if (isKept) this.#report(group.last);
    this.#stepDone();
  }

  /** Syncs all entries that are written to the segment, then reports the group, if one is given. */
  #sync(group: PendingGroup | undefined): void {
    this.#isBusy = true;
    this.#isFlushDue = false;
    this.#file.sync((error) => {
      if (error !== null || this.#failure !== undefined) return this.#stepDone(error ?? undefined);
      if (this.#file.isUnnamed) return this.#run(this.#nameSegment(group));
      this.#synced();
      this.inJournal?.written(this.durable.index);
      // A reset may have moved the end beyond the files. Until its checkpoint is on disk, recovery would take that end
      // for proof of missing entries.
      if (this.#cut === undefined) this.#options.endNote?.write(this.durable);
      if (this.#options.checkpoint.isDueAfter(this.#bytesSinceCheckpoint)) this.#checkpointSoon();
      this.#reportGroup(group);
      return this.#stepDone();
    });
  }

  /**
   * Writes a checkpoint that names the new segment, then reports the group. The name of the file is synced first,
   * because a segment that is in the checkpoint and missing on disk counts as damage.
   */
  async #nameSegment(group: PendingGroup | undefined): Promise<void> {
    const { files, folder, checkpoint } = this.#options;
    await files.syncFolder(folder);
    if (this.#failure !== undefined) return;
    this.#synced();
    this.#bytesSinceCheckpoint = 0;
    await checkpoint.write();
    // Until now the journal had to keep the entries, because recovery may remove a segment that no checkpoint names.
    this.inJournal?.written(this.durable.index);
    this.#file.isUnnamed = false;
    if (this.#failure === undefined) this.#reportGroup(group);
  }

  #synced(): void {
    this.#isDirty = false;
    this.#writes.synced();
    this.syncs += 1;
  }

  /** Reports the group without the entries that were truncated since it was written. */
  #reportGroup(group: PendingGroup | undefined): void {
    if (group !== undefined && this.writtenIndex >= group.first)
      this.#report(logIndex(Math.min(group.last, this.writtenIndex)));
  }

  #report(index: LogIndex): void {
    if (!this.#writes.report(index)) return;
    const term = this.#options.state.termAt(index);
    if (term !== undefined) this.#options.onSynced({ index, term });
  }

  #checkpointSoon(): void {
    this.#bytesSinceCheckpoint = 0;
    this.#options.checkpoint.write().catch((error: Error) => this.fail(error));
  }

  #flushIsDue(): void {
    this.#flushTimer = undefined;
    this.#isFlushDue = this.#isDirty;
    this.#continue();
  }

  /**
   * Writes a checkpoint that makes the truncation permanent, then removes the truncated bytes. New entries are written
   * only after that. If recovery finds truncated entries, it therefore knows that no newer entries were written.
   */
  async #cutFiles(cut: PendingCut): Promise<void> {
    // `written` is read before the checkpoint is written. A further truncation could lower it during that write, and
    // the file would then become shorter than the checkpoint says.
    const { written } = this.#writes;
    this.#cut = undefined;
    if (this.#file.segment !== cut.kept) await this.#file.close();
    this.inJournal?.void();
    await this.#options.checkpoint.write();
    this.inJournal?.voided();
    this.#bytesSinceCheckpoint = 0;
    await removeCut(this.#options, cut, written);
  }
}
