import type { Clock, ClusterTime, Histogram, Metrics } from "../../base/ports.ts";
import { type BackgroundLane, Scheduler } from "../../base/scheduler/scheduler.ts";
import { TailCache } from "./cache/tail-cache.ts";
import { RetryingFiles } from "./disk/retrying-files.ts";
import { type Files, makeLastingFolder } from "./files.ts";
import { JOURNAL_LIMITS, type Journal, openJournal } from "./journal/journal.ts";
import type { Log, LogCallbacks, LogSettings } from "./log.ts";
import { logKeyOf, type ReplicaRecord, type ReplicaStore } from "./replica-store.ts";
import { type EndNote, LogEnds } from "./segments/log-ends.ts";
import { openSegmentedLog } from "./segments/open-segmented-log.ts";
import { OpenSegments } from "./segments/open-segments.ts";
import type { SegmentedLog } from "./segments/segmented-log.ts";
import { SharedFolder } from "./shared-folder.ts";
import { FailureMarks } from "./small/failure-marks.ts";
import type { SmallFolder } from "./small/small-folder.ts";
import { SmallLogs } from "./small/small-logs.ts";

interface SegmentedLogsOptions {
  readonly files: Files;
  /** The same files, for verification and repair, whose failed writes stop nothing. Default: `files`. */
  readonly verifierFiles?: Files;
  readonly clock: Clock;
  /** The cluster time, from which segments get their dates. */
  readonly time: ClusterTime;
  readonly metrics: Metrics;
  /** The folder that contains a folder for each log. */
  readonly folder: string;
  /** `hardState` distinguishes a new replica from one that has lost its log. */
  readonly store: Pick<
    ReplicaStore,
    "hardState" | "get" | "put" | "replicas" | "logPages" | "hasLogPages" | "saveLogPages"
  >;
  /** The entries that the database knows to be in the logs. They reveal files that were put back to an older state. */
  readonly marks?: {
    isAheadOf(record: ReplicaRecord, log: Log): boolean;
    unmark(record: ReplicaRecord): Promise<void>;
  };
  /** Default: a scheduler without other work. */
  readonly scheduler?: Scheduler;
  /**
   * The size up to which a log stays in the database, and whether the format of the data folder allows that. Without
   * this option, new logs have their own files.
   */
  readonly small?: { readonly logBytesMax: number; readonly isAllowed: () => boolean };
  /** The journal that all logs share for small appends. Without a journal, every append is synced in its own log. */
  readonly journal?: { readonly folder: string; readonly appendBytesMax: number };
  /**
   * The size of the tail cache, in bytes, for all logs together. Frames that are not yet in their log's segments stay
   * in memory even beyond this size.
   */
  readonly cacheBytes: number;
}

/** The maximum number of segments, of all logs together, that stay open for later reads. */
const OPEN_SEGMENTS_MAX = 128;
/** The file with the end of each log; see `LogEnds`. */
const ENDS = "ends";
const BOOT_ID = "/proc/sys/kernel/random/boot_id";
/** The name of a small log's folder is saved with its files. */
const IN_DATABASE: Pick<SharedFolder, "change"> = { change: (changeNames) => changeNames() };

/**
 * The logs of one broker. Each log has a folder, on the disk or in the database. The logs share memory, open files and
 * the journal.
 */
export class SegmentedLogs {
  readonly #options: SegmentedLogsOptions;
  readonly #files: Files;
  readonly #verifierFiles: Files;
  readonly #logsFolder: SharedFolder;
  readonly #smallLogs: SmallLogs;
  readonly #failureMarks: FailureMarks;
  readonly #writeBehind: BackgroundLane;
  readonly #tailCache: TailCache;
  readonly #openSegments: OpenSegments;
  readonly #syncSeconds: Histogram;
  #bootId: Promise<string> | undefined;
  #folderMade: Promise<void> | undefined;
  #journal: Promise<Journal> | undefined;
  #ends: Promise<LogEnds | undefined> | undefined;

  constructor(options: SegmentedLogsOptions) {
    this.#options = options;
    this.#tailCache = new TailCache(options.cacheBytes, options.clock);
    const { files, folder, store, small, clock } = options;
    this.#writeBehind = (options.scheduler ?? new Scheduler(clock)).background("write-behind");
    const logsFolder = new SharedFolder(files, folder);
    this.#logsFolder = logsFolder;
    this.#smallLogs = new SmallLogs({ files, folder, logsFolder, store, logBytesMax: small?.logBytesMax ?? 0 });
    this.#failureMarks = new FailureMarks(files, folder);
    this.#files = new RetryingFiles(this.#smallLogs, clock);
    this.#verifierFiles = new RetryingFiles(options.verifierFiles ?? files, clock);
    this.#openSegments = new OpenSegments(this.#files, OPEN_SEGMENTS_MAX);
    this.#syncSeconds = options.metrics.histogram("quire_log_sync_duration_seconds", {});
  }

