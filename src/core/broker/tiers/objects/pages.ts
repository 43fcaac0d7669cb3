import { crc32 } from "../../../../base/algorithms/crc32.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { StoredPart } from "../state/stored-part.ts";
import type { TierStore } from "../tiers-port.ts";
import { copiesOf, keyOf } from "./object-names.ts";

/** About 3 MiB. */
const CACHED_MAX = 256;

/** A part that is missing or fails its checksum. It may also have been deleted since the caller has read the state. */
export class DamagedPart extends QuireError {
  readonly part: StoredPart;

  constructor(folder: string, part: StoredPart, problem: string) {
    const file = keyOf(folder, part.name);
    const { startOffset, endOffset } = part;
    const remedy =
      "a broker that still has them repairs it; " +
      `otherwise check tiering.store, restore the object, or continue at offset ${endOffset}`;
    super(
      "STORE_DAMAGED",
      `the object ${file}, with the offsets from ${startOffset} to before ${endOffset}, ${problem}; ${remedy}`,
      { details: { file } },
    );
    this.part = part;
  }
}

/** Reads the pages of all partitions of a broker. A page is a JSON list of parts. */
export class Pages {
  readonly #store: Pick<TierStore, "get">;
  /** By key, the least recently used first. */
  readonly #cached = new Map<string, Promise<readonly StoredPart[]>>();

  constructor(store: Pick<TierStore, "get">) {
    this.#store = store;
  }

  /** @throws DamagedPart; QuireError STORE_UNAVAILABLE */
  open(folder: string, page: StoredPart): Promise<readonly StoredPart[]> {
    const key = keyOf(folder, page.name);
    const parts = this.#cached.get(key) ?? this.#load(folder, page);
    if (!this.#cached.delete(key)) parts.catch(() => this.#cached.delete(key));
    this.#cached.set(key, parts);
    if (this.#cached.size > CACHED_MAX) this.#cached.delete(this.#cached.keys().next().value as string);
    return parts;
  }

  /**
   * Returns the first object that `matches`, after the pages that lead to it. A page must match if one of its parts
   * does.
   */
  async pathTo(
    folder: string,
    parts: readonly StoredPart[],
    matches: (part: StoredPart) => boolean,
  ): Promise<StoredPart[]> {
    for (const part of parts) {
      if (!matches(part)) continue;
      if (part.level === 0) return [part];
      const rest = await this.pathTo(folder, await this.open(folder, part), matches);
      if (rest.length > 0) return [part, ...rest];
    }
    return [];
  }

  async #load(folder: string, page: StoredPart): Promise<readonly StoredPart[]> {
    for (const name of copiesOf(page)) {
      const content = await this.#store.get(keyOf(folder, name));
      if (content !== undefined && crc32(content) === page.crc32) return JSON.parse(content.toString());
    }
    throw new DamagedPart(folder, page, "and its copy are missing or damaged");
  }
}
