import { QuireError } from "../../base/errors.ts";
import { type Files, makeLastingPath, writeFile } from "./files.ts";
import type { OpenStore, ReplicaStore } from "./replica-store.ts";

const DATABASE = "db";
const NOTE = "broker.pid";

export interface LockOptions {
  readonly files: Files;
  readonly openStore: OpenStore;
  readonly folder: string;
  readonly pid: number;
  /** Called with a message to log when a copy of the database is damaged and the other copy is used. */
  readonly onDamaged: (what: string) => void;
}

/**
 * Locks a data folder by opening its database, which only one process can have open. The kernel holds the lock, so the
 * lock ends with the process and never becomes stale. The process id is written to a file only so that the error of a
 * second process can name the first one.
 *
 * @throws QuireError DATA_FOLDER_IN_USE if another process has the folder open; LOG_CORRUPT if the database is damaged
 *   beyond repair
 */
export async function lockFolder({ files, openStore, folder, pid, onDamaged }: LockOptions): Promise<ReplicaStore> {
  await makeLastingPath(files, folder);
  try {
    const store = await openStore(`${folder}/${DATABASE}`, onDamaged);
    await writeFile(files, `${folder}/${NOTE}`, Buffer.from(`${pid}\n`), { sync: false }).catch(
      async (error: unknown) => {
        await store.close();
        throw error;
      },
    );
    return store;
  } catch (error) {
    if (!(error instanceof QuireError) || error.reason !== "DATA_FOLDER_IN_USE") throw error;
    const holder = Number((await files.readAll(`${folder}/${NOTE}`))?.toString());
    const who = Number.isInteger(holder) ? `process ${holder}` : "another process";
    throw new QuireError(
      "DATA_FOLDER_IN_USE",
      `the data folder ${folder} is in use by ${who}; stop that process first, or give this broker another folder`,
      {
        details: { folder, ...(Number.isInteger(holder) && { pid: holder }) },
        cause: error,
      },
    );
  }
}
