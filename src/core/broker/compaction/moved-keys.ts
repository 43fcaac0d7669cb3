import type { Growth } from "../../../base/topics/growth.ts";
import type { Fragment } from "./fragments.ts";
import { HASH_WORDS, type KeySecret } from "./key-hash.ts";
import { KeyMap } from "./key-map.ts";
import { ALL_PASSED, type PassedOffsets, RECOVERIES } from "./pass-state.ts";
import { RecordType, type ScannedRecords } from "./scanned-records.ts";
import { type KeyReading, routingHashes, type SuccessorPage, type SuccessorQuery } from "./successors.ts";

/** An answer takes about 500 KiB. */
const PAGE_KEYS_MAX = 16_384;

export interface Descendant {
  readonly partition: number;
  /** The fence in the ancestor that concerns it. */
  readonly fence: number;
  /** The range of its compacted records whose keys the ancestor has not read. */
  readonly from: number;
  readonly to: number;
}

export interface MovedKeysOptions extends KeyReading {
  readonly partition: number;
  readonly growths: readonly Growth[];
  /** The number of forced recoveries of this cluster. */
  readonly recoveries: number;
  /** In the order of their fences. */
  readonly descendants: readonly Descendant[];
  /** Returns undefined if the descendant cannot answer. A later pass then reads its keys. */
  readonly read: (descendant: number, query: SuccessorQuery) => Promise<SuccessorPage | undefined>;
}

/** The part of a pass that finds the records before a fence whose keys have later records in a descendant. */
export class MovedKeys {
  /** Whether the memory was too small for all keys. */
  isPartial = false;
  readonly #options: MovedKeysOptions;
  readonly #readTo = new Map<Descendant, number>();
  /** In place of an offset, it has the position of the last descendant with the key. */
  #successors: KeyMap | undefined;
  /** The `routingHashes` of the scanned fragment. */
  #hashes: Int32Array = new Int32Array(0);
  #hasMovedKeys = false;

  constructor(options: MovedKeysOptions) {
    this.#options = options;
  }

  /**
   * Reads the keys of the descendants whose fences are at most `cleanTo`. A record from `cleanTo` on cannot be removed
   * yet, so its successor must stay unread.
   */
  async read(cleanTo: number, memoryBytes: number, secret: KeySecret): Promise<void> {
    const { descendants, read } = this.#options;
    const unread = descendants.reduce((sum, { from, to }) => sum + to - from, 0);
    let room = Math.max(1, Math.min(unread, KeyMap.keysIn(memoryBytes)));
    const successors = new KeyMap(memoryBytes, 0, { min: room, max: room });
    this.#successors = successors;
    for (const [position, descendant] of descendants.entries()) {
      if (descendant.fence > cleanTo) return;
      let { from } = descendant;
      while (from < descendant.to && room > 0) {
        const page = await read(descendant.partition, { from, keysMax: Math.min(room, PAGE_KEYS_MAX), secret });
        if (page === undefined || page.next <= from) break;
        const hashes = Int32Array.from(page.hashes);
        for (let at = 0; at < hashes.length; at += HASH_WORDS)
          if (successors.get(hashes, at) < position) successors.set(hashes, at, position);
        room -= hashes.length / HASH_WORDS;
        from = Math.min(page.next, descendant.to);
      }
      this.isPartial ||= room === 0 && from < descendant.to;
      this.#readTo.set(descendant, from);
    }
  }

  /** Whether `scan` and `isReplaced` apply to a fragment. */
  concerns({ baseOffset }: Fragment): boolean {
    return baseOffset < (this.#options.descendants.at(-1)?.fence ?? 0);
  }

  async scan(scanned: ScannedRecords, fragment: Fragment): Promise<void> {
    this.#hashes = await routingHashes(this.#options, scanned, fragment);
  }

  /** Call it for each scanned record that would otherwise stay. */
  isReplaced({ types, hashes }: ScannedRecords, at: number, offset: number): boolean {
    const { partition, growths, descendants } = this.#options;
    const hash = this.#hashes[at] as number;
    const hasMoved = growths.some(
      ({ from, to, fences }) =>
        hash % from === partition && hash % to !== partition && offset < (fences[partition] ?? 0),
    );
    if (!hasMoved || types[at] === RecordType.keyless) return false;
    // A plain addition may have brought the key back. Its later records here are newer than those of the descendant.
    if (offset < (descendants[this.#successors?.get(hashes, at * HASH_WORDS) ?? -1]?.fence ?? 0)) return true;
    this.#hasMovedKeys = true;
    return false;
  }

  /** Returns the progress of a pass that has judged all records before `cleanTo`. */
  passed(): PassedOffsets {
    const { recoveries } = this.#options;
    return Object.fromEntries([
      ...[...this.#readTo].map(([{ partition }, to]) => [partition, this.#hasMovedKeys ? to : ALL_PASSED]),
      ...(recoveries > 0 ? [[RECOVERIES, recoveries]] : []),
    ]);
  }

  free(): void {
    this.#successors?.free();
  }
}
