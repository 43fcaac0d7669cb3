import { Fifo } from "../../../../base/algorithms/fifo.ts";
import { assert } from "../../../../base/assert.ts";
import { type Offset, offset } from "../../../../base/ids.ts";
import type { FetchedBatch } from "../../fetched-batch.ts";
import { followLimits } from "./follow-limits.ts";
import type { ReadBatches } from "./partition-read.ts";

/** A batch or a gap. It begins where the entry before it ends. */
interface Entry {
  readonly batch: FetchedBatch | undefined;
  readonly end: Offset;
  /** The size of all entries up to and including this one, since the window was created. */
  readonly totalBytes: number;
}

/** The batches of a partition from `start` to `end`. It lacks none in between: offsets without a batch are gaps. */
export class BatchWindow {
  readonly #entries = new Fifo<Entry>();
  #start: Offset;
  #end: Offset;
  #totalBytes = 0;
  #droppedBytes = 0;

  constructor(start: Offset) {
    this.#start = start;
    this.#end = start;
  }

  get start(): Offset {
    return this.#start;
  }

  get end(): Offset {
    return this.#end;
  }

  get bytes(): number {
    return this.#totalBytes - this.#droppedBytes;
  }

  /** Returns the size of the entries that a reader at `position` has yet to take. */
  bytesAfter(position: Offset): number {
    return this.#totalBytes - this.#bytesBefore(this.#indexOf(position));
  }

  add({ batches, nextOffset }: ReadBatches): void {
    for (const batch of batches) this.#push(batch, offset(batch.baseOffset + batch.recordCount));
    if (nextOffset > this.#end) this.#push(undefined, nextOffset);
  }

  /** Returns the entries from `position` on: at least one, and more up to a total of `bytesMax`. */
  take(position: Offset, bytesMax: number): Pick<ReadBatches, "batches" | "nextOffset"> {
    assert(position >= this.#start, "a window is not read before its start");
    const first = this.#indexOf(position);
    const limit = this.#bytesBefore(first) + bytesMax;
    const batches: FetchedBatch[] = [];
    let nextOffset = position;
    for (let at = first; at < this.#entries.size; at++) {
      const { batch, end, totalBytes } = this.#entries.at(at) as Entry;
      if (at > first && totalBytes > limit) break;
      if (batch !== undefined) batches.push(batch);
      nextOffset = end;
    }
    return { batches, nextOffset };
  }

  /**
   * Drops the oldest entries: those that end at or before `end`, and more until at most `bytesMax` are left. The latter
   * end at or before `readEnd`.
   */
  drop(end: Offset, bytesMax: number, readEnd: Offset = this.#end): void {
    for (let oldest = this.#entries.at(0); oldest !== undefined; oldest = this.#entries.at(0)) {
      if (oldest.end > end && (this.bytes <= bytesMax || oldest.end > readEnd)) return;
      this.#entries.shift();
      this.#start = oldest.end;
      this.#droppedBytes = oldest.totalBytes;
    }
  }

  #push(batch: FetchedBatch | undefined, end: Offset): void {
    assert(end > this.#end, "batches arrive in offset order");
    this.#end = end;
    this.#totalBytes += followLimits.batchOverheadBytes + (batch?.body.length ?? 0);
    this.#entries.push({ batch, end, totalBytes: this.#totalBytes });
  }

  #bytesBefore(index: number): number {
    return this.#entries.at(index - 1)?.totalBytes ?? this.#droppedBytes;
  }

  /** Returns the index of the first entry that ends after `position`. */
  #indexOf(position: Offset): number {
    let low = 0;
    let high = this.#entries.size;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#entries.at(middle) as Entry).end <= position) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
