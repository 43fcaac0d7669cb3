import { ByteReader, ByteWriter } from "../formats/bytes.ts";
import { firstPosition } from "../formats/first-position.ts";
import type { ModuleState } from "../partition/partition-module.ts";

/** What the directory knows about the records of a chunk. */
export interface ChunkSummary {
  /** The number of records that consumers can read. */
  readonly records: number;
  /** The size of the records that only queue groups can read. */
  readonly hiddenBytes: number;
  readonly maxTimestampMs: number;
  /** The cluster time at which the newest record was accepted. Retention counts from this time. */
  readonly newestMs: number;
}

/**
 * The remaining records of a range of offsets, in one entry. The entry may have records outside the range, which no
 * longer count.
 */
export interface Chunk extends ChunkSummary {
  readonly from: number;
  readonly to: number;
  readonly index: number;
  readonly bytes: number;
}

/**
 * Says which entries contain the records before `compactedTo`. An offset that no chunk covers has no record. The
 * missing offsets within a chunk are not tracked, because that could take gigabytes.
 */
export class ChunkDirectory implements ModuleState {
  /**
   * The records before this offset are read from chunks, and all others from their batches. No batch contains both
   * kinds.
   */
  compactedTo = 0;
  /** The log index of the newest chunk. */
  lastIndex = 0;
  /**
   * Sorted, and without overlaps. The last ones extend beyond `compactedTo` while a batch is spread over several
   * chunks.
   */
  #chunks: Chunk[] = [];

  get isEmpty(): boolean {
    return this.lastIndex === 0;
  }

  get chunks(): readonly Chunk[] {
    return this.#chunks;
  }

  /** The size of the entries of all chunks. */
  get bytes(): number {
    return this.#chunks.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Returns the first readable chunk that ends after `offset`. */
  next(offset: number): Chunk | undefined {
    const chunk = this.#chunks[this.#place(offset)];
    return chunk !== undefined && Math.max(offset, chunk.from) < this.compactedTo ? chunk : undefined;
  }

  /**
   * Estimates how many records of a range were removed. The result is exact unless the range begins or ends within a
   * chunk.
   */
  countRemoved(from: number, to: number): number {
    const end = Math.min(to, this.compactedTo);
    let removed = Math.max(0, end - from);
    for (
      let at = this.#place(from), chunk = this.#chunks[at];
      chunk !== undefined && Math.max(from, chunk.from) < end;
      chunk = this.#chunks[++at]
    ) {
      removed -= partOf(chunk, Math.max(from, chunk.from), Math.min(end, chunk.to)).records;
    }
    return removed;
  }

  /** Replaces the records of a range with those of `chunk`, or with none. */
  replace(from: number, to: number, chunk?: Chunk): void {
    const first = this.#place(from);
    const end = firstPosition(this.#chunks.length, (at) => (this.#chunks[at] as Chunk).from >= to);
    const [left, right] = end > first ? [this.#chunks[first], this.#chunks[end - 1]] : [];
    const replacements = [
      ...(left !== undefined && left.from < from ? [partOf(left, left.from, from)] : []),
      ...(chunk === undefined ? [] : [chunk]),
      ...(right !== undefined && right.to > to ? [partOf(right, to, right.to)] : []),
    ];
    this.#chunks.splice(first, Math.max(0, end - first), ...replacements);
  }

  /** No entry is applied here: `PassState` changes the directory. */
  apply(): void {}

  trimmed(logStartOffset: number): void {
    this.#chunks.splice(0, this.#place(logStartOffset));
  }

  firstBatchOffset(): number {
    return this.compactedTo;
  }

  oldestNeededIndex(): number {
    return this.#chunks.reduce((oldest, { index }) => Math.min(oldest, index), Number.POSITIVE_INFINITY);
  }

  encode(): Buffer {
    const writer = new ByteWriter();
    writer.number(this.compactedTo);
    writer.number(this.lastIndex);
    let end = 0;
    for (const chunk of this.#chunks) {
      for (const value of [chunk.from - end, chunk.to - chunk.from, chunk.index, chunk.bytes]) writer.number(value);
      writeSummary(writer, chunk);
      end = chunk.to;
    }
    return writer.written;
  }

  decode(content: Buffer): void {
    this.clear();
    const reader = new ByteReader(content);
    this.compactedTo = reader.number();
    this.lastIndex = reader.number();
    while (reader.hasMore) {
      const from = (this.#chunks.at(-1)?.to ?? 0) + reader.number();
      this.#chunks.push(
        chunkOf(
          { from, to: from + reader.number(), index: reader.number(), bytes: reader.number() },
          readSummary(reader),
        ),
      );
    }
  }

  clear(): void {
    this.compactedTo = 0;
    this.lastIndex = 0;
    this.#chunks = [];
  }

  /** Returns the position of the first chunk that ends after `offset`. */
  #place(offset: number): number {
    return firstPosition(this.#chunks.length, (at) => (this.#chunks[at] as Chunk).to > offset);
  }
}

/** Copies only the fields of a chunk. The arguments may have others. */
export const chunkOf = (
  { from, to, index, bytes }: Omit<Chunk, keyof ChunkSummary>,
  { records, hiddenBytes, maxTimestampMs, newestMs }: ChunkSummary,
): Chunk => ({ from, to, index, bytes, records, hiddenBytes, maxTimestampMs, newestMs });

/** Returns a part of a chunk, as if its records were spread evenly. */
function partOf(chunk: Chunk, from: number, to: number): Chunk {
  const share = (amount: number): number => Math.ceil(amount * ((to - from) / (chunk.to - chunk.from)));
  const summary = {
    ...chunk,
    records: Math.min(to - from, share(chunk.records)),
    hiddenBytes: share(chunk.hiddenBytes),
  };
  return chunkOf({ from, to, index: chunk.index, bytes: share(chunk.bytes) }, summary);
}

export function writeSummary(
  writer: ByteWriter,
  { records, hiddenBytes, maxTimestampMs, newestMs }: ChunkSummary,
): void {
  for (const value of [records, hiddenBytes, maxTimestampMs, newestMs]) writer.number(value);
}

export const readSummary = (reader: ByteReader): ChunkSummary => ({
  records: reader.number(),
  hiddenBytes: reader.number(),
  maxTimestampMs: reader.number(),
  newestMs: reader.number(),
});
