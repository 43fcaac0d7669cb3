import { QuireError } from "../../../base/errors.ts";
import { limits as bounds, MIB } from "../../../base/limits.ts";
import { ownBuffer } from "../../../base/own-buffer.ts";
import type { Clock, Histogram, Metrics } from "../../../base/ports.ts";
import type { Frame } from "../../../base/records/frame.ts";
import type { BackgroundLane } from "../../../base/scheduler/scheduler.ts";
import { type Files, makeLastingFolder, writeFully } from "../files.ts";
import { logKeyOf, type ReplicaRecord, type ReplicaStore } from "../replica-store.ts";
import { encodeGroup, GROUP_HEADER_BYTES, type JournalPart, partBytes } from "./journal-codec.ts";
import { JOURNAL_ENDS_NAME, JournalEndsFile, readJournalEnds } from "./journal-ends.ts";
import { type JournalFile, JournalFiles } from "./journal-files.ts";
import { JournalList, journalName, journalNumber } from "./journal-list.ts";
import { type RecoveredJournal, recoverJournal } from "./recover-journal.ts";
import type { JournalTail } from "./replay.ts";
import { type UnwrittenLog, WriteBehind, type WriteBehindLimits } from "./write-behind.ts";

export interface JournalLimits extends WriteBehindLimits {
  /**
   * The maximum size of an append to the journal, in bytes. Larger appends are written only to the log's segments,
   * because writing them twice is expensive.
   */
  readonly partBytesMax: number;
  /**
   * The size at which a journal file is full, in bytes. Larger files would delay the start of a broker, which reads all
   * remaining journal files.
   */
  readonly fileBytes: number;
}

export const JOURNAL_LIMITS: JournalLimits = {
  partBytesMax: bounds.journalAppendBytes,
  fileBytes: 16 * MIB,
  bytesMax: 8 * MIB,
  ageMsMax: 20_000,
};
const GROUP_BYTES_MAX = MIB;
/** An estimate of the memory that a frame takes in addition to its encoded size, in bytes. */
const FRAME_OVERHEAD_BYTES = 16;
/**
 * A new process skips this many journal group numbers. The last journal group before a crash may be unreadable, and its
 * number must not be used again.
 */
const GROUPS_SKIPPED = 2;
/**
 * After damage, a new process skips this many journal group numbers. Unreadable files contain fewer journal groups.
 * These groups may become readable again, and new groups must not have the same numbers.
 */
const GROUPS_SKIPPED_AFTER_DAMAGE = 2 ** 32;

/**
 * The outcome of an append to the journal. `synced`: the entries are on disk. `refused`: the journal did not write the
 * entries. An error: the entries may be on disk.
 */
export type JournalOutcome = "synced" | "refused" | Error;

/** A log that writes small appends to the journal. */
export interface JournaledLog extends UnwrittenLog {
  readonly record: ReplicaRecord;
  /** Whether the log is closed or has failed. It then writes nothing to its segments any more. */
  readonly isEnded: boolean;
}

interface Append {
  readonly log: JournaledLog;
  readonly frames: readonly Frame[];
  /** The encoded size of all frames, in bytes. */
  readonly bytes: number;
}

interface WaitingAppend extends Append {
  readonly done: (outcome: JournalOutcome) => void;
}

interface JournalOptions {
  readonly files: Files;
  /**
   * The folder of the journal, created if it does not exist. Files that do not belong to the journal are removed from
   * it. The parent folder must already be on disk.
   */
  readonly folder: string;
  readonly store: Pick<ReplicaStore, "get" | "put" | "replicas">;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly limits: JournalLimits;
  /** The lane of the write-behind. */
  readonly lane: BackgroundLane;
}

/** The state of the journal when it is opened. */
interface FormerJournal {
  readonly list: JournalList;
  /** New journal files get higher numbers than this one. */
  readonly lastFile: number;
  readonly ends: JournalEndsFile;
  readonly recovered: RecoveredJournal;
}

