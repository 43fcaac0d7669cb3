import { KIB } from "../../../../base/limits.js";
import { JOB_OUTCOMES, type JobOutcome } from "../../../../base/queues/job-results.js";
import type { ResultBytes } from "../../../../base/queues/packed-results.js";
import { ownCopy } from "../../formats/bytes.js";
import { firstPosition } from "../../formats/first-position.js";

/** The two halves of the hash by which `JobIds` knows an id. Zeros for a job without one. */
export type IdHashes = readonly [low: number, high: number];

export interface FinishedJob {
  readonly offset: number;
  readonly timeMs: number;
  readonly id: IdHashes;
  readonly outcome: JobOutcome;
  readonly attempts: number;
  readonly error: string;
  /** In base64; empty without a result. */
  readonly result: string;
}

export type NewFinishedJob = Omit<FinishedJob, "result"> & { readonly result: string | ResultBytes };

/** A row has these little-endian fields, then the error, then the result. */
const At = {
  offset: 0,
  timeMs: 6,
  idLow: 12,
  idHigh: 16,
  outcome: 20,
  attempts: 21,
  errorBytes: 25,
  resultBytes: 27,
  end: 30,
} as const;
const PAGE_BYTES = 32 * KIB;
const NO_ROWS = Buffer.alloc(0);

/** Up to this size, a loop copies faster than a call into Node. */
const LOOPED_BYTES_MAX = 128;

/** `Buffer.writeUIntLE` would check its arguments for each field of each job. */
function writeNumber(buffer: Buffer, at: number, value: number, bytes: 2 | 3 | 4 | 6): void {
  buffer[at] = value;
  buffer[at + 1] = value >>> 8;
  if (bytes > 2) buffer[at + 2] = value >>> 16;
  if (bytes > 3) buffer[at + 3] = value >>> 24;
  if (bytes < 6) return;
  buffer[at + 4] = value / 2 ** 32;
  buffer[at + 5] = value / 2 ** 40;
}

/** Returns the number of bytes. */
function writeResult(buffer: Buffer, at: number, result: string | ResultBytes): number {
  if (typeof result === "string") return result === "" ? 0 : buffer.write(result, at, "base64");
  const { bytes, start, end } = result;
  if (end - start > LOOPED_BYTES_MAX) return bytes.copy(buffer, at, start, end);
  for (let from = start, to = at; from < end; ) buffer[to++] = bytes[from++] as number;
  return end - start;
}

const rowEnd = (rows: Buffer, row: number): number =>
  row + At.end + rows.readUInt16LE(row + At.errorBytes) + rows.readUIntLE(row + At.resultBytes, 3);

/**
 * Finished jobs in the order in which they have ended. A row is named by the position of its first byte. A full page
 * never changes.
 */
export class FinishedPage {
  offsetMin = Number.POSITIVE_INFINITY;
  offsetMax = -1;
  timeMsMin = Number.POSITIVE_INFINITY;
  timeMsMax = -1;
  #buffer: Buffer;
  #length = 0;
  /** The rows of a full page, sorted by offset and by id. Only leaders look jobs up, so the first lookup sorts them. */
  #byOffset: Uint16Array | undefined;
  #byId: Uint16Array | undefined;

