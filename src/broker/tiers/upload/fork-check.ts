import { QuireError } from "../../../base/errors.js";
import { namesIn } from "../objects/list-names.js";
import { decodeManifest } from "../objects/manifest.js";
import { keyOf, manifestFolder, parseName } from "../objects/object-names.js";
import { DamagedPart } from "../objects/pages.js";
import { generationOf, type StoredPart } from "../state/stored-part.js";
import type { TermWriter } from "./term-writer.js";

/**
 * Copied data folders, and those that return to an older state, hold a valid claim. A manifest names only committed parts, so one with a part that this
 * log has never had proves that another log writes here.
 *
 * @throws QuireError STORE_UNAVAILABLE, after such a proof has ended the claim for both sides
 */
export async function checkForFork(writer: TermWriter): Promise<void> {
  const { folder, state } = writer;
  const { store, claim, logger } = writer.services;
  const generation = await claim.generation();
  for (const name of await namesIn(store, manifestFolder(folder))) {
    if (name === state.published?.name || (parseName(name)?.generation ?? 0) < generation) continue;
    const key = keyOf(folder, name);
    const content = await store.get(key);
    const newest = content && decodeManifest(content)?.parts.at(-1);
    if (newest === undefined || !(await isUnknown(writer, newest))) continue;
    // This step changes nothing. It fails in a deposed leader, which does not know the parts of its successor.
    await writer.commit({ kind: "damaged", version: state.version, parts: state.damaged });
    logger.error({ key }, "the store has records that this cluster has not written; data folders were copied, or have returned to an older state");
    throw new QuireError("STORE_UNAVAILABLE", await claim.dispute(generation));
  }
}

async function isUnknown({ state, services, folder }: TermWriter, part: StoredPart): Promise<boolean> {
  if (part.last > (state.lineage[generationOf(part.name)] ?? 0)) return true;
  if (part.level > 0) return false;
  const path = services.pages.pathTo(folder, state.parts, ({ first, last }) => first <= part.last && part.last <= last);
  const own = (await path.catch((thrown: unknown) => (thrown instanceof DamagedPart ? [] : Promise.reject(thrown)))).at(-1);
  return own !== undefined && own.name !== part.name;
}
