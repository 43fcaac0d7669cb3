/** 8 MiB of bits. A pass that notes more records finds the later ones by their keys. */
const OFFSETS_MAX = 2 ** 26;

/**
 * One bit for each offset of a range: whether a pass has noted a later record with the same key. Testing it saves a
 * hash and a search in the `KeyMap`.
 */
export class ReplacedRecords {
  readonly #from: number;
  readonly #to: number;
  readonly #bits: Uint8Array;

  /** The range may end before `to`. */
  constructor(from: number, to: number) {
    this.#from = from;
    this.#to = Math.min(to, from + OFFSETS_MAX);
    this.#bits = new Uint8Array(Math.ceil((this.#to - from) / 8));
  }

  /** Whether all offsets from `from` to before `to` are in the range. */
  covers(from: number, to: number): boolean {
    return from >= this.#from && to <= this.#to;
  }

  /** Ignores an offset outside the range. */
  add(offset: number): void {
    if (!this.covers(offset, offset + 1)) return;
    const at = offset - this.#from;
    this.#bits[at >>> 3] = (this.#bits[at >>> 3] as number) | (1 << (at & 7));
  }

  /** The offset must be in the range. */
  has(offset: number): boolean {
    const at = offset - this.#from;
    return (((this.#bits[at >>> 3] as number) >>> (at & 7)) & 1) === 1;
  }
}
