import { KIB } from "../../../../base/limits.ts";
import { ownCopy } from "../../../../base/own-buffer.ts";
import { JOB_OUTCOMES, type JobOutcome } from "../../../../base/queues/job-results.ts";
import { type PackedResults, viewOf } from "../../../../base/queues/packed-results.ts";
import { firstPosition } from "../../formats/first-position.ts";

/**
 * The two halves of the hash by which `JobIds` knows an id. Zeros for a job without one. Replicas never keep the text
 * of an id, so lists read it from the record.
 */
export type IdHashes = readonly [low: number, high: number];

export const NO_ID: IdHashes = [0, 0];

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

export type NewFinishedJob = Omit<FinishedJob, "result"> & {
  /** In base64, or the results of several jobs, of which this job has the one at `position`. */
  readonly result: string | PackedResults;
  readonly position?: number;
};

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
const DONE = JOB_OUTCOMES.indexOf("done");
const NO_ROWS = Buffer.alloc(0);

/** `Buffer.writeUIntLE` would check its arguments for each field of each job. */
function setUint48(view: DataView, at: number, value: number): void {
  view.setUint32(at, value, true);
  view.setUint16(at + 4, value / 2 ** 32, true);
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
  #view: DataView;
  #length = 0;
  /** The rows of a full page, sorted by offset and by id. Only leaders look jobs up, so the first lookup sorts them. */
  #byOffset: Uint16Array | undefined;
  #byId: Uint16Array | undefined;

  /** Ignores everything from the first malformed row on. */
  constructor(rows: Buffer = NO_ROWS) {
    this.#buffer = rows;
    this.#view = viewOf(rows);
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

  /** These bytes never change, also if the page gets more rows. Snapshots rely on that. */
  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  get isFull(): boolean {
    return this.#length >= PAGE_BYTES;
  }

  /** Returns the size of the row. With `willFill`, the page takes its whole memory at once instead of growing. */
  add(
    { offset, timeMs, id, outcome, attempts, error, result, position = 0 }: NewFinishedJob,
    willFill = false,
  ): number {
    const row = this.#length;
    const bytesMax =
      row + At.end + 3 * error.length + (typeof result === "string" ? result.length : result.lengthAt(position));
    if (bytesMax > this.#buffer.length) {
      const roomBytes = Math.min(willFill ? Number.POSITIVE_INFINITY : 4 * bytesMax, PAGE_BYTES + KIB);
      this.#use(Buffer.concat([this.bytes], Math.max(bytesMax, roomBytes)));
    }
    const view = this.#view;
    const errorBytes = error === "" ? 0 : this.#buffer.write(error, row + At.end);
    const resultAt = row + At.end + errorBytes;
    const resultBytes =
      typeof result === "string" ? this.#writeBase64(result, resultAt) : result.copyTo(position, view, resultAt);
    setUint48(view, row + At.offset, offset);
    setUint48(view, row + At.timeMs, timeMs);
    view.setInt32(row + At.idLow, id[0], true);
    view.setInt32(row + At.idHigh, id[1], true);
    view.setUint8(row + At.outcome, outcome === "done" ? DONE : JOB_OUTCOMES.indexOf(outcome));
    view.setUint32(row + At.attempts, Math.min(attempts, 2 ** 31 - 1), true);
    view.setUint16(row + At.errorBytes, errorBytes, true);
    view.setUint16(row + At.resultBytes, resultBytes, true);
    view.setUint8(row + At.resultBytes + 2, resultBytes >>> 16);
    this.#length = resultAt + resultBytes;
    this.#include(offset, timeMs);
    if (this.isFull && this.#buffer.length > this.#length + KIB) this.#use(ownCopy(this.bytes));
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

  #use(buffer: Buffer): void {
    this.#buffer = buffer;
    this.#view = viewOf(buffer);
  }

  #writeBase64(text: string, at: number): number {
    return text === "" ? 0 : this.#buffer.write(text, at, "base64");
  }

  #include(offset: number, timeMs: number): void {
    this.offsetMin = Math.min(this.offsetMin, offset);
    this.offsetMax = Math.max(this.offsetMax, offset);
    this.timeMsMin = Math.min(this.timeMsMin, timeMs);
    this.timeMsMax = Math.max(this.timeMsMax, timeMs);
  }
}
