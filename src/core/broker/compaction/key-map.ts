import { assert } from "../../../base/assert.ts";

const SLOT_WORDS = 3;
const SLOT_BYTES = 4 * SLOT_WORDS;
const LOAD_MAX = 0.9;
/** The load of a map for which there is enough memory. Searches for missing keys are then twenty times as short. */
const LOAD_USUAL = 0.5;
/** Offsets are stored in 32 bits, as their distance from the first one plus 1. */
const DISTANCE_MAX = 2 ** 32 - 2;

/**
 * The newest offset of each key, in a hash table with linear probing. Keys are compared by their hashes, because
 * comparing the keys themselves would cost a read for each record. A slot has 64 bits of the key's hash, and the third
 * word of the hash chooses the first slot. A search compares at most about 50 slots on average, so it confuses two keys
 * with a probability below 2^-58.
 */
export class KeyMap {
  readonly #words: Int32Array<ArrayBuffer>;
  readonly #slots: number;
  readonly #firstOffset: number;
  #size = 0;

  /**
   * The map has room for `keys.min` keys even if that exceeds the memory, because a batch cannot be divided between
   * passes.
   */
  constructor(bytesMax: number, firstOffset: number, keys: { readonly min: number; readonly max: number }) {
    const slots = Math.min(Math.ceil(keys.max / LOAD_USUAL), Math.floor(bytesMax / SLOT_BYTES));
    this.#slots = Math.max(slots, Math.ceil(keys.min / LOAD_MAX) + 1);
    this.#words = new Int32Array(this.#slots * SLOT_WORDS);
    this.#firstOffset = firstOffset;
  }

  /** Returns the number of keys that fit into this much memory. */
  static keysIn(bytes: number): number {
    return Math.floor((bytes / SLOT_BYTES) * LOAD_MAX);
  }

  /** Whether this many further records fit, the last of which is before `endOffset`. */
  hasRoom(records: number, endOffset: number): boolean {
    return this.#size + records <= this.#slots * LOAD_MAX && endOffset - this.#firstOffset <= DISTANCE_MAX;
  }

  /** The hash of the key begins at `at` in `hashes`. Returns the former offset of the key, or -1. */
  set(hashes: Int32Array, at: number, offset: number): number {
    assert(this.#size < this.#slots - 1, "a key map has an empty slot");
    const words = this.#words;
    const place = this.#find(hashes, at);
    const former = this.#offsetAt(place);
    assert(former < offset, "a record replaces only earlier ones");
    if (former < 0) this.#size += 1;
    words[place] = hashes[at] as number;
    words[place + 1] = hashes[at + 1] as number;
    words[place + 2] = offset - this.#firstOffset + 1;
    return former;
  }

  /** Returns -1 for an unknown key. */
  get(hashes: Int32Array, at: number): number {
    return this.#offsetAt(this.#find(hashes, at));
  }

  /**
   * Gives the memory to a new object, so that V8 frees it with the next collection of new objects. The map must not be
   * used afterwards.
   */
  free(): void {
    const { buffer } = this.#words;
    structuredClone(buffer, { transfer: [buffer] });
  }

  #offsetAt(place: number): number {
    const stored = (this.#words[place + 2] as number) >>> 0;
    return stored === 0 ? -1 : this.#firstOffset + stored - 1;
  }

  /** Returns the position of the key's slot, or of the empty slot for it. */
  #find(hashes: Int32Array, at: number): number {
    const words = this.#words;
    const first = hashes[at];
    const second = hashes[at + 1];
    let place = Math.floor((((hashes[at + 2] as number) >>> 0) / 2 ** 32) * this.#slots) * SLOT_WORDS;
    while (words[place + 2] !== 0 && (words[place] !== first || words[place + 1] !== second)) {
      place += SLOT_WORDS;
      if (place === words.length) place = 0;
    }
    return place;
  }
}
