/**
 * Opens the data folder of a broker without changing it. LevelDB writes whenever it opens a database, so it only gets
 * copies.
 */
import { existsSync } from "node:fs";
import { copyFile, mkdir, mkdtempDisposable, readdir, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { QuireError } from "../../base/errors.ts";
import { noOpMetrics, silentLogger } from "../../base/ports.ts";
import { isUnreadable } from "../../core/storage/database/level/level-files.ts";
import { levelDatabases } from "../../core/storage/database/level-database.ts";
import { openLevelStore } from "../../core/storage/database/level-store.ts";
import type { Files } from "../../core/storage/files.ts";
import type { OpenStore } from "../../core/storage/replica-store.ts";
import { systemPorts } from "../../node/broker-ports.ts";
import { type Disk, openDisk } from "../../node/disk.ts";
import type { Config } from "../../server/config/settings.ts";
import { OverlayFiles } from "./overlay-files.ts";

const DATABASES = ["db", "db-copy"];
const LOCK = "LOCK";

/** A data folder as the broker finds it at its next start. Changes to it are discarded. */
export interface DiskCopy {
  readonly disk: Disk;
  readonly files: Files;
  /** A message for each copy of the database that the start restores from the other one. */
  readonly databaseDamage: readonly string[];
}

/** @throws QuireError the refusal with which the broker would not start */
export function withDiskCopy<T>(config: Config, use: (copy: DiskCopy) => Promise<T>): Promise<T> {
  return withTemporaryFolder(async (temporary) => {
    const { dataFolder } = config;
    const withRealPaths = (message: string): string => message.replaceAll(temporary, dataFolder);
    const databaseDamage: string[] = [];
    const openStore: OpenStore = async () => {
      for (const name of DATABASES) await copyDatabase(join(dataFolder, name), join(temporary, name));
      return openLevelStore(join(temporary, "db"), (what) => databaseDamage.push(withRealPaths(what))).catch(
        (thrown: unknown) => {
          throw thrown instanceof QuireError ? new QuireError(thrown.reason, withRealPaths(thrown.message)) : thrown;
        },
      );
    };
    const files = new OverlayFiles(systemPorts.files);
    const disk = await openDisk({
      config,
      ports: { ...systemPorts, files, openStore },
      logger: silentLogger,
      metrics: noOpMetrics,
    });
    try {
      return await use({ disk, files, databaseDamage });
    } finally {
      await disk.close();
    }
  });
}

async function copyDatabase(from: string, to: string): Promise<void> {
  if (!existsSync(from)) return;
  await mkdir(to);
  for (const name of (await readdir(from)).filter((each) => each !== LOCK)) {
    await copyFile(join(from, name), join(to, name)).catch(async (error: NodeJS.ErrnoException) => {
      // Without the unreadable file, the copy is as damaged as the original.
      if (isUnreadable(error)) return rm(join(to, name), { force: true });
      if (error.code !== "ENOSPC") throw error;
      throw new QuireError(
        "DISK_FULL",
        `${tmpdir()} has no room for a copy of ${from}; set TMPDIR to a folder on another disk`,
      );
    });
  }
}

/**
 * Whether a process has the data folder open. Node cannot test a lock, so LevelDB opens an empty database whose lock
 * file is a link to the real one. Unlike the process id in the folder, this also finds a broker in another container.
 * False if this user may not open the lock file.
 */
export async function isInUse(dataFolder: string): Promise<boolean> {
  for (const lock of DATABASES.map((name) => resolve(dataFolder, name, LOCK)).filter((path) => existsSync(path))) {
    const isLocked = await withTemporaryFolder(async (temporary) => {
      await symlink(lock, join(temporary, LOCK));
      return levelDatabases.open(temporary).then(
        (database) => database.close().then(() => false),
        (thrown: unknown) => thrown instanceof QuireError && thrown.reason === "DATA_FOLDER_IN_USE",
      );
    });
    if (isLocked) return true;
  }
  return false;
}

/** Only this user can read the folder. The databases contain the hashes of passwords. */
async function withTemporaryFolder<T>(use: (folder: string) => Promise<T>): Promise<T> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "quire-doctor-")).catch(({ message }: Error) => {
    throw new QuireError(
      "INVALID_SETTING",
      `cannot create a temporary folder: ${message}; ` +
        "set TMPDIR to a folder that has room, and that this user may write",
    );
  });
  return await use(folder.path);
}
