import { crc32 } from "../../../base/algorithms/crc32.ts";
import { KIB } from "../../../base/limits.ts";
import { zeroedBuffer } from "../../../base/own-buffer.ts";

const CHECKSUM_BYTES = 4;
/** The sizes of smaller values are not worth their memory. */
const LARGE_BYTES_MIN = 64 * KIB;
const NO_CHECKSUM = zeroedBuffer(CHECKSUM_BYTES);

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

/** A key, or the number with which it ends after its prefix. Most keys end so, and a small number takes no memory. */
type Name = string | number;

const NUMBER_DIGITS = 16;
const SAFE_NUMBER = /^0\d{15}$/;

function nameOf(prefix: string, key: string): Name {
  const rest = key.slice(prefix.length);
  return SAFE_NUMBER.test(rest) ? Number(rest) : key;
}

const keyOf = (prefix: string, name: Name): string =>
  typeof name === "string" ? name : prefix + String(name).padStart(NUMBER_DIGITS, "0");

/**
 * The checksums below one prefix. Most prefixes are those of one replica's snapshots, with one or two keys. Their names
 * alternate with the checksums in an array, because a map would take four times the memory.
 */
type Checksums = Map<Name, number> | readonly Name[];

const ARRAY_KEYS_MAX = 4;
const NONE: readonly Name[] = [];

/** A summary of a database's content: a checksum of each key and its value, and the sum of all checksums. */
export class DatabaseContent {
  /** By the prefix of the key. */
  readonly #checksums = new Map<string, Checksums>();
  readonly #largeBytes = new Map<string, number>();
  #sum = 0;

  /** The sum of all checksums. It is a safe integer for up to four million keys. */
  get sum(): number {
    return this.#sum;
  }

  checksumOf(key: string): number | undefined {
    const prefix = prefixOf(key);
    return checksumIn(this.#checksums.get(prefix) ?? NONE, nameOf(prefix, key));
  }

  /** Returns the size of a value, or 0 if it is small. */
  largeBytesOf(key: string): number {
    return this.#largeBytes.get(key) ?? 0;
  }

  /** Returns the number of keys directly below `prefix`, which must end with a slash. */
  countOf(prefix: string): number {
    return mapOf(this.#checksums.get(prefix)).size;
  }

  keysBelow(prefix: string): string[] {
    return Array.from(mapOf(this.#checksums.get(prefix)).keys(), (name) => keyOf(prefix, name));
  }

  *keys(): Iterable<string> {
    for (const [prefix, below] of this.#checksums) for (const name of mapOf(below).keys()) yield keyOf(prefix, name);
  }

  /** Sets the checksum of a key and its value, or removes the key if `checksum` is undefined. */
  set(key: string, checksum: number | undefined, bytes: number): void {
    if (bytes >= LARGE_BYTES_MIN) this.#largeBytes.set(key, bytes);
    else this.#largeBytes.delete(key);
    const prefix = prefixOf(key);
    const name = nameOf(prefix, key);
    const stored = this.#checksums.get(prefix) ?? NONE;
    const former = checksumIn(stored, name);
    this.#sum += (checksum ?? 0) - (former ?? 0);
    // A start adds every key, and needs no map for most of them.
    if (
      former === undefined &&
      checksum !== undefined &&
      !(stored instanceof Map) &&
      stored.length < 2 * ARRAY_KEYS_MAX
    )
      return void this.#checksums.set(prefix, stored.concat(name, checksum));
    const below = mapOf(stored);
    if (checksum === undefined) below.delete(name);
    else below.set(name, checksum);
    if (below.size === 0) this.#checksums.delete(prefix);
    else this.#checksums.set(prefix, below.size > ARRAY_KEYS_MAX ? below : arrayOf(below));
  }
}

function checksumIn(below: Checksums, name: Name): number | undefined {
  if (below instanceof Map) return below.get(name);
  for (let at = 0; at < below.length; at += 2) if (below[at] === name) return below[at + 1] as number;
  return undefined;
}

function mapOf(below: Checksums = NONE): Map<Name, number> {
  if (below instanceof Map) return below;
  const map = new Map<Name, number>();
  for (let at = 0; at < below.length; at += 2) map.set(below[at] as Name, below[at + 1] as number);
  return map;
}

/** An array that has grown by `push` would keep room for 17 items. */
function arrayOf(below: ReadonlyMap<Name, number>): Checksums {
  const array = new Array<Name>(2 * below.size);
  let at = 0;
  for (const [name, checksum] of below) {
    array[at++] = name;
    array[at++] = checksum;
  }
  return array;
}