/** @throws QuireError DATA_FOLDER_MISMATCH when a newer release wrote the journal */
export async function openJournal(options: JournalOptions): Promise<Journal> {
  const { files, folder, store, clock } = options;
  const list = await JournalList.load(store);
  const names = await files.list(folder);
  // The previous process may have ended before the name of the folder, or the names of the files in it, were on disk.
  if (names === undefined || names.length === 0) await makeLastingFolder(files, folder);
  else await files.syncFolder(folder);
  const ends = await readJournalEnds(files, folder);
  const recovered = await recoverJournal({
    files,
    folder,
    listed: list.files,
    group: list.group,
    replicas: await store.replicas(),
    ends,
  });
  const listed = new Set([...list.files.map(journalName), JOURNAL_ENDS_NAME]);
  for (const name of names ?? []) if (!listed.has(name)) await files.remove(`${folder}/${name}`);
  const endsFile = await JournalEndsFile.open(
    files,
    clock,
    folder,
    new Map([...ends].filter(([file]) => list.files.includes(file))),
  );
  // A file that was created but never listed may have a higher number than all listed files.
  const lastFile = Math.max(list.lastFile, ...(names ?? []).map(journalNumber));
  return new Journal(options, { list, lastFile, ends: endsFile, recovered });
}

/**
 * Writes the small appends of all logs of a broker to a shared file, so that appends of many logs share a sync. An
 * entry counts as on disk when it is synced in the journal. The log writes the entry to its own segments later, in a
 * larger write group. Only one journal group is written and synced at a time. Appends that arrive in the meantime wait
 * for a later journal group.
 *
 * A failed write or sync ends the journal (safety rule 11). The logs with entries in the failed journal group fail, and
 * the others continue without a journal.
 */
export class Journal {
  readonly #options: JournalOptions;
  readonly #files: JournalFiles;
  readonly #ends: JournalEndsFile;
  readonly #recovered: RecoveredJournal;
  readonly #writeBehind: WriteBehind;
  readonly #syncSeconds: Histogram;
  #waiting: WaitingAppend[] = [];
  /** The memory in which journal groups are encoded. */
  #stage: Buffer | undefined;
  #group: number;
  #isBusy = false;
  #isWoken = false;
  #failure: Error | undefined;
  #isClosed = false;
  /** Called when the current step has ended, such as the write and sync of a journal group. */
  #quietWaiters: (() => void)[] = [];
  /** The number of journal groups that were synced since the journal was opened. */
  syncs = 0;

