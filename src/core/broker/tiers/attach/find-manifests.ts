import { QuireError } from "../../../../base/errors.ts";
import { namesIn } from "../objects/list-names.ts";
import { decodeManifest, type Manifest } from "../objects/manifest.ts";
import {
  compareWrites,
  DELETED_FOLDER,
  keyOf,
  manifestFolder,
  nameOf,
  type ObjectName,
  parseName,
  partitionFolder,
} from "../objects/object-names.ts";
import type { TierStore } from "../tiers-port.ts";

const LISTINGS_MAX = 8;

type Store = Pick<TierStore, "get" | "pages">;

export interface FoundManifest {
  readonly intact: { readonly manifest: Manifest; readonly named: ObjectName } | undefined;
  /** The key of a newer manifest that cannot be read. */
  readonly damaged: string | undefined;
}

/**
 * Finds the newest intact manifest of a partition, whose owner may replace it meanwhile.
 *
 * @throws QuireError STORE_UNAVAILABLE, UNSUPPORTED
 */
export async function newestManifest(store: Store, folder: string): Promise<FoundManifest> {
  for (let listings = 0; listings < LISTINGS_MAX; listings++) {
    const names = (await namesIn(store, manifestFolder(folder))).flatMap((name) => parseName(name) ?? []);
    const found = await firstIntact(store, folder, names.sort(compareWrites).reverse());
    if (found !== undefined) return found;
  }
  throw new QuireError(
    "STORE_UNAVAILABLE",
    `the manifests in ${manifestFolder(folder)} were replaced ${LISTINGS_MAX} times during their reading; try again`,
  );
}

/** Returns undefined if the listing is out of date. */
async function firstIntact(
  store: Store,
  folder: string,
  names: readonly ObjectName[],
): Promise<FoundManifest | undefined> {
  let damaged: string | undefined;
  for (const named of names) {
    const key = keyOf(folder, nameOf(named));
    const content = await store.get(key);
    if (content === undefined) return undefined;
    const manifest = decodeManifest(content);
    if (manifest !== undefined && partitionFolder(manifest.topic.topicId, manifest.partition) === folder)
      return { intact: { manifest, named }, damaged };
    damaged ??= key;
  }
  return { intact: undefined, damaged };
}

/**
 * Returns the partitions with manifests, those of the newest generation first, by the id of their topic. Leaves out the
 * topics that are marked as deleted.
 */
export async function listPublished(store: Store, onlyTopicId?: string): Promise<Map<string, Set<number>>> {
  const below = onlyTopicId === undefined ? [] : [onlyTopicId];
  const found = (await namesIn(store, ["manifests", ...below].join("/"))).flatMap((path) => {
    const [topicId = "", partition = "", name = ""] = [...below, ...path.split("/")];
    const named = parseName(name);
    return named !== undefined && /^\d+$/.test(partition)
      ? { topicId, partition: Number(partition), generation: named.generation }
      : [];
  });
  const topics = new Map<string, Set<number>>();
  for (const { topicId, partition } of found.sort((a, b) => b.generation - a.generation))
    topics.getOrInsertComputed(topicId, () => new Set<number>()).add(partition);
  for (const topicId of await namesIn(store, DELETED_FOLDER)) topics.delete(topicId);
  return topics;
}
