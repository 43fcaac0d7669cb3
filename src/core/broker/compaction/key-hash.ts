import type { Random } from "../../../base/ports.ts";

/** The number of 32-bit words in a hash. */
export const HASH_WORDS = 3;

export type KeySecret = readonly [number, number];

export const newKeySecret = (random: Pick<Random, "below">): KeySecret => [
  random.below(2 ** 32),
  random.below(2 ** 32),
];

/**
 * Hashes keys with HalfSipHash-2-4 (Aumasson and Bernstein), whose 32-bit arithmetic is fast in JavaScript. The first
 * two words are its 64-bit result, and the third comes from four further rounds. Each pass draws a new secret, and no
 * hash leaves the brokers, so producers cannot choose keys that collide.
 */
export class KeyHash {
  readonly #secret: Int32Array;

  constructor(secret: KeySecret) {
    this.#secret = Int32Array.from(secret);
  }

  /** Writes the hash of the bytes from `start` to `end` to `into`, beginning at `at`. */
  write(bytes: Uint8Array, start: number, end: number, into: Int32Array, at: number): void {
    let v0 = this.#secret[0] as number;
    let v1 = (this.#secret[1] as number) ^ 0xee;
    let v2 = v0 ^ 0x6c796765;
    let v3 = (this.#secret[1] as number) ^ 0x74656462;
    // One loop takes in the words of the key and gives out those of the hash, so that the state stays in registers.
    const words = ((end - start) >>> 2) + 1;
    for (let step = 0; step < words + HASH_WORDS; step++) {
      const word = step < words ? wordAt(bytes, start + 4 * step, start, end) : 0;
      v3 ^= word;
      if (step === words) v2 ^= 0xee;
      else if (step > words) v1 ^= 0xdd;
      for (let rounds = step < words ? 2 : 4; rounds > 0; rounds--) {
        v0 = (v0 + v1) | 0;
        v1 = rotate(v1, 5) ^ v0;
        v2 = (v2 + v3) | 0;
        v3 = rotate(v3, 8) ^ v2;
        v0 = (rotate(v0, 16) + v3) | 0;
        v3 = rotate(v3, 7) ^ v0;
        v2 = (v2 + v1) | 0;
        v1 = rotate(v1, 13) ^ v2;
        v2 = rotate(v2, 16);
      }
      v0 ^= word;
      if (step >= words) into[at + step - words] = v1 ^ v3;
    }
  }
}

const rotate = (word: number, bits: number): number => (word << bits) | (word >>> (32 - bits));

/**
 * Returns a little-endian word of a key. The last word has fewer than four bytes of the key, and its length in the
 * highest byte.
 */
function wordAt(bytes: Uint8Array, at: number, start: number, end: number): number {
  if (at + 4 <= end)
    return (
      (bytes[at] as number) |
      ((bytes[at + 1] as number) << 8) |
      ((bytes[at + 2] as number) << 16) |
      ((bytes[at + 3] as number) << 24)
    );
  let word = (end - start) << 24;
  for (let next = at; next < end; next++) word |= (bytes[next] as number) << (8 * (next - at));
  return word;
}
