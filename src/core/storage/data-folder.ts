import { QuireError } from "../../base/errors.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Logger, Random } from "../../base/ports.ts";
import { type Files, makeLastingFolder } from "./files.ts";
import { lockFolder } from "./folder-lock.ts";
import {
  type Identity,
  inCluster,
  mismatch,
  NEWEST_DATA_FORMAT,
  OPENED_DATA_FORMAT,
  readIdentity,
  readIdentityCopy,
  withFormat,
  writeIdentity,
  writeIdentityCopy,
} from "./identity.ts";
import { isOutOfSpace } from "./is-out-of-space.ts";
import type { OpenStore, ReplicaStore } from "./replica-store.ts";

const LOGS = "logs";

interface DataFolderOptions {
  readonly files: Files;
  readonly openStore: OpenStore;
  /** The path of the data folder, which is created if it does not exist. */
  readonly folder: string;
  readonly nodeId: NodeId;
  /** The id of this process. If a second process tries to open the folder, its error names this id. */
  readonly pid: number;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * Opens the data folder of a broker. An empty folder is assigned to this broker.
 *
 * @throws QuireError DATA_FOLDER_IN_USE; DATA_FOLDER_MISMATCH if the folder belongs to another broker, has an unknown
 *   format, or contains data without a readable identity; LOG_CORRUPT if the database is damaged beyond repair;
 *   DISK_FULL
 */
export async function openDataFolder(options: DataFolderOptions): Promise<DataFolder> {
  try {
    return await open(options);
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    throw new QuireError(
      "DISK_FULL",
      `the disk of ${options.folder} is full, so the broker cannot start; ` +
        "free some space, but delete nothing in this folder",
      {
        details: { folder: options.folder },
        cause: error,
      },
    );
  }
}

async function open(options: DataFolderOptions): Promise<DataFolder> {
  const { files, openStore, folder, nodeId, pid, logger } = options;
  // The identity is checked before anything is written, so that the folder of another broker stays unchanged.
  await readIdentity(files, folder, nodeId);
  const store = await lockFolder({
    files,
    openStore,
    folder,
    pid,
    onDamaged: (what) => logger.error({ folder }, what),
  });
  try {
    return new DataFolder(files, folder, store, await loadIdentity(options, store));
  } catch (error) {
    await store.close();
    throw error;
  }
}

/**
 * Returns the identity of a locked folder, or creates one if the folder is unused. Restores the identity file from the
 * copy in the store if the file is missing or damaged.
 */
async function loadIdentity(options: DataFolderOptions, store: ReplicaStore): Promise<Identity> {
  const { files, folder, nodeId, logger } = options;
  const found = await readIdentity(files, folder, nodeId);
  const copy = await readIdentityCopy(store, folder, nodeId);
  if (found === "damaged")
    logger.error({ folder }, "the identity file was damaged; it is restored from its copy in the database");
  const known = typeof found === "object" ? found : (copy ?? (await newIdentity(options, store, found)));
  // The copy has a higher format if the identity file was replaced by an outdated one, for example from a backup.
  const identity = withFormat(known, Math.max(copy?.formatVersion ?? 0, OPENED_DATA_FORMAT));
  if (found !== identity) await writeIdentity(files, folder, identity);
  // If the incarnations differ, the identity file comes from another disk. It does not overwrite the copy, because only
  // the copy has the identity of this disk.
  const isOfThisDisk = copy === undefined || copy.incarnation === identity.incarnation;
  if (isOfThisDisk && JSON.stringify(copy) !== JSON.stringify(identity)) await writeIdentityCopy(store, identity);
  return identity;
}

/**
 * Creates an identity for an unused folder.
 *
 * @throws QuireError DATA_FOLDER_MISMATCH if the folder contains data but no readable identity
 */
async function newIdentity(
  { files, folder, nodeId, random }: DataFolderOptions,
  store: ReplicaStore,
  found: "damaged" | undefined,
): Promise<Identity> {
  const logs = (await files.list(`${folder}/${LOGS}`)) ?? [];
  if (found === "damaged" || logs.length > 0 || (await store.replicas()).length > 0) {
    const what = found === "damaged" ? "its identity file is damaged" : "it contains replicas but no identity file";
    throw mismatch(
      folder,
      what,
      "restore that file, or remove the folder and restart this broker, " +
        "which then gets its data from the other brokers",
    );
  }
  await makeLastingFolder(files, `${folder}/${LOGS}`);
  return { formatVersion: OPENED_DATA_FORMAT, nodeId, incarnation: random.uuid() };
}

/** A broker's data folder, locked until it is closed. */
export class DataFolder {
  readonly store: ReplicaStore;
  /** The path of the folder that contains a folder for each log. */
  readonly logs: string;
  /** The folder of the journal that all logs share. */
  readonly journal: string;
  readonly #files: Files;
  readonly #folder: string;
  #identity: Identity;
  /**
   * Settles after the last requested change to the identity. Changes are made one at a time, because each is based on
   * the result of the previous one.
   */
  #changed: Promise<void> = Promise.resolve();

  constructor(files: Files, folder: string, store: ReplicaStore, identity: Identity) {
    this.#files = files;
    this.#folder = folder;
    this.store = store;
    this.#identity = identity;
    this.logs = `${folder}/${LOGS}`;
    this.journal = `${folder}/journal`;
  }

  get identity(): Identity {
    return this.#identity;
  }

  /**
   * Binds the folder to a cluster permanently. Resolves when the cluster id is on disk.
   *
   * @throws QuireError DATA_FOLDER_MISMATCH if the folder belongs to another cluster
   */
  joinCluster(clusterId: string): Promise<void> {
    return this.#change((identity) => inCluster(this.#folder, identity, clusterId));
  }

  /**
   * Binds the folder to another cluster. Only for a recovery, which gives the cluster a new id. Resolves when the id is
   * on disk.
   */
  changeCluster(clusterId: string): Promise<void> {
    return this.#change((identity) => ({ ...identity, clusterId }));
  }

  /**
   * Notes that the cluster has `FEATURE_LEVEL_MIN`, and gives the folder the newest format. Resolves when that is on
   * disk. Releases that do not know the format refuse the folder from then on. Idempotent.
   */
  markUpgraded(clusterId: string): Promise<void> {
    return this.#change((identity) =>
      withFormat(
        identity.upgradedCluster === clusterId ? identity : { ...identity, upgradedCluster: clusterId },
        NEWEST_DATA_FORMAT,
      ),
    );
  }

  #change(change: (identity: Identity) => Identity): Promise<void> {
    const changed = this.#changed.then(async () => {
      const identity = change(this.#identity);
      if (identity === this.#identity) return;
      await writeIdentity(this.#files, this.#folder, identity);
      await writeIdentityCopy(this.store, identity);
      this.#identity = identity;
    });
    this.#changed = changed.catch(() => undefined);
    return changed;
  }

  /** Closes the store, which unlocks the folder. */
  close(): Promise<void> {
    return this.store.close();
  }
}
