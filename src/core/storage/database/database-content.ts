import { crc32 } from "../../../base/algorithms/crc32.js";

const CHECKSUM_BYTES = 4;

/** Returns a value in its stored form: the CRC-32 of its bytes, then the bytes. */
export function encodeValue(bytes: Buffer): Buffer {
  const value = Buffer.allocUnsafe(CHECKSUM_BYTES + bytes.length);
  value.writeUInt32LE(crc32(bytes));
  value.set(bytes, CHECKSUM_BYTES);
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

/**
 * A summary of a database's content: a checksum of each key and its value, the number of keys directly below each
 * prefix, and the sum of all checksums.
 */
export class DatabaseContent {
  readonly #checksums = new Map<string, number>();
  readonly #counts = new Map<string, number>();
  #sum = 0;

  /** The sum of all checksums. It is a safe integer for up to four million keys. */
  get sum(): number {
    return this.#sum;
  }

  checksumOf(key: string): number | undefined {
    return this.#checksums.get(key);
  }

  /** Returns the number of keys directly below `prefix`, which must end with a slash. */
  countOf(prefix: string): number {
    return this.#counts.get(prefix) ?? 0;
  }

  keys(): Iterable<string> {
    return this.#checksums.keys();
  }

  /** Sets the checksum of a key and its value, or removes the key if `checksum` is undefined. */
  set(key: string, checksum: number | undefined): void {
    const before = this.#checksums.get(key);
    this.#sum += (checksum ?? 0) - (before ?? 0);
    if (checksum === undefined) this.#checksums.delete(key);
    else this.#checksums.set(key, checksum);
    const added = Number(checksum !== undefined) - Number(before !== undefined);
    if (added === 0) return;
    const prefix = prefixOf(key);
    const count = this.countOf(prefix) + added;
    if (count === 0) this.#counts.delete(prefix);
    else this.#counts.set(prefix, count);
  }
}
