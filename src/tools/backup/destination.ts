import { QuireError } from "../../base/errors.ts";
import { isStoreFailure } from "../../base/store-failures.ts";
import { decodeChunk, type StoredBatch } from "../../client/backup/chunk-codec.ts";
import type { Store } from "../../core/object-store/store.ts";
import { decodeDocument, encodeDocument, sha256 } from "./document.ts";
import { type Chain, type Chains, type Chunk, type Manifest, type SavedFile, timeOf } from "./manifest.ts";

const OWNER = "cluster.jsonl";
const UNFINISHED = "backups/unfinished.jsonl";
const manifestKey = (id: string): string => `backups/${id}.jsonl`;

/** The backups of one cluster in a store. */
export class Destination {
  readonly store: Store;

  constructor(store: Store) {
    this.store = store;
  }

  /** Makes this the destination of a cluster, unless it has one. @throws QuireError CLUSTER_MISMATCH */
  async claim(clusterId: string): Promise<void> {
    const owner = await this.#read<{ clusterId: string }>(OWNER);
    if (owner === undefined) return await this.store.put(OWNER, encodeDocument({ clusterId }));
    if (owner.clusterId === clusterId) return;
    throw new QuireError(
      "CLUSTER_MISMATCH",
      `${this.store.name} has the backups of cluster ${owner.clusterId}, not of ${clusterId}; use another destination`,
    );
  }

  /** Returns the ids of the backups, the oldest first. */
  async ids(): Promise<string[]> {
    const names = (await this.store.list("backups")).map(({ key }) => /^backups\/(.*)\.jsonl$/.exec(key)?.[1] ?? "");
    return names.filter((id) => !Number.isNaN(timeOf(id)));
  }

  /** Like `ids`. @throws QuireError BACKUP_NOT_FOUND if there is none */
  async someIds(): Promise<string[]> {
    const ids = await this.ids();
    if (ids.length > 0) return ids;
    throw new QuireError(
      "BACKUP_NOT_FOUND",
      `${this.store.name} has no complete backup; check the destination, or run quire backup create`,
    );
  }

  /** @throws QuireError BACKUP_NOT_FOUND, BACKUP_DAMAGED, UNSUPPORTED */
  async manifest(id: string): Promise<Manifest> {
    const manifest = Number.isNaN(timeOf(id)) ? undefined : await this.#read<Manifest>(manifestKey(id));
    if (manifest !== undefined) return manifest;
    throw new QuireError(
      "BACKUP_NOT_FOUND",
      `${this.store.name} has no backup ${id}; quire backup list shows its backups`,
    );
  }

  /** Like `manifest`, but returns the error for a damaged or unreadable one. */
  manifestOrDamage(id: string): Promise<Manifest | QuireError> {
    return this.manifest(id).catch(faultOf);
  }

  /** Completes a backup. All its chunks must be written. */
  commit(manifest: Manifest): Promise<void> {
    return this.store.put(manifestKey(manifest.id), encodeDocument(manifest));
  }

  /** Removes the note of a backup that is complete. Returns a warning if the store refuses. */
  async forgetUnfinished(): Promise<string[]> {
    const failure = await this.store.delete(UNFINISHED).catch(faultOf);
    if (failure === undefined) return [];
    // The next backup would otherwise continue from the old note, and copy records again.
    await this.noteUnfinished(new Map()).catch(faultOf);
    return [`the backup is complete, but a deletion has failed: ${failure.message}`];
  }

  deleteManifest(id: string): Promise<void> {
    return this.store.delete(manifestKey(id));
  }

  /** Returns what an interrupted backup has copied. A damaged note only means that it is copied again. */
  async unfinished(): Promise<Chains | undefined> {
    const note = await this.#read<{ chains: [string, Chain][] }>(UNFINISHED).catch(damageOf);
    return note === undefined || note instanceof QuireError || note.chains.length === 0
      ? undefined
      : new Map(note.chains);
  }

  noteUnfinished(chains: Chains): Promise<void> {
    return this.store.put(UNFINISHED, encodeDocument({ chains: [...chains] }));
  }

  /** Returns the size of every chunk, by its key. */
  async chunkSizes(): Promise<Map<string, number>> {
    return new Map((await this.store.list("chunks")).map(({ key, bytes }) => [key, bytes]));
  }

  /** @throws QuireError BACKUP_DAMAGED */
  async batches(key: string, chunk: Chunk): Promise<StoredBatch[]> {
    return decodeChunk(await this.content(key, chunk));
  }

  /** @throws QuireError BACKUP_DAMAGED */
  async content(key: string, file: SavedFile): Promise<Buffer> {
    const bytes = await this.store.get(key);
    if (bytes === undefined || sha256(bytes) !== file.sha256)
      throw this.damaged(key, bytes === undefined ? "is missing" : "does not match its checksum");
    return bytes;
  }

  damaged(key: string, problem: string): QuireError {
    const remedy =
      "replace it with a good copy, or use another backup: quire backup verify --all shows which are intact";
    return new QuireError("BACKUP_DAMAGED", `${this.store.name}/${key} ${problem}; ${remedy}`, {
      details: { file: key, problem },
    });
  }

  async #read<Content>(key: string): Promise<Content | undefined> {
    const bytes = await this.store.get(key);
    return bytes && decodeDocument<Content>(`${this.store.name}/${key}`, bytes);
  }
}

/** Returns an error about a damaged file, and throws any other. */
export function damageOf(thrown: unknown): QuireError {
  if (thrown instanceof QuireError && thrown.reason === "BACKUP_DAMAGED") return thrown;
  throw thrown;
}

/** Like `damageOf`, but also returns a failure of the store. */
export const faultOf = (thrown: unknown): QuireError => (isStoreFailure(thrown) ? thrown : damageOf(thrown));
