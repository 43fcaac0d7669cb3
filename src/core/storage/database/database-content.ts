import { crc32 } from "../../../base/algorithms/crc32.js";
import { KIB } from "../../../base/limits.js";

const CHECKSUM_BYTES = 4;
/** The sizes of smaller values are not worth their memory. */
const LARGE_BYTES_MIN = 64 * KIB;
const NO_CHECKSUM = Buffer.alloc(CHECKSUM_BYTES);

/** Joins the parts of a value into its stored form: the CRC-32 of its bytes, then the bytes. */
export function encodeValue(...parts: readonly Buffer[]): Buffer {
  const value = Buffer.concat([NO_CHECKSUM, ...parts]);
  value.writeUInt32LE(crc32(value.subarray(CHECKSUM_BYTES)));
  return value;
}

/** Returns the bytes of a stored value, or undefined if they do not match their checksum. */
export function decodeValue(value: Buffer): Buffer | undefined {
  const bytes = value.subarray(CHECKSUM_BYTES);
  return value.length >= CHECKSUM_BYTES && value.readUInt32LE() === crc32(bytes) ? bytes : undefined;
}

/**
 * Returns a checksum of a key and its stored value. For speed, it is computed from the checksum in the value, not from
 * all bytes. The result is a signed 32-bit integer, which V8 stores without allocating memory.
 */
export const entryChecksum = (key: string, value: Buffer): number =>
  crc32(key, value.length >= CHECKSUM_BYTES ? value.readUInt32LE() : value.length) | 0;

const prefixOf = (key: string): string => key.slice(0, key.lastIndexOf("/") + 1);

/** Most prefixes are those of one replica's snapshots, with a single key. A map would take five times the memory. */
type Checksums = Map<string, number> | { readonly key: string; readonly checksum: number };

/** A summary of a database's content: a checksum of each key and its value, and the sum of all checksums. */
export class DatabaseContent {
  /** By the prefix of the key, and then by the key. */
  readonly #checksums = new Map<string, Checksums>();
  readonly #largeBytes = new Map<string, number>();
  #sum = 0;

  /** The sum of all checksums. It is a safe integer for up to four million keys. */
  get sum(): number {
    return this.#sum;
  }

  checksumOf(key: string): number | undefined {
    const below = this.#checksums.get(prefixOf(key));
    if (below instanceof Map) return below.get(key);
    return below?.key === key ? below.checksum : undefined;
  }

  /** Returns the size of a value, or 0 if it is small. */
  largeBytesOf(key: string): number {
    return this.#largeBytes.get(key) ?? 0;
  }

  /** Returns the number of keys directly below `prefix`, which must end with a slash. */
  countOf(prefix: string): number {
    const below = this.#checksums.get(prefix);
    return below instanceof Map ? below.size : Number(below !== undefined);
  }

  keysBelow(prefix: string): string[] {
    const below = this.#checksums.get(prefix);
    return below === undefined ? [] : [...keysOf(below)];
  }

  *keys(): Iterable<string> {
    for (const below of this.#checksums.values()) yield* keysOf(below);
  }

  /** Sets the checksum of a key and its value, or removes the key if `checksum` is undefined. */
  set(key: string, checksum: number | undefined, bytes: number): void {
    if (bytes >= LARGE_BYTES_MIN) this.#largeBytes.set(key, bytes);
    else this.#largeBytes.delete(key);
    const prefix = prefixOf(key);
    const known = this.#checksums.get(prefix);
    const below = known instanceof Map ? known : new Map(known && [[known.key, known.checksum]]);
    this.#sum += (checksum ?? 0) - (below.get(key) ?? 0);
    if (checksum === undefined) below.delete(key);
    else below.set(key, checksum);
    const [only] = below.size === 1 ? below : [];
    if (below.size === 0) this.#checksums.delete(prefix);
    else this.#checksums.set(prefix, only === undefined ? below : { key: only[0], checksum: only[1] });
  }
}

const keysOf = (below: Checksums): Iterable<string> => (below instanceof Map ? below.keys() : [below.key]);