  /** The approximate size of the newest frames that all logs keep in memory. */
  get cachedBytes(): number {
    return this.#tailCache.bytes;
  }

  /**
   * Opens the log of a replica, or creates it. While the replica's term is 0, its log may be missing, because the
   * replica has acknowledged nothing. In a later term, a missing log counts as lost: the new log is in doubt.
   */
  async open(record: ReplicaRecord, settings: LogSettings, callbacks: LogCallbacks): Promise<Log> {
    const { clock, time, store } = this.#options;
    const files = this.#files;
    this.#bootId ??= readBootId(files);
    this.#ends ??= this.#openEnds();
    await this.#makeFolder();
    const { term } = await store.hardState(record.replicaSetId);
    const tailCache = this.#tailCache;
    const openSegments = this.#openSegments;
    const folder = this.#folderOf(record);
    const bootId = await this.#bootId;
    const journal = await this.#openJournal();
    const note = (await this.#ends)?.noteOf(record);
    const small = await this.#smallFolderOf(record, settings);
    const endNote = note && small ? onceOnDisk(note, small) : note;
    const key = logKeyOf(record);
    const markFailure = (): void => {
      if (this.#smallLogs.has(key)) this.#failureMarks.add(key);
    };
    const options = {
      files,
      verifierFiles: this.#verifierFiles,
      clock,
      time,
      tailCache,
      openSegments,
      syncSeconds: this.#syncSeconds,
      bootId,
      logsFolder: small === undefined ? this.#logsFolder : IN_DATABASE,
      small,
      folder,
      settings,
      callbacks: small === undefined ? callbacks : beforeFailure(callbacks, markFailure),
      isNew: term === 0,
      endNote,
      journal: journal && { journal, record },
    };
    this.#failureMarks.remove(key);
    const opening = openSegmentedLog(options);
    void opening.catch(markFailure);
    return this.#checkMark(record, await opening);
  }

  async #checkMark(record: ReplicaRecord, log: SegmentedLog): Promise<Log> {
    const { marks } = this.#options;
    if (marks?.isAheadOf(record, log) !== true) return log;
    try {
      // A doubt explains the loss. With `flush: interval`, it must stay that of a power failure.
      if (log.doubt === undefined) await log.raiseDoubt();
      await marks.unmark(record);
      return log;
    } catch (error) {
      await log.close().catch(() => undefined);
      throw error;
    }
  }

  /** Returns a test for whether a log exists at this moment, without opening any. */
  async existing(): Promise<(record: ReplicaRecord) => boolean> {
    const folders = new Set(await this.#options.files.list(this.#options.folder));
    return (record) => this.isSmall(record) || folders.has(logKeyOf(record));
  }

  /** Whether a log is in the database. */
  isSmall(record: ReplicaRecord): boolean {
    return this.#smallLogs.has(logKeyOf(record));
  }

  /**
   * Frees what is kept for a log that was closed without a failure and stays closed. Its segments have all its entries,
   * so the journal need not keep its files for it.
   */
  async unload(record: ReplicaRecord): Promise<void> {
    (await this.#openJournal())?.release(record);
    await this.#smallLogs.unload(logKeyOf(record));
  }

  /** Closes the files that the logs share. All logs must be closed first. */
  async close(): Promise<void> {
    const journal = await this.#journal?.catch(() => undefined);
    await journal?.close();
    await (await this.#ends)?.close();
    await this.#failureMarks.settled;
  }

  /**
   * Moves the files of a closed log to another folder and returns that folder. Replaces the files that an earlier call
   * has moved there. Discards the log's entries in the journal.
   */
  async setAside(record: ReplicaRecord): Promise<string> {
    const aside = this.#asideOf(record);
    await this.#options.files.removeFolder(aside);
    await this.moveTo(record, aside);
    return aside;
  }

  /** Moves the files of a closed log to a folder that does not exist yet. Discards its entries in the journal. */
  async moveTo(record: ReplicaRecord, folder: string): Promise<void> {
    await this.moveToFiles(record);
    await this.#logsFolder.change(() => this.#options.files.rename(this.#folderOf(record), folder));
    await this.#forget(record);
  }

  /** Gives a closed log its own files, if it is small. */
  async moveToFiles(record: ReplicaRecord): Promise<void> {
    await (await this.#smallLogs.find(logKeyOf(record)))?.moveOut();
  }

  /** Removes the files of a closed log, and those that `setAside` has moved. */
  async delete(record: ReplicaRecord): Promise<void> {
    const { files } = this.#options;
    const small = await this.#smallLogs.find(logKeyOf(record));
    await this.#makeFolder();
    // An interrupted move may have left files of a small log. They go first, because they would count without the
    // pages.
    await this.#logsFolder.change(async () => {
      await files.removeFolder(this.#asideOf(record));
      await files.removeFolder(this.#folderOf(record));
    });
    await small?.end();
    await this.#forget(record);
  }

  /** Returns the folder of a small log. A log that exists nowhere is created as a small one, if it can stay so. */
  async #smallFolderOf(record: ReplicaRecord, { flush }: LogSettings): Promise<SmallFolder | undefined> {
    const found = await this.#smallLogs.find(logKeyOf(record));
    if (found !== undefined || flush === "interval" || this.#options.small?.isAllowed() !== true) return found;
    return this.#smallLogs.create(logKeyOf(record));
  }

  async #forget(record: ReplicaRecord): Promise<void> {
    this.#failureMarks.remove(logKeyOf(record));
    (await this.#journal?.catch(() => undefined))?.release(record);
    await (await this.#ends)?.forget(record);
  }

  /**
   * Creates the folder of all logs if it is missing, and resolves when its name is on disk. After a rejection, the next
   * call tries again.
   */
  #makeFolder(): Promise<void> {
    const { folder } = this.#options;
    const make = async (): Promise<void> => {
      const names = (await this.#files.list(folder)) ?? [];
      this.#failureMarks.found(names);
      // Nothing is put into the folder before its name is on disk. An empty one may be from a process that ended before
      // the sync.
      if (names.length === 0) await makeLastingFolder(this.#files, folder);
    };
    this.#folderMade ??= make().catch((error: unknown) => {
      this.#folderMade = undefined;
      throw error;
    });
    return this.#folderMade;
  }

  /**
   * Opens the file with the end of each log. Resolves with undefined after a disk error, because the file is needed
   * only to detect a log that was cut off between two entries.
   */
  async #openEnds(): Promise<LogEnds | undefined> {
    const { folder, clock } = this.#options;
    try {
      await this.#makeFolder();
      return await LogEnds.open(this.#files, clock, `${folder}/${ENDS}`);
    } catch {
      return undefined;
    }
  }

  /**
   * Opens the journal if it is not open yet. Must be called before a log is opened, because the journal may contain
   * entries that the previous process did not write to the log's segments.
   */
  async #openJournal(): Promise<Journal | undefined> {
    const { journal, store, clock, metrics } = this.#options;
    if (journal === undefined) return undefined;
    const limits = { ...JOURNAL_LIMITS, partBytesMax: journal.appendBytesMax };
    const lane = this.#writeBehind;
    this.#journal ??= openJournal({ files: this.#files, folder: journal.folder, store, clock, metrics, limits, lane });
    try {
      return await this.#journal;
    } catch (error) {
      // The next call tries again.
      this.#journal = undefined;
      throw error;
    }
  }

  #asideOf(record: ReplicaRecord): string {
    return `${this.#folderOf(record)}.damaged`;
  }

  #folderOf({ replicaSetId, replicaId }: ReplicaRecord): string {
    return `${this.#options.folder}/${replicaSetId}-${replicaId}`;
  }
}

const beforeFailure = (callbacks: LogCallbacks, run: () => void): LogCallbacks => ({
  ...callbacks,
  onFailed(error) {
    run();
    callbacks.onFailed(error);
  },
});

/** The end of a small log needs no note, because the database detects its own losses. */
const onceOnDisk = ({ last, write }: EndNote, small: SmallFolder): EndNote => ({
  last,
  write: (end) => (small.isSmall ? undefined : write(end)),
});

/** Returns the id of the machine's current boot, or an empty string if the id is unknown. */
async function readBootId(files: Files): Promise<string> {
  try {
    return (await files.readAll(BOOT_ID))?.toString().trim() ?? "";
  } catch {
    return "";
  }
}
