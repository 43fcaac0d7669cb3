/** The results of a settlement as bytes. Base64 would cost a call into Node for each job, on every replica. */
import type { EncodedResults } from "./job-results.js";

/** One result, as a range of a buffer that it shares with others. */
export interface ResultBytes {
  readonly bytes: Buffer;
  readonly start: number;
  readonly end: number;
}

/** Reads like `EncodedResults`, and becomes them in JSON. */
export class PackedResults {
  /** The results, one after the other. A job without a result has no bytes. */
  readonly bytes: Buffer;
  /** The position in `bytes` after each result. */
  readonly ends: readonly number[];

  constructor(bytes: Buffer, ends: readonly number[]) {
    this.bytes = bytes;
    this.ends = ends;
  }

  /** Copies the results, so that they do not keep their message in memory. */
  static of(results: readonly Buffer[]): PackedResults {
    let end = 0;
    const ends = results.map(({ length }) => (end += length));
    const bytes = Buffer.allocUnsafe(end);
    results.forEach((result, at) => bytes.set(result, (ends[at] as number) - result.length));
    return new PackedResults(bytes, ends);
  }

  /** The range is empty beyond the last job. */
  bytesAt(position: number): ResultBytes {
    const start = position === 0 ? 0 : (this.ends[position - 1] ?? 0);
    return { bytes: this.bytes, start, end: this.ends[position] ?? start };
  }

  at(position: number): string | null {
    const { start, end } = this.bytesAt(position);
    return start === end ? null : this.bytes.toString("base64", start, end);
  }

  toJSON(): EncodedResults {
    return this.ends.map((_, position) => this.at(position));
  }
}
