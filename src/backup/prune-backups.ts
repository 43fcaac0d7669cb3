import { sumOf } from "../base/algorithms/sum-of.js";
import type { Destination } from "./destination.js";
import { forEachLimited } from "./for-each-limited.js";
import { chunkKey, filesOf, timeOf } from "./manifest.js";
import { type CheckLock, withLock } from "./with-lock.js";

/** A backup stays if it is one of the newest `count`, which is at least 1, or if it was made after `afterMs`. */
export interface Keep {
  readonly count: number;
  readonly afterMs: number;
}

export interface Pruned {
  readonly deleted: readonly string[];
  readonly kept: readonly string[];
  readonly files: number;
  readonly bytes: number;
}

const DELETIONS_AT_ONCE = 16;

/** Deletes backups, and the chunks that no other backup needs. @throws QuireError BACKUP_DAMAGED if the chunks of a kept backup are unknown */
export async function pruneBackups(destination: Destination, keep: Keep, { dryRun }: { readonly dryRun: boolean }): Promise<Pruned> {
  // Nothing is written to a folder that is no destination, not even a lock.
  await destination.someIds();
  return await (dryRun ? prune(destination, keep, undefined) : withLock(destination.store, "quire backup prune", (check) => prune(destination, keep, check)));
}

/** @param checkLock undefined for a dry run */
async function prune(destination: Destination, { count, afterMs }: Keep, checkLock: CheckLock | undefined): Promise<Pruned> {
  const { store } = destination;
  const ids = await destination.someIds();
  const kept = ids.filter((id, at) => at >= ids.length - count || timeOf(id) > afterMs);
  const deleted = ids.filter((id) => !kept.includes(id));
  const unneeded = new Map([...(await destination.chunkSizes())].filter(([key]) => /\/\d+-\d+-[0-9a-f]{64}(\..*\.partial)?$/.test(key)));
  for (const id of kept) for (const key of filesOf(await destination.manifest(id)).keys()) unneeded.delete(key);
  for (const [name, { chunks }] of (await destination.unfinished()) ?? []) for (const chunk of chunks) unneeded.delete(chunkKey(name, chunk));
  for (const { key, bytes } of await store.list("backups")) if (key.endsWith(".partial")) unneeded.set(key, bytes);
  if (checkLock !== undefined) {
    // The manifests go first, so that an interruption leaves no backup without its chunks.
    for (const id of deleted) await destination.deleteManifest(id);
    await forEachLimited(unneeded.keys(), DELETIONS_AT_ONCE, async (key) => {
      checkLock();
      await store.delete(key);
    });
  }
  return { deleted, kept, files: unneeded.size, bytes: sumOf([...unneeded.values()], (bytes) => bytes) };
}
