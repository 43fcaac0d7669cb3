import { zeroedBuffer } from "../../../../base/own-buffer.ts";
import { firstPosition } from "../../formats/first-position.ts";

/**
 * The hashes of some keys, or all keys. Immutable.
 *
 * Keys travel as hashes of 32 bits, because the fingerprints of two leaders have different secrets. Colliding keys wait
 * for each other only while jobs before the fence remain.
 */
export class KeySet {
  static readonly ALL = new KeySet(undefined);
  static readonly NONE = new KeySet(new Int32Array(0));
  /** Sorted. Undefined for all keys. */
  readonly #hashes: Int32Array | undefined;

  private constructor(hashes: Int32Array | undefined) {
    this.#hashes = hashes;
  }

  static of(hashes: readonly number[]): KeySet {
    return new KeySet(Int32Array.from(hashes).sort());
  }

  static decode(text: string): KeySet {
    if (text === "*") return KeySet.ALL;
    const bytes = Buffer.from(text, "base64");
    return new KeySet(new Int32Array(bytes.length >>> 2).map((_, at) => bytes.readInt32LE(4 * at)));
  }

  encode(): string {
    if (this.#hashes === undefined) return "*";
    const bytes = zeroedBuffer(4 * this.#hashes.length);
    this.#hashes.forEach((hash, at) => bytes.writeInt32LE(hash, 4 * at));
    return bytes.toString("base64");
  }

  has(hash: number): boolean {
    const hashes = this.#hashes;
    return (
      hashes === undefined || hashes[firstPosition(hashes.length, (at) => (hashes[at] as number) >= hash)] === hash
    );
  }

  intersection(other: KeySet): KeySet {
    return this.#hashes === undefined ? other : new KeySet(this.#hashes.filter((hash) => other.has(hash)));
  }
}
