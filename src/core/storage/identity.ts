import { QuireError } from "../../base/errors.ts";
import type { NodeId } from "../../base/ids.ts";
import { decodeCheckedJson, encodeCheckedJson } from "./checked-json.ts";
import { type Files, replaceFile } from "./files.ts";
import type { ReplicaStore } from "./replica-store.ts";

const OLDEST_DATA_FORMAT = 1;
/**
 * A folder gets at least this format when it is opened, because release 0.1.0 would treat frames of version 2 as
 * damage. A new folder begins with it too, so that the log of its metadata has files.
 */
export const OPENED_DATA_FORMAT = 2;
/** The database may contain small logs, which releases up to 0.3.0 would take for lost. */
export const NEWEST_DATA_FORMAT = 3;

/** Identifies the broker to which a data folder belongs. */
export interface Identity {
  /** The format of the folder. A release that does not know this format refuses to open the folder. */
  readonly formatVersion: number;
  readonly nodeId: NodeId;
  /**
   * The random id of the folder, created when the folder is first used. A broker with a new, empty disk has another
   * incarnation.
   */
  readonly incarnation: string;
  /** Absent until the broker belongs to a cluster. */
  readonly clusterId?: string;
  /**
   * The cluster that the broker has seen at `FEATURE_LEVEL_MIN` or above. A recovery can lower the level, and gives the
   * cluster another id. Release 0.5.0 keeps the field without reading it.
   */
  readonly upgradedCluster?: string;
}

export const isUpgraded = ({ clusterId, upgradedCluster }: Identity): boolean =>
  clusterId !== undefined && upgradedCluster === clusterId;

const NAME = "identity";
/** The key of the copy in the store, from which a damaged or missing identity file is restored. */
const COPY_KEY = "identity";

/**
 * Reads the identity file of a folder. Returns undefined if the file does not exist.
 *
 * @throws QuireError DATA_FOLDER_MISMATCH if the folder belongs to another broker or has an unknown format
 */
export async function readIdentity(
  files: Files,
  folder: string,
  nodeId: NodeId,
): Promise<Identity | "damaged" | undefined> {
  const bytes = await files.readAll(`${folder}/${NAME}`);
  if (bytes === undefined) return undefined;
  const identity = decodeCheckedJson(bytes) as Identity | undefined;
  return identity === undefined ? "damaged" : checkIdentity(folder, identity, nodeId);
}

/**
 * Reads the copy of the identity in the store. Returns undefined if the store has no copy, for example because only
 * release 0.1.0 has used the folder.
 *
 * @throws QuireError DATA_FOLDER_MISMATCH if the folder belongs to another broker or has an unknown format
 */
export async function readIdentityCopy(
  store: Pick<ReplicaStore, "get">,
  folder: string,
  nodeId: NodeId,
): Promise<Identity | undefined> {
  const bytes = await store.get(COPY_KEY);
  return bytes && checkIdentity(folder, JSON.parse(bytes.toString()) as Identity, nodeId);
}

function checkIdentity(folder: string, identity: Identity, nodeId: NodeId): Identity {
  const { formatVersion } = identity;
  if (!(formatVersion >= OLDEST_DATA_FORMAT && formatVersion <= NEWEST_DATA_FORMAT)) {
    throw mismatch(
      folder,
      `it has format ${formatVersion}, and this release knows formats up to ${NEWEST_DATA_FORMAT}`,
      "run the release that wrote it, or one after it",
      { formatVersion },
    );
  }
  if (identity.nodeId !== nodeId) {
    throw mismatch(
      folder,
      `it belongs to broker ${identity.nodeId}, and this is broker ${nodeId}`,
      "give each broker its own data folder, or correct nodeId",
      {
        found: identity.nodeId,
        nodeId,
      },
    );
  }
  return identity;
}

/** Writes the identity file. Resolves when it is on disk. */
export const writeIdentity = (files: Files, folder: string, identity: Identity): Promise<void> =>
  replaceFile(files, folder, NAME, encodeCheckedJson(identity));

/** Writes the copy of the identity to the store. Resolves when the copy is on disk. */
export const writeIdentityCopy = (store: Pick<ReplicaStore, "put">, identity: Identity): Promise<void> =>
  store.put(COPY_KEY, Buffer.from(JSON.stringify(identity)));

/**
 * Returns the identity with its format raised to at least `formatVersion`. Returns the same object if the format is
 * already that high.
 */
export const withFormat = (identity: Identity, formatVersion: number): Identity =>
  identity.formatVersion >= formatVersion ? identity : { ...identity, formatVersion };

/**
 * Returns the identity with this cluster id.
 *
 * @throws QuireError DATA_FOLDER_MISMATCH if the folder belongs to another cluster
 */
export function inCluster(folder: string, identity: Identity, clusterId: string): Identity {
  if (identity.clusterId === clusterId) return identity;
  if (identity.clusterId !== undefined) {
    throw mismatch(
      folder,
      `it belongs to cluster ${identity.clusterId}, and this is cluster ${clusterId}`,
      "correct the list of peers, or use another data folder",
      {
        found: identity.clusterId,
        clusterId,
      },
    );
  }
  return { ...identity, clusterId };
}

export const mismatch = (
  folder: string,
  found: string,
  remedy: string,
  details: Readonly<Record<string, string | number>> = {},
): QuireError =>
  new QuireError("DATA_FOLDER_MISMATCH", `the data folder ${folder} cannot be used: ${found}; ${remedy}`, {
    details: { folder, ...details },
  });
