/** The limits of what jobs leave behind: results, stack traces and the list of finished jobs. */
import { KIB, MIB } from "../limits.ts";
import { PackedResults } from "./packed-results.ts";

export const resultLimits = {
  resultBytes: 64 * KIB,
  /** The results of one settlement, which become one step in the log. */
  settlementBytes: 512 * KIB,
  /** The results in one request of a transaction. Workers also begin a new message at this size. */
  messageBytes: 2 * MIB,
  /** The results that the open transactions of a partition hold, in base64. */
  heldBytesPerPartition: 32 * MIB,
  /** Longer stack traces are cut. */
  stackLength: 4_000,
  /** The stack traces of one group and partition. Equal ones count once, and the oldest are dropped first. */
  stacksBytes: 512 * KIB,
  /** The finished jobs of all groups in a partition, because each of its snapshots contains them. */
  finishedBytesPerPartition: 32 * MIB,
  /** A step that discards a backlog lists only this many of its jobs as finished. */
  discardedAtOnce: 10_000,
  /** The jobs of one AwaitJobs request that have no place. Every partition is asked for each of them. */
  idsAtOnce: 100,
  waitMs: 60_000,
  /** The waits for one group and partition at its leader, and those of one client. */
  waits: 100_000,
  searchLength: 256,
} as const;

/** How a finished job has ended. The position of each name is stored in snapshots. */
export const JOB_OUTCOMES = ["done", "cancelled", "expired", "discarded", "duplicate"] as const;
export type JobOutcome = (typeof JOB_OUTCOMES)[number];

/** One result for each job, in base64. Null for a job without one. */
export type EncodedResults = readonly (string | null)[];

/** The results of a Work stream are packed, because it settles many jobs at once. */
export type JobResults = EncodedResults | PackedResults;

export const resultTooLarge = (bytes: number): string =>
  `the result has ${bytes} bytes, and the limit is ${resultLimits.resultBytes}; ` +
  "store it elsewhere, and return its address";

interface WithResults {
  readonly results?: PackedResults | readonly ({ readonly length: number } | null | undefined)[] | undefined;
  readonly stack?: string | undefined;
}

/** Returns the maximum size of the results and the stack trace in a message. Packed results count as base64. */
export const resultBytesOf = ({ results, stack }: WithResults): number =>
  3 * (stack?.length ?? 0) +
  (results instanceof PackedResults
    ? Math.ceil((4 * results.bytes.length) / 3) + 3 * results.ends.length
    : (results?.reduce((sum, result) => sum + (result?.length ?? 0), 0) ?? 0));

/** Removes and returns the first items whose results fit into one message: at least one, and at most `countMax`. */
export function takeMessage<Item>(items: Item[], countMax: number, bytesOf: (item: Item) => number): Item[] {
  let count = 0;
  for (let bytes = 0; count < Math.min(items.length, countMax); count++) {
    bytes += bytesOf(items[count] as Item);
    if (count > 0 && bytes > resultLimits.messageBytes) break;
  }
  return items.splice(0, count);
}
