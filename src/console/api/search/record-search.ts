import type { Clock } from "../../../base/ports.ts";
import type { Topic } from "../../../client/index.ts";
import type { RecordDecoder } from "../../../tools/registry/record-decoder.ts";
import type { FoundRecord, SearchLine } from "../messages.ts";
import { timelyBatches } from "../timely-batches.ts";
import type { PartitionCursor } from "./partition-cursor.ts";
import type { RecordMatcher } from "./record-matcher.ts";
import { SearchPace } from "./search-pace.ts";
import { OFFSETS_TIMEOUT_MS } from "./search-plan.ts";

/**
 * The maximum number of matches that wait for older or newer ones of other partitions, unless there are more
 * partitions.
 */
const WAITING_MATCHES_MAX = 2_000;
/** The maximum number of records that are read at once, and the factor by which this number grows during a search. */
const BLOCK_RECORDS_MAX = 131_072;
const BLOCK_GROWTH = 4;
/**
 * Offsets without records do not count towards `scanMax`, because a compacted partition has millions. A block counts at
 * least this much, so that a search still ends.
 */
const BLOCK_COST_MIN = 100;

export interface RecordSearchOptions {
  readonly topic: Topic<unknown>;
  readonly cursors: readonly PartitionCursor[];
  readonly matches: RecordMatcher;
  readonly decoder?: RecordDecoder | undefined;
  readonly limit: number;
  readonly scanMax: number;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly write: (line: SearchLine) => Promise<void>;
}

/**
 * Searches several partitions, and merges their matches by time. It reads a block of each partition that may have the
 * next match. The first blocks are small, because a search without conditions finds enough there; then they grow.
 */
export class RecordSearch {
  readonly #options: RecordSearchOptions;
  readonly #pace: SearchPace;
  #matches = 0;
  /** The part of `scanMax` that is used up. */
  #spent = 0;

  constructor(options: RecordSearchOptions) {
    this.#options = options;
    this.#pace = new SearchPace(options.clock, () =>
      options.write({
        kind: "progress",
        scanned: this.#sum("scanned"),
        total: this.#sum("total"),
        matches: this.#matches,
      }),
    );
  }

  /** Resolves when one of the limits or the end of all partitions is reached. */
  async run(): Promise<{ readonly scanned: number; readonly matches: number }> {
    const { cursors, limit, scanMax } = this.#options;
    let blockRecords = 2 * limit;
    while (this.#matches < limit) {
      const first = firstOf(cursors);
      const before = first?.first?.place ?? Number.POSITIVE_INFINITY;
      const budget = scanMax - this.#spent;
      const unread = cursors.filter((cursor) => cursor.first === undefined && !cursor.isDone && cursor.place < before);
      if (unread.length > 0 && budget > 0) {
        const { isCut } = await this.#read(unread, Math.min(budget, blockRecords));
        // Most of a cut block is read again. If such blocks grew too, a search would read megabytes for every few
        // matches.
        blockRecords = isCut ? 2 * limit : Math.min(BLOCK_RECORDS_MAX, blockRecords * BLOCK_GROWTH);
      } else if (first !== undefined) await this.#found(first.take());
      else break;
    }
    return { scanned: this.#sum("finished"), matches: this.#matches };
  }

  #sum(count: "scanned" | "finished" | "total"): number {
    return this.#options.cursors.reduce((sum, cursor) => sum + cursor[count], 0);
  }

  async #found(record: FoundRecord | undefined): Promise<void> {
    if (record === undefined) return;
    this.#matches += 1;
    await this.#options.write({ kind: "record", record });
  }

  /** Searches the next block of each cursor. Returns whether a block had more matches than its cursor keeps. */
  async #read(cursors: readonly PartitionCursor[], records: number): Promise<{ readonly isCut: boolean }> {
    const { topic, matches, decoder, limit, signal, clock } = this.#options;
    const blockRecords = Math.ceil(records / cursors.length);
    const matchesMax = Math.max(
      1,
      Math.min(limit - this.#matches, Math.floor(WAITING_MATCHES_MAX / this.#options.cursors.length)),
    );
    const scannedBefore = this.#sum("scanned");
    let received = 0;
    const blocks = cursors.map((cursor) => [cursor.partition, cursor.begin(blockRecords, matchesMax)] as const);
    const byPartition = new Map(cursors.map((cursor) => [cursor.partition, cursor]));
    const range = {
      partitions: [...byPartition.keys()],
      from: { offsets: Object.fromEntries(blocks.map(([partition, { from }]) => [partition, from])) },
      to: { offsets: Object.fromEntries(blocks.map(([partition, { to }]) => [partition, to])) },
    };
    for await (const batch of timelyBatches(topic, { ...range, outOfRange: "earliest", signal }, clock)) {
      const cursor = byPartition.get(batch.partition);
      if (decoder !== undefined) await decoder.prepare(batch);
      for (const record of batch) {
        received += 1;
        cursor?.search(record, matches, decoder);
        if (this.#pace.isDue()) await this.#pace.pause();
      }
    }
    const isCut = cursors.some((cursor) => cursor.isCut);
    const partitions = cursors.filter((cursor) => cursor.lacksFirst).map((cursor) => cursor.partition);
    const earliest =
      partitions.length === 0
        ? undefined
        : await topic.offsets("earliest", { partitions, signal, timeoutMs: OFFSETS_TIMEOUT_MS });
    for (const cursor of cursors) cursor.finish(earliest?.get(cursor.partition));
    this.#spent += Math.min(this.#sum("scanned") - scannedBefore, Math.max(received, cursors.length * BLOCK_COST_MIN));
    // A search in a long gap reports its progress too.
    if (received === 0) await this.#pace.pause();
    return { isCut };
  }
}

/** Returns the cursor with the match that comes first. */
function firstOf(cursors: readonly PartitionCursor[]): PartitionCursor | undefined {
  let first: PartitionCursor | undefined;
  for (const cursor of cursors) {
    if (cursor.first !== undefined && (first?.first === undefined || cursor.first.place < first.first.place))
      first = cursor;
  }
  return first;
}
