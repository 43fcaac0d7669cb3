import assert from "node:assert/strict";
import { basename } from "node:path";
import { logIndex, replicaId, replicaSetId } from "../../src/base/ids.ts";
import { type Clock, noOpMetrics } from "../../src/base/ports.ts";
import type { Frame } from "../../src/base/records/frame.ts";
import { Scheduler } from "../../src/base/scheduler/scheduler.ts";
import { RetryingFiles } from "../../src/core/storage/disk/retrying-files.ts";
import {
  JOURNAL_LIMITS,
  type Journal,
  type JournalLimits,
  openJournal,
} from "../../src/core/storage/journal/journal.ts";
import type { Log } from "../../src/core/storage/log.ts";
import { NOTE_DELAY_MS } from "../../src/core/storage/note-file.ts";
import type { ReplicaRecord } from "../../src/core/storage/replica-store.ts";
import { type EndNote, LogEnds } from "../../src/core/storage/segments/log-ends.ts";
import { SharedFolder } from "../../src/core/storage/shared-folder.ts";
import { SmallLogs } from "../../src/core/storage/small/small-logs.ts";
import type { Below } from "../../src/testing/disk/inode.ts";
import { FakeClock } from "./fake-clock.ts";
import { FaultyFiles } from "./faulty-files.ts";
import { MemoryStore } from "./memory-store.ts";
import { openTestLog, type TestLog, type TestLogOptions } from "./storage-log.ts";

export const JOURNAL_FOLDER = "/data/journal";
const ENDS_FOLDER = "/data/logs";

/** Returns the replica with this number, of the replica set with the same number. */
export const recordOf = (number: number): ReplicaRecord => ({
  replicaSetId: replicaSetId(number),
  replicaId: replicaId(number),
});
export const logFolderOf = (number: number): string => `/data/log${number}`;

interface JournalDiskOptions {
  /** The numbers of the logs. Default: 1 and 2. */
  readonly logs?: readonly number[];
  readonly limits?: Partial<JournalLimits>;
  readonly clock?: Clock;
  readonly log?: Pick<TestLogOptions, "settings" | "cacheBytes">;
  /** False: there is no journal. */
  readonly hasJournal?: boolean;
  /** The size up to which `open` keeps logs in the database. Default: 0. */
  readonly smallLogBytesMax?: number;
}

/** One process of a broker. */
export interface JournalProcess {
  readonly journal: Journal | undefined;
  readonly logs: readonly TestLog[];
  /** Closes everything, as a broker that stops does. */
  close(): Promise<void>;
}

/** The disk of a broker whose logs share a journal, used by one process after the other. The database has no faults. */
export class JournalDisk {
  files = new FaultyFiles();
  readonly clock: Clock;
  readonly records: readonly ReplicaRecord[];
  readonly store = new MemoryStore();
  readonly #options: JournalDiskOptions;
  #boots = 0;

  constructor(options: JournalDiskOptions = {}) {
    this.#options = options;
    this.clock = options.clock ?? new FakeClock();
    this.records = (options.logs ?? [1, 2]).map(recordOf);
    this.store.replicas = async () => this.records;
  }

  /** Returns the database for the present process. Its writes of pages are calls at which the process can die. */
  storeOfProcess(): MemoryStore {
    const { files, store } = this;
    const saveLogPages: MemoryStore["saveLogPages"] = async (logKey, changes) => {
      await files.space("/data");
      if (files.calls <= files.diesAfter) await store.saveLogPages(logKey, changes);
      await files.space("/data");
    };
    return new Proxy(store, {
      get: (_, name: keyof MemoryStore) => (name === "saveLogPages" ? saveLogPages : store[name].bind(store)),
    });
  }

