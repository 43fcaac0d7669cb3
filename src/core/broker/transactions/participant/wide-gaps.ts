import type { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { firstPosition } from "../../formats/first-position.ts";

/** Includes `from` and excludes `to`. */
export interface Gap {
  readonly from: number;
  readonly to: number;
}

/** The gaps that are too wide for an `OffsetSet`, whose memory grows with the length of a run. */
export class WideGaps {
  /** Sorted. Adjacent gaps are joined. */
  #gaps: Gap[] = [];

  get all(): readonly Gap[] {
    return this.#gaps;
  }

  /** Adds a gap after all others. */
  add(gap: Gap): void {
    const from = this.#gaps.at(-1)?.to === gap.from ? (this.#gaps.pop() as Gap).from : gap.from;
    this.#gaps.push({ from, to: gap.to });
  }

  forgetBefore(offset: number): void {
    this.#gaps.splice(0, this.#place(offset));
  }

  /** Returns the end of the gap that contains `offset`, or else `offset`. */
  pass(offset: number): number {
    const gap = this.#gaps[this.#place(offset)];
    return gap !== undefined && gap.from <= offset ? gap.to : offset;
  }

  count(from: number, to: number): number {
    let count = 0;
    for (let at = this.#place(from), gap = this.#gaps[at]; gap !== undefined && gap.from < to; gap = this.#gaps[++at]) {
      count += Math.max(0, Math.min(to, gap.to) - Math.max(from, gap.from));
    }
    return count;
  }

  write(writer: ByteWriter): void {
    for (const { from, to } of this.#gaps) {
      writer.number(from);
      writer.number(to - from);
    }
  }

  /** Reads what `write` has written, up to the end of the reader. */
  read(reader: ByteReader): this {
    while (reader.hasMore) {
      const from = reader.number();
      this.#gaps.push({ from, to: from + reader.number() });
    }
    return this;
  }

  /** Returns the position of the first gap that ends after `offset`. */
  #place(offset: number): number {
    return firstPosition(this.#gaps.length, (at) => (this.#gaps[at] as Gap).to > offset);
  }
}
