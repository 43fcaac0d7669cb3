import { hash } from "node:crypto";
import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import { ownCopy, zeroedBuffer } from "../../../../base/own-buffer.ts";
import type { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { firstPosition } from "../../formats/first-position.ts";

/** A row has two hashes of 4 bytes, the offset in 6 bytes, and the end of the deduplication in 6 bytes. */
const ROW_BYTES = 20;
const OFFSET_AT = 8;
const UNTIL_AT = 14;
/** In place of that time. Removing the row at once would cost a pass over all rows for each abort. */
const ABORTED = 2 ** 48 - 1;
export const UNIQUE_UNTIL_MS_MAX = ABORTED - 1;
const NO_ROWS = Buffer.alloc(0);

type IsKept = (offset: number, uniqueUntilMs: number) => boolean;

export interface KnownJobId {
  readonly offset: number;
  readonly uniqueUntilMs: number;
}

/**
 * The job ids of a partition, for deduplication and for cancellation by id. An id is stored as a hash of 64 bits. With
 * a million ids, the probability that a new id is mistaken for one of them is 5 × 10^-14.
 */
export class JobIds {
  /** Sorted by offset. */
  #rows: Buffer = NO_ROWS;
  #size = 0;
  /**
   * A hash table with linear probing. Each slot has the number of a row plus one, or 0. Only leaders look ids up, so
   * the first lookup builds it.
   */
  #slots: Int32Array | undefined;
  /** The previous row with the id of a row, if there is one. Built with `#slots`. */
  readonly #earlier = new LazyMap<number, number>();

  get size(): number {
    return this.#size;
  }

  add(jobId: string, offset: number, uniqueUntilMs: number): void {
    const at = this.#size * ROW_BYTES;
    if (at === this.#rows.length)
      this.#rows = ownCopy(this.#rows, zeroedBuffer(ROW_BYTES * Math.max(16, this.#size >> 2)));
    const [low, high] = hashesOf(jobId);
    this.#rows.writeInt32LE(low, at);
    this.#rows.writeInt32LE(high, at + 4);
    this.#rows.writeUIntLE(offset, at + OFFSET_AT, 6);
    this.#rows.writeUIntLE(uniqueUntilMs, at + UNTIL_AT, 6);
    this.#size += 1;
    if (this.#slots !== undefined && this.#size * 4 > this.#slots.length * 3) this.#slots = undefined;
    if (this.#slots !== undefined) this.#enter(this.#slots, this.#size - 1);
  }

  /** Returns the newest record with this id before `end` that is neither a duplicate nor aborted. */
  find(jobId: string, end = Number.POSITIVE_INFINITY): KnownJobId | undefined {
    let row = this.#newestRow(jobId);
    while (row >= 0 && (this.#untilMs(row) === ABORTED || this.#offset(row) >= end)) row = this.#earlier.get(row) ?? -1;
    return row < 0 ? undefined : { offset: this.#offset(row), uniqueUntilMs: this.#untilMs(row) };
  }

  /**
   * Returns the offsets of the kept records with this id, newest first. Later calls pass over the others until
   * `resetLookups`, because a debounced id may have thousands of them.
   */
  findAll(jobId: string, isKept: IsKept, countMax: number): number[] {
    const offsets: number[] = [];
    for (
      let row = this.#newestRow(jobId), later = row;
      row >= 0 && offsets.length < countMax;
      row = this.#earlier.get(row) ?? -1
    ) {
      if (this.#isKept(row, isKept)) {
        offsets.push(this.#offset(row));
        later = row;
      } else if (later !== row) this.#earlier.set(later, this.#earlier.get(row) ?? -1);
    }
    return offsets;
  }

  resetLookups(): void {
    this.#slots = undefined;
    this.#earlier.clear();
  }

  /** Frees the ids of a range of aborted records. */
  abort(from: number, to: number): void {
    for (
      let row = firstPosition(this.#size, (at) => this.#offset(at) >= from);
      row < this.#size && this.#offset(row) < to;
      row++
    ) {
      this.#rows.writeUIntLE(ABORTED, row * ROW_BYTES + UNTIL_AT, 6);
    }
  }

  hasOffset(offset: number): boolean {
    const row = firstPosition(this.#size, (at) => this.#offset(at) >= offset);
    return row < this.#size && this.#offset(row) === offset;
  }

  /** Returns `hashesOf` the id of a record. */
  hashesAt(offset: number): [low: number, high: number] | undefined {
    const row = firstPosition(this.#size, (at) => this.#offset(at) >= offset);
    if (row === this.#size || this.#offset(row) !== offset) return undefined;
    return [this.#rows.readInt32LE(row * ROW_BYTES), this.#rows.readInt32LE(row * ROW_BYTES + 4)];
  }

  /** Returns the first of `hashesOf` each kept id before an offset; undefined if there are more than `countMax`. */
  hashesBefore(end: number, isKept: IsKept, countMax: number): number[] | undefined {
    const hashes: number[] = [];
    for (let row = 0; row < this.#size && this.#offset(row) < end; row++)
      if (this.#isKept(row, isKept) && hashes.push(this.#rows.readInt32LE(row * ROW_BYTES)) > countMax)
        return undefined;
    return hashes;
  }

  /** Estimates from a sample which part of the ids `sweep` would remove. */
  removablePart(isKept: IsKept): number {
    const stride = Math.ceil(this.#size / 64);
    let removable = 0;
    for (let row = 0; row < this.#size; row += stride) if (!this.#isKept(row, isKept)) removable += stride;
    return removable / Math.max(1, this.#size);
  }

  sweep(isKept: IsKept): void {
    const kept: Buffer[] = [];
    let start = 0;
    for (let row = 0; row <= this.#size; row++) {
      if (row < this.#size && this.#isKept(row, isKept)) continue;
      if (start < row) kept.push(this.#rows.subarray(start * ROW_BYTES, row * ROW_BYTES));
      start = row + 1;
    }
    this.#setRows(Buffer.concat(kept));
  }

  write(writer: ByteWriter): void {
    writer.bytes(this.#rows.subarray(0, this.#size * ROW_BYTES));
  }

  read(reader: ByteReader): void {
    this.#setRows(ownCopy(reader.bytes()));
  }

  #setRows(rows: Buffer): void {
    this.#rows = rows;
    this.#size = rows.length / ROW_BYTES;
    this.resetLookups();
  }

  #offset(row: number): number {
    return this.#rows.readUIntLE(row * ROW_BYTES + OFFSET_AT, 6);
  }

  #untilMs(row: number): number {
    return this.#rows.readUIntLE(row * ROW_BYTES + UNTIL_AT, 6);
  }

  #buildSlots(): Int32Array {
    const slots = new Int32Array(2 ** Math.ceil(Math.log2(2 * this.#size + 16)));
    for (let row = 0; row < this.#size; row++) this.#enter(slots, row);
    return slots;
  }

  #enter(slots: Int32Array, row: number): void {
    const slot = this.#slotOf(
      slots,
      this.#rows.readInt32LE(row * ROW_BYTES),
      this.#rows.readInt32LE(row * ROW_BYTES + 4),
    );
    if (slots[slot] !== 0) this.#earlier.set(row, (slots[slot] as number) - 1);
    slots[slot] = row + 1;
  }

  /** Returns -1 for an unknown id. */
  #newestRow(jobId: string): number {
    this.#slots ??= this.#buildSlots();
    return (this.#slots[this.#slotOf(this.#slots, ...hashesOf(jobId))] as number) - 1;
  }

  #isKept(row: number, isKept: IsKept): boolean {
    const untilMs = this.#untilMs(row);
    return untilMs !== ABORTED && isKept(this.#offset(row), untilMs);
  }

  /** Returns the slot of an id, or the free slot where it belongs. */
  #slotOf(slots: Int32Array, low: number, high: number): number {
    for (let slot = low & (slots.length - 1); ; slot = (slot + 1) & (slots.length - 1)) {
      const at = ((slots[slot] as number) - 1) * ROW_BYTES;
      if (at < 0 || (this.#rows.readInt32LE(at) === low && this.#rows.readInt32LE(at + 4) === high)) return slot;
    }
  }
}

/**
 * Returns the first 64 bits of the SHA-256 of an id. Ids often come from outside, so it must be hard to make up one
 * that collides with another.
 */
export function hashesOf(jobId: string): [low: number, high: number] {
  const digest = hash("sha256", jobId, "hex");
  return [Number.parseInt(digest.slice(0, 8), 16) | 0, Number.parseInt(digest.slice(8, 16), 16) | 0];
}