  constructor(options: JournalOptions, { list, lastFile, ends, recovered }: FormerJournal) {
    const { files, folder, limits } = options;
    this.#options = options;
    const { logsOf } = recovered;
    this.#files = new JournalFiles({
      files,
      folder,
      fileBytes: limits.fileBytes,
      list,
      ends,
      lastFile,
      logsOf,
      group: () => this.#group,
    });
    this.#ends = ends;
    this.#recovered = recovered;
    this.#writeBehind = new WriteBehind(options.clock, options.lane, options.limits);
    this.#syncSeconds = options.metrics.histogram("quire_journal_sync_duration_seconds", {});
    this.#group = recovered.group + (recovered.isDamaged ? GROUPS_SKIPPED_AFTER_DAMAGE : GROUPS_SKIPPED);
  }

  /** The highest number that a journal group may have had so far. Later journal groups get higher numbers. */
  get group(): number {
    return this.#group;
  }

  get isOpen(): boolean {
    return this.#failure === undefined && !this.#isClosed;
  }

  /** See `JournalLimits.partBytesMax`. */
  get partBytesMax(): number {
    return this.#options.limits.partBytesMax;
  }

  /**
   * Returns this log's entries that previous processes left in the journal, and the unreadable journal groups that may
   * have contained more of them.
   *
   * @throws QuireError REPLICA_FAILED when the log failed in this process and left entries in the journal, which only
   *   the next process can read
   */
  tailOf(record: ReplicaRecord): JournalTail {
    const key = logKeyOf(record);
    if (this.#files.isNeededBy(key)) throw failedBefore(key);
    return this.#recovered.tailOf(record);
  }

  /**
   * Queues frames of a log for a later journal group. All earlier entries of the log must already be synced, in its
   * segments or in the journal.
   */
  append({ log, frames, bytes }: Append, done: (outcome: JournalOutcome) => void): void {
    this.#waiting.push({ log, frames, bytes, done });
    this.#wake();
  }

  /** Refuses the log's appends that are not part of a journal group yet. */
  withdraw(log: JournaledLog): void {
    const withdrawn = this.#waiting.filter((waiting) => waiting.log === log);
    if (withdrawn.length === 0) return;
    this.#waiting = this.#waiting.filter((waiting) => waiting.log !== log);
    for (const { done } of withdrawn) done("refused");
  }

  /**
   * Allows journal files to be removed although they contain entries of this log. Called when the log does not need
   * these entries any more, for example because its segments contain them.
   */
  release(record: ReplicaRecord): void {
    const key = logKeyOf(record);
    this.#recovered.release(key);
    this.#files.release(key);
    this.#writeBehind.done(key);
  }

  /**
   * Stops asking the log to write its unwritten entries to its segments. These entries stay in the journal for the next
   * process.
   */
  abandon(record: ReplicaRecord): void {
    this.#writeBehind.done(logKeyOf(record));
  }

  /** Closes the journal and removes the files that no log needs. All logs must already be closed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#writeBehind.close();
    if (this.#isBusy) await new Promise<void>((resolve) => this.#quietWaiters.push(resolve));
    await this.#files.close();
    await this.#ends.close().catch(() => undefined);
  }

  /**
   * Starts the next journal group at the end of the event loop's current turn, so that further appends in this turn
   * join it.
   */
  #wake(): void {
    if (this.#isWoken || this.#isBusy) return;
    this.#isWoken = true;
    this.#options.clock.soon(() => {
      this.#isWoken = false;
      this.#continue();
    });
  }

  #continue(): void {
    if (this.#isBusy || this.#waiting.length === 0) return;
    const file = this.#files.writable;
    if (!this.isOpen) for (const { done } of this.#waiting.splice(0)) done("refused");
    else if (file === undefined) this.#advance();
    else this.#write(file, this.#takeGroup());
  }

  #advance(): void {
    this.#isBusy = true;
    this.#files.advance().then(
      (former) => {
        this.#writeBehind.clear(former);
        this.#stepDone();
      },
      (error: Error) => {
        this.#failure ??= error;
        this.#stepDone();
      },
    );
  }

  #takeGroup(): WaitingAppend[] {
    let bytes = GROUP_HEADER_BYTES;
    let count = 0;
    for (const { bytes: frameBytes } of this.#waiting) {
      bytes += partBytes(frameBytes);
      if (count > 0 && bytes > GROUP_BYTES_MAX) break;
      count += 1;
    }
    return this.#waiting.splice(0, count);
  }

  #write(into: JournalFile, group: readonly WaitingAppend[]): void {
    this.#isBusy = true;
    this.#group += 1;
    this.#stage ??= ownBuffer(GROUP_BYTES_MAX);
    const parts = group.map(
      ({ log: { record }, frames }): JournalPart => ({
        replicaSetId: record.replicaSetId,
        replicaId: record.replicaId,
        frames,
      }),
    );
    const bytes = encodeGroup(this.#stage, this.#group, parts);
    const { clock } = this.#options;
    const beginMs = clock.monotonicMs();
    const sync = (error: Error | null): void => {
      if (error !== null) return this.#groupDone(group, error);
      return into.file.sync((failure) => {
        if (failure !== null) return this.#groupDone(group, failure);
        this.syncs += 1;
        this.#syncSeconds.record((clock.monotonicMs() - beginMs) / 1_000);
        into.bytes += bytes;
        this.#ends.note(into.number, this.#group);
        for (const { log, frames, bytes: frameBytes } of group)
          this.#synced(into.number, log, frameBytes + frames.length * FRAME_OVERHEAD_BYTES);
        return this.#groupDone(group, "synced");
      });
    };
    writeFully(into.file, [this.#stage.subarray(0, bytes)], into.bytes, sync, true);
  }

  /** Registers unwritten entries of a log. `bytes` is the memory that they take. */
  #synced(file: number, log: JournaledLog, bytes: number): void {
    this.#files.need(file, log.key);
    if (!log.isEnded) this.#writeBehind.add(log, file, bytes);
  }

  #groupDone(group: readonly WaitingAppend[], outcome: JournalOutcome): void {
    if (outcome instanceof Error) this.#failure ??= outcome;
    for (const { done } of group) done(outcome);
    if (this.isOpen) this.#files.prepare();
    this.#stepDone();
  }

  #stepDone(): void {
    this.#isBusy = false;
    for (const resolve of this.#quietWaiters.splice(0)) resolve();
    if (this.#waiting.length > 0) this.#wake();
  }
}

const failedBefore = (key: string): QuireError =>
  new QuireError(
    "REPLICA_FAILED",
    `log ${key} stopped after an error, and its last entries are only in the journal; ` +
      "the broker reopens it when the disk writes again",
  );
