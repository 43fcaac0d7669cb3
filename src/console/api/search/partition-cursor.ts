import type { ReceivedRecord } from "../../../client/index.ts";
import type { RecordDecoder } from "../../../tools/registry/record-decoder.ts";
import { LIST_PREVIEW_BYTES, recordOf } from "../data.ts";
import type { FoundRecord } from "../messages.ts";
import type { RecordMatcher } from "./record-matcher.ts";

/**
 * A match with its place in the order of the search, which lowers with the timestamp in a search backward. Lower places
 * come first.
 */
interface Match {
  readonly record: FoundRecord;
  readonly place: number;
}

interface Block {
  readonly from: number;
  readonly to: number;
  readonly matchesMax: number;
  matches: FoundRecord[];
  /** Whether there were more than `matchesMax` matches. The search returns to the others later. */
  isCut: boolean;
  scanned: number;
  firstOffset: number | undefined;
  lowestPlace: number;
}

/**
 * Searches one partition block by block, forward or backward. Each block is read forward, because brokers send records
 * in this order.
 *
 * Matches leave the cursor in the order of their offsets, even if their timestamps have another order. One offset is
 * therefore enough to continue a search.
 */
export class PartitionCursor {
  readonly partition: number;
  readonly #isBackward: boolean;
  readonly #start: number;
  /** The next offset of a search forward; the offset after the next one of a search backward. */
  #at: number;
  #end: number;
  #place = Number.NEGATIVE_INFINITY;
  #matches: readonly Match[] = [];
  #taken = 0;
  #block: Block | undefined;

  /** @param range a search backward begins before `to`, and ends at `from` */
  constructor(partition: number, isBackward: boolean, { from, to }: { readonly from: number; readonly to: number }) {
    const end = Math.max(from, to);
    this.partition = partition;
    this.#isBackward = isBackward;
    this.#start = isBackward ? end : from;
    this.#at = this.#start;
    this.#end = isBackward ? from : end;
  }

  /** The match that `take` returns next. */
  get first(): Match | undefined {
    return this.#matches[this.#taken];
  }

  /** The place at which the next match is expected, while `first` is undefined. */
  get place(): number {
    return this.#place;
  }

  /** Whether no record is left to search. There can still be matches to take. */
  get isDone(): boolean {
    return this.#at === this.#end;
  }

  /**
   * The position at which another search finds the matches that were not taken and the records that were not searched.
   * Undefined if there are none.
   */
  get resumeAt(): number | undefined {
    const first = this.first?.record.offset;
    if (first !== undefined) return this.#isBackward ? first + 1 : first;
    return this.isDone ? undefined : this.#at;
  }

  /** The number of searched records, including those in the current block. */
  get scanned(): number {
    return Math.abs(this.#at - this.#start) + (this.#block?.scanned ?? 0);
  }

  /** The number of searched records that a later search from `resumeAt` does not search again. */
  get finished(): number {
    return Math.abs((this.resumeAt ?? this.#at) - this.#start);
  }

  get total(): number {
    return Math.abs(this.#end - this.#start);
  }

  take(): FoundRecord | undefined {
    const match = this.first;
    this.#taken += 1;
    return match?.record;
  }

  /** Begins the next block, when all matches were taken. Returns the offsets to read. */
  begin(records: number, matchesMax: number): { readonly from: number; readonly to: number } {
    const from = this.#isBackward ? Math.max(this.#end, this.#at - records) : this.#at;
    const to = this.#isBackward ? this.#at : Math.min(this.#end, this.#at + records);
    this.#block = {
      from,
      to,
      matchesMax,
      matches: [],
      isCut: false,
      scanned: 0,
      firstOffset: undefined,
      lowestPlace: Number.POSITIVE_INFINITY,
    };
    return { from, to };
  }

  search(record: ReceivedRecord<unknown>, matches: RecordMatcher, decoder?: RecordDecoder): void {
    const block = this.#block;
    const { offset, timestampMs } = record;
    if (block === undefined || offset < block.from || offset >= block.to || (block.isCut && !this.#isBackward)) return;
    block.firstOffset ??= offset;
    block.scanned += 1;
    block.lowestPlace = Math.min(block.lowestPlace, this.#placeOf(timestampMs));
    if (!matches(record)) return;
    if (block.matches.length === block.matchesMax) {
      block.isCut = true;
      if (!this.#isBackward) return;
      block.matches.shift();
    }
    block.matches.push(recordOf(record, LIST_PREVIEW_BYTES, decoder));
  }

  /** Whether the current block has more matches than it keeps. Its other records are read again. */
  get isCut(): boolean {
    return this.#block?.isCut === true;
  }

  /**
   * Whether a search backward has missed the first records of the current block. They were deleted, or their
   * transaction was aborted.
   */
  get lacksFirst(): boolean {
    const block = this.#block;
    return this.#isBackward && block !== undefined && !block.isCut && block.firstOffset !== block.from;
  }

  /** @param earliest the earliest offset of the partition, which is needed if `lacksFirst` */
  finish(earliest = 0): void {
    const block = this.#block;
    if (block === undefined) return;
    this.#block = undefined;
    const found = this.#isBackward ? block.matches.reverse() : block.matches;
    const last = found.at(-1)?.offset;
    if (block.isCut && last !== undefined) this.#at = this.#isBackward ? last : last + 1;
    else this.#at = this.#isBackward ? block.from : block.to;
    // If the first records of the block were deleted, so were all earlier ones.
    if (this.#isBackward && !block.isCut && earliest > block.from) {
      this.#at = Math.min(earliest, block.firstOffset ?? block.to);
      this.#end = this.#at;
    }
    if (block.scanned > 0) this.#place = block.lowestPlace;
    // A single wrong timestamp must not hold up all later matches of the partition. A match therefore comes no later
    // than those that follow it.
    let place = Number.POSITIVE_INFINITY;
    this.#matches = found.toReversed().map((record) => {
      place = Math.min(place, this.#placeOf(record.timestampMs));
      return { record, place };
    });
    this.#matches = this.#matches.toReversed();
    this.#taken = 0;
  }

  readonly #placeOf = (timestampMs: number): number => (this.#isBackward ? -timestampMs : timestampMs);
}
