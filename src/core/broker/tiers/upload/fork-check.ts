import { QuireError } from "../../../../base/errors.ts";
import { isStoreFailure } from "../../../../base/store-failures.ts";
import { namesIn } from "../objects/list-names.ts";
import { decodeManifest } from "../objects/manifest.ts";
import { compareWrites, keyOf, manifestFolder, nameOf, parseName } from "../objects/object-names.ts";
import { DamagedPart } from "../objects/pages.ts";
import { generationOf, type StoredPart } from "../state/stored-part.ts";
import type { TermWriter } from "./term-writer.ts";

/**
 * Copied data folders, and those that return to an older state, hold a valid claim. A manifest names only committed
 * parts, so one with a part that this log has never had proves that another log writes here.
 */
export class ForkCheck {
  readonly #writer: TermWriter;
  /** The listed manifests that were read. They pile up while deletions fail. */
  #cleared = new Set<string>();

  constructor(writer: TermWriter) {
    this.#writer = writer;
  }

  /**
   * Returns false if an older manifest than this log's could not be read. Uploads may then go on, but not the search
   * for orphans.
   *
   * @throws QuireError STORE_UNAVAILABLE, also after a proof has ended the claim for both sides
   */
  async run(): Promise<boolean> {
    const { folder, state, services } = this.#writer;
    const generation = await services.claim.generation();
    const own = parseName(state.published?.name ?? "");
    const names = await namesIn(services.store, manifestFolder(folder));
    this.#cleared = new Set(names.filter((name) => name === state.published?.name || this.#cleared.has(name)));
    const unread = names
      .flatMap((name) => (this.#cleared.has(name) ? [] : (parseName(name) ?? [])))
      .filter((named) => named.generation >= generation);
    for (const named of unread.sort(compareWrites).reverse()) {
      const key = keyOf(folder, nameOf(named));
      const isOlder = own !== undefined && compareWrites(named, own) < 0;
      const isForeign = await this.#isForeign(key).catch((thrown: unknown) =>
        isOlder && isStoreFailure(thrown) ? undefined : Promise.reject(thrown),
      );
      if (isForeign === undefined) return false;
      if (isForeign) await this.#dispute(key, generation);
      this.#cleared.add(nameOf(named));
    }
    return true;
  }

  async #isForeign(key: string): Promise<boolean> {
    const content = await this.#writer.services.store.get(key);
    const newest = content && decodeManifest(content)?.parts.at(-1);
    return newest !== undefined && (await isUnknown(this.#writer, newest));
  }

  async #dispute(key: string, generation: number): Promise<never> {
    const { claim, logger } = this.#writer.services;
    // No state has this version, so the step changes nothing. It fails in a deposed leader, which does not know the
    // parts of its successor.
    await this.#writer.commit({ kind: "damaged", version: -1, parts: [] });
    logger.error(
      { key },
      "the store has records that this cluster has not written; " +
        "data folders were copied, or have returned to an older state",
    );
    throw new QuireError("STORE_UNAVAILABLE", await claim.dispute(generation));
  }
}

async function isUnknown({ state, services, folder }: TermWriter, part: StoredPart): Promise<boolean> {
  if (part.last > (state.lineage[generationOf(part.name)] ?? 0)) return true;
  if (part.level > 0) return false;
  const path = services.pages.pathTo(folder, state.parts, ({ first, last }) => first <= part.last && part.last <= last);
  const own = (await path.catch((thrown: unknown) => (thrown instanceof DamagedPart ? [] : Promise.reject(thrown)))).at(
    -1,
  );
  return own !== undefined && own.name !== part.name;
}
