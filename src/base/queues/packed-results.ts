/** The results of a settlement as bytes. A buffer or base64 for each would cost a call into Node at every hop. */
import type { EncodedResults } from "./job-results.ts";

/** Up to this size, a loop copies faster than a call into V8. */
const LOOPED_BYTES_MAX = 256;

export const viewOf = ({ buffer, byteOffset, length }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, length);

function copy(source: DataView, start: number, length: number, target: DataView, at: number): void {
  if (length > LOOPED_BYTES_MAX) {
    const bytes = new Uint8Array(source.buffer, source.byteOffset + start, length);
    new Uint8Array(target.buffer, target.byteOffset, target.byteLength).set(bytes, at);
    return;
  }
  let done = 0;
  for (; done + 4 <= length; done += 4) target.setInt32(at + done, source.getInt32(start + done, true), true);
  for (; done < length; done++) target.setUint8(at + done, source.getUint8(start + done));
}

/** Reads like `EncodedResults`, and becomes them in JSON. */
export class PackedResults {
  static #none: PackedResults | undefined;

  /** Created at its first use, because the console's page loads this module, and browsers have no `Buffer`. */
  static get NONE(): PackedResults {
    PackedResults.#none ??= new PackedResults(Buffer.alloc(0), []);
    return PackedResults.#none;
  }

  /** The results, one after the other. A job without a result has no bytes. */
  readonly bytes: Buffer;
  /** The position in `bytes` after each result. */
  readonly ends: readonly number[];
  readonly #view: DataView;

  constructor(bytes: Buffer, ends: readonly number[]) {
    this.bytes = bytes;
    this.ends = ends;
    this.#view = viewOf(bytes);
  }

  /** Copies the results, so that they do not keep their message in memory. */
  static of(results: readonly Uint8Array[]): PackedResults {
    let end = 0;
    const ends = results.map(({ length }) => (end += length));
    return new PackedResults(Buffer.concat(results, end), ends);
  }

  /** Like `of`, for parts of one buffer. `bounds` has the start and the end of each. */
  static ofRanges(message: Buffer, bounds: readonly number[]): PackedResults {
    const ends = new Array<number>(bounds.length / 2);
    let end = 0;
    for (let at = 0; at < ends.length; at++) {
      end += (bounds[2 * at + 1] as number) - (bounds[2 * at] as number);
      ends[at] = end;
    }
    const packed = new PackedResults(Buffer.allocUnsafe(end), ends);
    const source = viewOf(message);
    for (let at = 0; at < ends.length; at++)
      copy(source, bounds[2 * at] as number, packed.lengthAt(at), packed.#view, packed.#startAt(at));
    return packed;
  }

  /** Converts texts without lone surrogates to UTF-8. */
  static ofTexts(texts: readonly string[]): PackedResults {
    const joined = texts.join("");
    const bytes = Buffer.from(joined);
    const isAscii = bytes.length === joined.length;
    let end = 0;
    const ends = texts.map((text) => (end += isAscii ? text.length : Buffer.byteLength(text)));
    return new PackedResults(bytes, ends);
  }

  static from(results: EncodedResults | PackedResults | undefined): PackedResults {
    if (results === undefined || results instanceof PackedResults) return results ?? PackedResults.NONE;
    return PackedResults.of(results.map((result) => Buffer.from(result ?? "", "base64")));
  }

  /** Returns 0 beyond the last job. */
  lengthAt(position: number): number {
    return position < this.ends.length ? (this.ends[position] as number) - this.#startAt(position) : 0;
  }

  /** Copies one result to the position `at`, and returns its length. */
  copyTo(position: number, target: DataView, at: number): number {
    const length = this.lengthAt(position);
    if (length > 0) copy(this.#view, this.#startAt(position), length, target, at);
    return length;
  }

  at(position: number): string | null {
    if (this.lengthAt(position) === 0) return null;
    return this.bytes.toString("base64", this.#startAt(position), this.ends[position]);
  }

  toJSON(): EncodedResults {
    return this.ends.map((_, position) => this.at(position));
  }

  #startAt(position: number): number {
    return position === 0 ? 0 : (this.ends[position - 1] as number);
  }
}
