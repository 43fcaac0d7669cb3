import { assert } from "../../base/assert.js";

/** The size of the timestamp with which a value begins. The timestamp is the time at which the record was due or sent. */
export const STAMP_BYTES = 8;
const POOL_BYTES = 1024 * 1024;
const RING_BYTES = 4 * 1024 * 1024;
const RING_MIN = 64;
const RING_MAX = 4_096;
const WORDS = ["order", "customer", "paid", "shipped", "total", "currency", "EUR", "street", "created", "true", "false", "null", "item", "count", "sku"];

/** Returns text that looks like JSON and is the same in every run. A linear congruential generator (Numerical Recipes) chooses words and numbers. */
function textPool(bytes: number): Buffer {
  const pool = Buffer.alloc(bytes);
  let state = 1;
  const below = (bound: number): number => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
  for (let at = 0; at < bytes; ) at += pool.write(`{"${WORDS[below(WORDS.length)]}":"${WORDS[below(WORDS.length)]}","${below(1_000)}":${below(2 ** 31)}}`, at);
  return pool;
}

/** Creates the values of a benchmark's records: text that compresses like real events. Some values begin with a timestamp. */
export class RecordValues {
  readonly #bytes: number;
  readonly #pool: Buffer;
  readonly #ring: readonly Buffer[];
  #at = 0;

  /** @param recordBytes at least `STAMP_BYTES` */
  constructor(recordBytes: number) {
    assert(recordBytes >= STAMP_BYTES, () => `a value of ${recordBytes} bytes has room for the timestamp`);
    this.#bytes = recordBytes;
    this.#pool = textPool(Math.max(POOL_BYTES, 2 * recordBytes));
    const size = Math.min(RING_MAX, Math.max(RING_MIN, Math.floor(RING_BYTES / recordBytes)));
    this.#ring = Array.from({ length: size }, () => this.create(0));
  }

  /**
   * Returns a value for senders that encode it immediately, because later calls reuse its memory.
   *
   * @param atMs the timestamp, on the machine's monotonic clock; 0 for none
   */
  next(atMs = 0): Buffer {
    this.#at = (this.#at + 1) % this.#ring.length;
    const value = this.#ring[this.#at] ?? this.create(atMs);
    value.writeDoubleLE(atMs, 0);
    return value;
  }

  /** Returns a value with its own memory. @param atMs the timestamp, on the machine's monotonic clock; 0 for none */
  create(atMs: number): Buffer {
    const value = Buffer.allocUnsafe(this.#bytes);
    this.#at += 1;
    const from = (this.#at * 7_919) % (this.#pool.length - this.#bytes + 1);
    this.#pool.copy(value, 0, from, from + this.#bytes);
    value.writeDoubleLE(atMs, 0);
    return value;
  }
}

/** Returns the timestamp of a value; 0 if it has none. */
export const stampOf = (value: Buffer): number => (value.length < STAMP_BYTES || value[STAMP_BYTES - 1] === 0 ? 0 : value.readDoubleLE(0));