  /** Ignores everything from the first malformed row on. */
  constructor(rows: Buffer = NO_ROWS) {
    this.#buffer = rows;
    const isValid = (row: number): boolean =>
      row + At.end <= rows.length &&
      rowEnd(rows, row) <= rows.length &&
      rows.readUInt8(row + At.outcome) < JOB_OUTCOMES.length;
    for (; isValid(this.#length); this.#length = rowEnd(rows, this.#length))
      this.#include(this.offsetAt(this.#length), this.timeMsAt(this.#length));
  }

  get length(): number {
    return this.#length;
  }

  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  get isFull(): boolean {
    return this.#length >= PAGE_BYTES;
  }

  /** Returns the size of the row. With `willFill`, the page takes its whole memory at once instead of growing. */
  add({ offset, timeMs, id, outcome, attempts, error, result }: NewFinishedJob, willFill = false): number {
    const row = this.#length;
    const bytesMax =
      row + At.end + 3 * error.length + (typeof result === "string" ? result.length : result.end - result.start);
    if (bytesMax > this.#buffer.length) {
      const roomBytes = Math.min(willFill ? Number.POSITIVE_INFINITY : 4 * bytesMax, PAGE_BYTES + KIB);
      this.#buffer = Buffer.concat([this.bytes], Math.max(bytesMax, roomBytes));
    }
    const buffer = this.#buffer;
    const errorBytes = error === "" ? 0 : buffer.write(error, row + At.end);
    const resultBytes = writeResult(buffer, row + At.end + errorBytes, result);
    writeNumber(buffer, row + At.offset, offset, 6);
    writeNumber(buffer, row + At.timeMs, timeMs, 6);
    writeNumber(buffer, row + At.idLow, id[0], 4);
    writeNumber(buffer, row + At.idHigh, id[1], 4);
    buffer[row + At.outcome] = JOB_OUTCOMES.indexOf(outcome);
    writeNumber(buffer, row + At.attempts, Math.min(attempts, 2 ** 31 - 1), 4);
    writeNumber(buffer, row + At.errorBytes, errorBytes, 2);
    writeNumber(buffer, row + At.resultBytes, resultBytes, 3);
    this.#length += At.end + errorBytes + resultBytes;
    this.#include(offset, timeMs);
    if (this.isFull && buffer.length > this.#length + KIB) this.#buffer = ownCopy(this.bytes);
    return this.#length - row;
  }

  rows(): number[] {
    const rows: number[] = [];
    for (let row = 0; row < this.#length; row = rowEnd(this.#buffer, row)) rows.push(row);
    return rows;
  }

  offsetAt(row: number): number {
    return this.#buffer.readUIntLE(row + At.offset, 6);
  }

  timeMsAt(row: number): number {
    return this.#buffer.readUIntLE(row + At.timeMs, 6);
  }

  jobAt(row: number): FinishedJob {
    const buffer = this.#buffer;
    const errorEnd = row + At.end + buffer.readUInt16LE(row + At.errorBytes);
    return {
      offset: this.offsetAt(row),
      timeMs: this.timeMsAt(row),
      id: [buffer.readInt32LE(row + At.idLow), buffer.readInt32LE(row + At.idHigh)],
      outcome: JOB_OUTCOMES[buffer.readUInt8(row + At.outcome)] as JobOutcome,
      attempts: buffer.readUInt32LE(row + At.attempts),
      error: buffer.toString("utf8", row + At.end, errorEnd),
      result: buffer.toString("base64", errorEnd, rowEnd(buffer, row)),
    };
  }

  rowOf(offset: number): number | undefined {
    if (offset < this.offsetMin || offset > this.offsetMax) return undefined;
    if (this.isFull) this.#byOffset ??= this.#sorted(At.offset);
    return this.#rowsWith(At.offset, offset | 0, this.#byOffset).findLast((row) => this.offsetAt(row) === offset);
  }

  /** Returns the highest offset before `end` of a job with an id that is no duplicate, or -1. */
  offsetOf([low, high]: IdHashes, end: number): number {
    if (this.isFull) this.#byId ??= this.#sorted(At.idLow);
    const rows = this.#rowsWith(At.idLow, low, this.#byId).filter(
      (row) => this.#buffer.readInt32LE(row + At.idHigh) === high,
    );
    const counts = (row: number): boolean =>
      this.offsetAt(row) < end && JOB_OUTCOMES[this.#buffer.readUInt8(row + At.outcome)] !== "duplicate";
    return rows.filter(counts).reduce((highest, row) => Math.max(highest, this.offsetAt(row)), -1);
  }

  /** Sorts with the row in the low 16 bits of each number, because a sort with a comparator is much slower. */
  #sorted(field: number): Uint16Array {
    return new Uint16Array(
      new Float64Array(this.rows().map((row) => this.#buffer.readInt32LE(row + field) * 2 ** 16 + row)).sort(),
    );
  }

  /** Returns the rows whose field begins with these 32 bits. */
  #rowsWith(field: number, value: number, sorted: Uint16Array | undefined): number[] {
    const valueAt = (row: number): number => this.#buffer.readInt32LE(row + field);
    if (sorted === undefined) return this.rows().filter((row) => valueAt(row) === value);
    const rows: number[] = [];
    let at = firstPosition(sorted.length, (each) => valueAt(sorted[each] as number) >= value);
    for (; at < sorted.length && valueAt(sorted[at] as number) === value; at++) rows.push(sorted[at] as number);
    return rows;
  }

  #include(offset: number, timeMs: number): void {
    this.offsetMin = Math.min(this.offsetMin, offset);
    this.offsetMax = Math.max(this.offsetMax, offset);
    this.timeMsMin = Math.min(this.timeMsMin, timeMs);
    this.timeMsMax = Math.max(this.timeMsMax, timeMs);
  }
}
