/** Wraps the ports of a disk, so that its monitor learns of calls that hang and of writes that fail. */
import type { Files, OpenFile } from "../files.ts";
import type { ReplicaStore } from "../replica-store.ts";
import type { PendingCalls } from "./pending-calls.ts";

export interface DiskWatcher {
  readonly calls: PendingCalls;
  /** Called before the caller of the failed write gets the error. */
  readonly onFailed: (error: Error) => void;
}

/** Other errors of changes to folders, such as a missing file, say nothing about the disk. */
const DISK_ERRORS: ReadonlySet<unknown> = new Set(["EIO", "EROFS", "ENOSPC", "EDQUOT"]);

const isDiskError = (error: Error): boolean => DISK_ERRORS.has((error as NodeJS.ErrnoException).code);

async function watched<T>(
  { calls, onFailed }: DiskWatcher,
  call: () => Promise<T>,
  isFailure: (error: Error) => boolean = () => true,
): Promise<T> {
  const cohort = calls.begin();
  try {
    return await call();
  } catch (error) {
    if (isFailure(error as Error)) onFailed(error as Error);
    throw error;
  } finally {
    calls.end(cohort);
  }
}

/**
 * Removals are not watched, because a healthy disk can need seconds for a large file. A failed read is damage, which
 * its log handles.
 */
export function watchFiles(files: Files, watcher: DiskWatcher): Files {
  const change = <T>(call: () => Promise<T>): Promise<T> => watched(watcher, call, isDiskError);
  return {
    async open(path, mode) {
      const creates = mode === "create" || mode === "replace";
      const isFailure = (error: Error): boolean => creates && isDiskError(error);
      return new WatchedFile(await watched(watcher, () => files.open(path, mode), isFailure), watcher);
    },
    makeFolder: (path) => change(() => files.makeFolder(path)),
    rename: (from, to) => change(() => files.rename(from, to)),
    syncFolder: (path) => change(() => files.syncFolder(path)),
    list: (folder) => files.list(folder),
    size: (path) => files.size(path),
    readAll: (path) => files.readAll(path),
    readSync: (path, position, bytes) => files.readSync(path, position, bytes),
    removeFolder: (path) => files.removeFolder(path),
    remove: (path) => files.remove(path),
    space: (path) => files.space(path),
  };
}

class WatchedFile implements OpenFile {
  readonly #file: OpenFile;
  readonly #watcher: DiskWatcher;

  constructor(file: OpenFile, watcher: DiskWatcher) {
    this.#file = file;
    this.#watcher = watcher;
  }

  write(
    chunks: readonly Buffer[],
    position: number,
    done: (error: Error | null, bytesWritten: number) => void,
    isSyncNext?: boolean,
  ): void {
    const { calls, onFailed } = this.#watcher;
    const cohort = calls.begin();
    const ended = (error: Error | null, bytesWritten: number): void => {
      calls.end(cohort);
      if (error !== null) onFailed(error);
      done(error, bytesWritten);
    };
    this.#file.write(chunks, position, ended, isSyncNext);
  }

  sync(done: (error: Error | null) => void): void {
    const { calls, onFailed } = this.#watcher;
    const cohort = calls.begin();
    this.#file.sync((error) => {
      calls.end(cohort);
      if (error !== null) onFailed(error);
      done(error);
    });
  }

  read(
    into: Buffer,
    position: number,
    done: (error: Error | null, bytesRead: number) => void,
    isReadOnce?: boolean,
  ): void {
    const { calls } = this.#watcher;
    const cohort = calls.begin();
    const ended = (error: Error | null, bytesRead: number): void => {
      calls.end(cohort);
      done(error, bytesRead);
    };
    this.#file.read(into, position, ended, isReadOnce);
  }

  async bypassCache(): Promise<void> {
    await this.#file.bypassCache?.();
  }

  truncate(bytes: number): Promise<void> {
    return watched(this.#watcher, () => this.#file.truncate(bytes));
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

/** Reads are not watched, because one of them can return all small logs. */
export function watchStore(store: ReplicaStore, watcher: DiskWatcher): ReplicaStore {
  const write = (call: () => Promise<void>): Promise<void> => watched(watcher, call);
  store.watchFailure?.(watcher.onFailed);
  return {
    createReplica: (record, initial) => write(() => store.createReplica(record, initial)),
    saveReplica: (record) => write(() => store.saveReplica(record)),
    removeReplica: (id) => write(() => store.removeReplica(id)),
    saveHardState: (id, hardState) => write(() => store.saveHardState(id, hardState)),
    saveLogPages: (logKey, changes) => write(() => store.saveLogPages(logKey, changes)),
    put: (key, value) => write(() => store.put(key, value)),
    async saveSnapshot(id, snapshot, keep) {
      watcher.calls.snapshotBytes += snapshot.state.length;
      try {
        await write(() => store.saveSnapshot(id, snapshot, keep));
      } finally {
        watcher.calls.snapshotBytes -= snapshot.state.length;
      }
    },
    replicas: () => store.replicas(),
    hardState: (id) => store.hardState(id),
    snapshots: (id, isWanted) => store.snapshots(id, isWanted),
    largestSnapshotBytes: (id) => store.largestSnapshotBytes(id),
    logPages: (only) => store.logPages(only),
    hasLogPages: (logKey) => store.hasLogPages(logKey),
    get: (key) => store.get(key),
    verify: () => store.verify(),
    lastWrite: () => store.lastWrite(),
    watchWrites: (written) => store.watchWrites(written),
    close: () => store.close(),
  };
}
