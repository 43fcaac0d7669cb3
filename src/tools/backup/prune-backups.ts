import { sumOf } from "../../base/algorithms/sum-of.ts";
import { StoreFailures, StoreFull } from "../../base/store-failures.ts";
import type { Destination } from "./destination.ts";
import { forEachLimited } from "./for-each-limited.ts";
import { chunkKey, filesOf, timeOf } from "./manifest.ts";
import { type CheckLock, refuseOthers, withLock } from "./with-lock.ts";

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

interface Plan extends Pick<Pruned, "deleted" | "kept"> {
  /** The sizes of the files that no kept backup needs, by their keys. */
  readonly unneeded: ReadonlyMap<string, number>;
}

const DELETIONS_AT_ONCE = 16;

/**
 * Deletes backups, and the chunks that no other backup needs.
 *
 * @throws QuireError BACKUP_DAMAGED if the chunks of a kept backup are unknown
 */
export async function pruneBackups(
  destination: Destination,
  keep: Keep,
  { dryRun }: { readonly dryRun: boolean },
): Promise<Pruned> {
  // Nothing is written to a folder that is no destination, not even a lock.
  await destination.someIds();
  if (dryRun) return summaryOf(await planPrune(destination, keep));
  return summaryOf((await pruneLocked(destination, keep)) ?? (await pruneFull(destination, keep)));
}

const summaryOf = ({ deleted, kept, unneeded }: Plan): Pruned => ({
  deleted,
  kept,
  files: unneeded.size,
  bytes: sumOf([...unneeded.values()], (bytes) => bytes),
});

/** Returns undefined if the store has no room for the lock. */
function pruneLocked(destination: Destination, keep: Keep): Promise<Plan | undefined> {
  const run = async (checkLock: CheckLock): Promise<Plan> => {
    const plan = await planPrune(destination, keep);
    const failures = new StoreFailures();
    await forEachLimited(await deleteManifests(destination, plan, failures), DELETIONS_AT_ONCE, async (key) => {
      checkLock();
      await failures.attempt(() => destination.store.delete(key));
    });
    failures.throwFirst();
    return plan;
  };
  return withLock(destination.store, "quire backup prune", run).catch((thrown: unknown) =>
    thrown instanceof StoreFull ? undefined : Promise.reject(thrown),
  );
}

/** Deletes one file at a time until the lock fits. No backup can begin before then, because it needs a lock too. */
async function pruneFull(destination: Destination, keep: Keep): Promise<Plan> {
  await refuseOthers(destination.store);
  const plan = await planPrune(destination, keep);
  const failures = new StoreFailures();
  for (const key of await deleteManifests(destination, plan, failures)) {
    if ((await pruneLocked(destination, keep)) !== undefined) return plan;
    await refuseOthers(destination.store);
    await failures.attempt(() => destination.store.delete(key));
  }
  failures.throwFirst();
  return plan;
}

/**
 * The manifests go first, so that no backup is left without its chunks. Returns the keys that may be deleted
 * afterwards.
 */
async function deleteManifests(
  destination: Destination,
  { deleted, unneeded }: Plan,
  failures: StoreFailures,
): Promise<Set<string>> {
  const keys = new Set(unneeded.keys());
  for (const id of deleted) {
    const failure = await failures.attempt(() => destination.deleteManifest(id));
    if (failure !== undefined)
      for (const key of filesOf(await destination.manifest(id).catch(() => Promise.reject(failure))).keys())
        keys.delete(key);
  }
  return keys;
}

async function planPrune(destination: Destination, { count, afterMs }: Keep): Promise<Plan> {
  const { store } = destination;
  const ids = await destination.someIds();
  const kept = ids.filter((id, at) => at >= ids.length - count || timeOf(id) > afterMs);
  const deleted = ids.filter((id) => !kept.includes(id));
  const unneeded = new Map(
    [...(await destination.chunkSizes())].filter(([key]) => /\/\d+-\d+-[0-9a-f]{64}(\..*\.partial)?$/.test(key)),
  );
  for (const id of kept) for (const key of filesOf(await destination.manifest(id)).keys()) unneeded.delete(key);
  for (const [name, { chunks }] of (await destination.unfinished()) ?? [])
    for (const chunk of chunks) unneeded.delete(chunkKey(name, chunk));
  for (const { key, bytes } of await store.list("backups")) if (key.endsWith(".partial")) unneeded.set(key, bytes);
  return { deleted, kept, unneeded };
}