  /** @param limits for this process only */
  async openJournal(limits: Partial<JournalLimits> = {}): Promise<Journal> {
    const { files, store, clock } = this;
    const all = { ...JOURNAL_LIMITS, ...this.#options.limits, ...limits };
    return openJournal({
      files: new RetryingFiles(files, clock),
      folder: JOURNAL_FOLDER,
      store,
      clock,
      metrics: noOpMetrics,
      limits: all,
      lane: new Scheduler(clock).background("write-behind"),
    });
  }

  openLog(
    record: ReplicaRecord,
    journal: Journal | undefined,
    log: Partial<TestLogOptions> | undefined = this.#options.log,
    endNote?: EndNote,
  ): Promise<TestLog> {
    const { files, clock } = this;
    const folder = logFolderOf(record.replicaSetId);
    return openTestLog({
      files,
      clock,
      folder,
      bootId: `boot ${this.#boots}`,
      ...log,
      ...(journal && { journal: { journal, record } }),
      ...(endNote && { endNote }),
    });
  }

  /** Starts a process: opens the journal, then all logs. */
  async open(): Promise<JournalProcess> {
    await this.files.makeFolder(ENDS_FOLDER);
    const ends = await LogEnds.open(this.files, this.clock, `${ENDS_FOLDER}/ends`);
    const journal = this.#options.hasJournal === false ? undefined : await this.openJournal();
    const { smallLogBytesMax: logBytesMax = 0, log } = this.#options;
    const logsFolder = new SharedFolder(this.files, "/data");
    const store = this.storeOfProcess();
    const files = new SmallLogs({ files: this.files, folder: "/data", logsFolder, store, logBytesMax });
    const logs = await Promise.all(
      this.records.map(async (record) => {
        if (logBytesMax === 0) return this.openLog(record, journal, log, ends.noteOf(record));
        const key = basename(logFolderOf(record.replicaSetId));
        const small = (await files.find(key)) ?? (await files.create(key));
        return this.openLog(record, journal, { ...log, files, small }, ends.noteOf(record));
      }),
    );
    const close = async (): Promise<void> => {
      await Promise.all(logs.map(({ log }) => log.close()));
      await journal?.close();
      await ends.close();
    };
    return { journal, logs, close };
  }

  /** Lets the process write its notes about the ends of logs and journal files. Only for a disk with a `FakeClock`. */
  async writeNotes(): Promise<void> {
    assert.ok(this.clock instanceof FakeClock);
    this.clock.advance(NOTE_DELAY_MS);
    // Each log has a note, and each write takes one turn.
    let turns = this.records.length + 1;
    await turnsUntil(() => turns-- === 0);
  }

  /** Kills the process. Its writes are kept. */
  kill(): void {
    this.files.diesAfter = -1;
    this.files = this.files.restart();
  }

  /** Cuts the power. By default all unsynced changes are lost. */
  cutPower(below: Below = nothing): void {
    this.files.diesAfter = -1;
    this.files = this.files.crash(below);
    this.#boots += 1;
  }

  /** The paths of the journal's files, without `ends`. */
  journalPaths(): string[] {
    return this.files.paths().filter((path) => path.startsWith(`${JOURNAL_FOLDER}/`) && path.endsWith(".journal"));
  }
}

/** Reads all entries of a log. */
export async function entriesOf(log: Log): Promise<Frame[]> {
  const found: Frame[] = [];
  for (let next = log.logStart.index + 1; next <= log.lastIndex; next = log.logStart.index + found.length + 1) {
    found.push(...(await log.read(logIndex(next), log.lastIndex, 5_000)));
  }
  return found;
}

/** The choices of a power cut that keep the synced lengths and no unsynced sector or name. */
export const nothing: Below = (bound) => (bound === 3 ? 0 : Math.min(1, bound - 1));

const TURNS_MAX = 10_000;

/** Lets the event loop turn until the condition holds. */
export async function turnsUntil(isSo: () => boolean): Promise<void> {
  for (let turn = 0; !isSo(); turn++) {
    assert.ok(turn < TURNS_MAX, "the condition did not become true");
    await new Promise((resolve) => setImmediate(resolve));
  }
}
