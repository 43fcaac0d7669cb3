import { assert } from "../../../base/assert.ts";
import { zeroedBuffer } from "../../../base/own-buffer.ts";
import { jsonEvents, seededNumbers } from "./json-events.ts";

/**
 * The size of the timestamp with which a value begins. The timestamp is the time at which the record was due or sent.
 */
export const STAMP_BYTES = 8;
const POOL_BYTES = 1024 * 1024;
/** More than a batch, because compression would find the repetitions. */
const JSON_POOL_BYTES = 4 * 1024 * 1024;
/** The last byte of every timestamp is at least this. The colon after the first name of a JSON event is less. */
const STAMP_END_MIN = 0x3f;
const RING_BYTES = 4 * 1024 * 1024;
const RING_MIN = 64;
const RING_MAX = 4_096;
const WORDS = [
  "order",
  "customer",
  "paid",
  "shipped",
  "total",
  "currency",
  "EUR",
  "street",
  "created",
  "true",
  "false",
  "null",
  "item",
  "count",
  "sku",
];

/** Returns text that looks like JSON and is the same in every run. */
function textPool(bytes: number): Buffer {
  const pool = zeroedBuffer(bytes);
  const below = seededNumbers();
  for (let at = 0; at < bytes;)
    at += pool.write(
      `{"${WORDS[below(WORDS.length)]}":"${WORDS[below(WORDS.length)]}","${below(1_000)}":${below(2 ** 31)}}`,
      at,
    );
  return pool;
}

/** Returns different JSON events of one size, one after the other. */
export function jsonPool(recordBytes: number): Buffer {
  const pool = zeroedBuffer(recordBytes * Math.ceil(JSON_POOL_BYTES / recordBytes));
  const next = jsonEvents();
  for (let at = 0; at < pool.length;) at += pool.write(next(recordBytes), at);
  return pool;
}

/**
 * Creates the values of a benchmark's records: pieces of a text, or JSON events. In some values, a timestamp replaces
 * the first bytes.
 */
export class RecordValues {
  readonly #bytes: number;
  readonly #isJson: boolean;
  readonly #pool: Buffer;
  readonly #ring: readonly Buffer[];
  #at = 0;
  #copies = 0;

  /** @param recordBytes at least `STAMP_BYTES` @param events the result of `jsonPool`, for JSON values */
  constructor(recordBytes: number, events?: Buffer) {
    assert(recordBytes >= STAMP_BYTES, () => `a value of ${recordBytes} bytes has room for the timestamp`);
    this.#bytes = recordBytes;
    this.#isJson = events !== undefined;
    this.#pool = events ?? textPool(Math.max(POOL_BYTES, 2 * recordBytes));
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
    if (this.#isJson) return this.#fill(value, atMs);
    value.writeDoubleLE(atMs, 0);
    return value;
  }

  /** Returns a value with its own memory. @param atMs the timestamp, on the machine's monotonic clock; 0 for none */
  create(atMs: number): Buffer {
    return this.#fill(Buffer.allocUnsafe(this.#bytes), atMs);
  }

  #fill(value: Buffer, atMs: number): Buffer {
    this.#copies += 1;
    const from = this.#isJson
      ? (this.#copies * this.#bytes) % this.#pool.length
      : (this.#copies * 7_919) % (this.#pool.length - this.#bytes + 1);
    this.#pool.copy(value, 0, from, from + this.#bytes);
    if (atMs > 0 || !this.#isJson) value.writeDoubleLE(atMs, 0);
    return value;
  }
}

/** Returns the timestamp of a value; 0 if it has none. */
export const stampOf = (value: Buffer): number =>
  (value[STAMP_BYTES - 1] ?? 0) < STAMP_END_MIN ? 0 : value.readDoubleLE(0);
