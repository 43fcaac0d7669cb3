import type { ByteReader, ByteWriter } from "./bytes.ts";

/** The number of offsets that one block covers. The end of a run still fits into 16 bits. */
const SPAN = 32_768;
const EDGES_MIN = 8;

/**
 * The members among `SPAN` consecutive offsets, as sorted edges: each run has its first position and the position after
 * its last.
 */
class Block {
  readonly base: number;
  edges = new Uint16Array(EDGES_MIN);
  length = 0;
  size = 0;

  constructor(base: number) {
    this.base = base;
  }

  /** Returns the number of edges at or before a position. It is odd exactly for members. */
  rank(position: number): number {
    const { edges } = this;
    let low = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((edges[middle] as number) > position) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  count(from: number, to: number): number {
    if (from === 0 && to === SPAN) return this.size;
    const { edges, length } = this;
    let count = 0;
    for (let at = this.rank(from) & ~1; at < length && (edges[at] as number) < to; at += 2) {
      count += Math.min(to, edges[at + 1] as number) - Math.max(from, edges[at] as number);
    }
    return count;
  }

  /** Makes all positions of a range members (1) or not (0). Returns by how much the size has changed. */
  set(from: number, to: number, membership: 0 | 1): number {
    if (to === from + 1 && this.#moveEdge(from, membership)) return 2 * membership - 1;
    const change = membership * (to - from) - this.count(from, to);
    if (change === 0) return 0;
    const first = this.rank(from - 1);
    const last = this.rank(to);
    const needsStart = (first & 1) ^ membership;
    const needsEnd = (last & 1) ^ membership;
    const rest = first + needsStart + needsEnd;
    const length = rest + this.length - last;
    if (length > this.edges.length) this.#resize(Math.ceil(length * 1.2) + EDGES_MIN);
    if (rest !== last && last < this.length) this.edges.copyWithin(rest, last, this.length);
    if (needsStart === 1) this.edges[first] = from;
    if (needsEnd === 1) this.edges[rest - 1] = to;
    this.length = length;
    this.size += change;
    if (length * 4 < this.edges.length && length > EDGES_MIN) this.#resize(length * 2);
    return change;
  }

  /** The usual case of `set`: one position changes at the end of a run. Returns whether this is the case. */
  #moveEdge(position: number, membership: 0 | 1): boolean {
    const { edges } = this;
    const rank = this.rank(position);
    const isFirst = rank > 0 && edges[rank - 1] === position;
    const isLast = rank < this.length && edges[rank] === position + 1;
    if ((rank & 1) === membership || isFirst === isLast) return false;
    if (isFirst) edges[rank - 1] = position + 1;
    else edges[rank] = position;
    this.size += 2 * membership - 1;
    return true;
  }

  #resize(capacity: number): void {
    const edges = new Uint16Array(capacity);
    edges.set(this.edges.subarray(0, this.length));
    this.edges = edges;
  }
}

/**
 * A set of offsets, stored as runs. A run takes four bytes, so a member never takes more, and consecutive members take
 * almost nothing. Ranges include `from` and exclude `to`.
 */
export class OffsetSet {
  /** Sorted, and never empty. */
  readonly #blocks: Block[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  has(offset: number): boolean {
    const block = this.#blocks[this.#place(offset)];
    return block !== undefined && block.base <= offset && (block.rank(offset - block.base) & 1) === 1;
  }

  add(from: number, to = from + 1): void {
    for (let start = from, at = this.#place(from); start < to; at++) {
      let block = this.#blocks[at];
      if (block === undefined || block.base > start) {
        block = new Block(start - (start % SPAN));
        this.#blocks.splice(at, 0, block);
      }
      this.#size += block.set(start - block.base, Math.min(to - block.base, SPAN), 1);
      start = block.base + SPAN;
    }
  }

  delete(from: number, to = from + 1): void {
    if (from >= to) return;
    const first = this.#place(from);
    let kept = first;
    let at = first;
    for (let block = this.#blocks[at]; block !== undefined && block.base < to; block = this.#blocks[++at]) {
      this.#size += block.set(Math.max(from - block.base, 0), Math.min(to - block.base, SPAN), 0);
      if (block.size > 0) this.#blocks[kept++] = block;
    }
    if (kept < at) this.#blocks.splice(kept, at - kept);
  }

  count(from: number, to: number): number {
    if (from >= to) return 0;
    let count = 0;
    for (
      let at = this.#place(from), block = this.#blocks[at];
      block !== undefined && block.base < to;
      block = this.#blocks[++at]
    ) {
      count += block.count(Math.max(from - block.base, 0), Math.min(to - block.base, SPAN));
    }
    return count;
  }

  /** Returns the first member at or after `offset`, or infinity. */
  next(offset: number): number {
    for (let at = this.#place(offset), block = this.#blocks[at]; block !== undefined; block = this.#blocks[++at]) {
      const rank = block.rank(offset - block.base);
      if ((rank & 1) === 1) return offset;
      if (rank < block.length) return block.base + (block.edges[rank] as number);
    }
    return Number.POSITIVE_INFINITY;
  }

  /** Returns the first offset at or after `offset` that is no member. */
  nextGap(offset: number): number {
    let gap = offset;
    for (
      let at = this.#place(offset), block = this.#blocks[at];
      block !== undefined && block.base <= gap;
      block = this.#blocks[++at]
    ) {
      const rank = block.rank(gap - block.base);
      if ((rank & 1) === 0) break;
      gap = block.base + (block.edges[rank] as number);
    }
    return gap;
  }

  /** Returns up to `countMax` members, beginning at `from`. */
  list(from: number, countMax: number): number[] {
    const members: number[] = [];
    for (
      let offset = this.next(from);
      offset < Number.POSITIVE_INFINITY && members.length < countMax;
      offset = this.next(offset + 1)
    )
      members.push(offset);
    return members;
  }

  write(writer: ByteWriter): void {
    writer.number(this.#blocks.length);
    for (const { base, edges, length } of this.#blocks) {
      writer.number(base);
      writer.number(length);
      for (let at = 0; at < length; at++)
        writer.number((edges[at] as number) - (at === 0 ? 0 : (edges[at - 1] as number)));
    }
  }

  /** Reads what `write` has written. The set must be empty. */
  read(reader: ByteReader): this {
    for (let left = reader.number(); left > 0; left--) {
      const block = new Block(reader.number());
      block.length = reader.number();
      block.edges = new Uint16Array(block.length);
      for (let at = 0, edge = 0; at < block.length; at++) {
        const distance = reader.number();
        edge += distance;
        block.edges[at] = edge;
        if ((at & 1) === 1) block.size += distance;
      }
      this.#size += block.size;
      this.#blocks.push(block);
    }
    return this;
  }

  /** Returns the position of the first block that ends after `offset`. */
  #place(offset: number): number {
    const blocks = this.#blocks;
    let low = 0;
    let high = blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((blocks[middle] as Block).base + SPAN > offset) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
