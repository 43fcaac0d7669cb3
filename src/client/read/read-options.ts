import type { Filter } from "../../base/filters/filter.ts";
import { partitionNotFound } from "../../base/refusals.ts";
import { shown } from "../../base/shown.ts";
import type { CallLimits } from "../connection/calls.ts";
import { checkNames, refuse } from "../options/option-checks.ts";

/** Offsets by partition number. */
export type Offsets = Readonly<Record<number, number>>;

/**
 * The position at which reading begins.
 * - `earliest`: the first record that is kept.
 * - `latest`: after the last record.
 * - a `Date` or `timestampMs`: the first record with this timestamp or a later one. If there is none yet, the reader
 *   waits for it and skips older records.
 * - `offset`: this offset in every partition.
 * - `offsets`: these offsets, by partition number. Partitions that are not listed begin at their earliest record.
 */
export type ReadFrom =
  | "earliest"
  | "latest"
  | Date
  | { readonly timestampMs: number }
  | { readonly offset: number }
  | { readonly offsets: Offsets };

/**
 * The offset before which reading ends. `latest` is the offset after the last record that is committed when reading
 * begins. With `offsets`, partitions that are not listed have no end.
 */
export type ReadTo = "latest" | { readonly offset: number } | { readonly offsets: Offsets };

/**
 * - `committed`: the reader waits for open transactions, and never gets the records of aborted ones.
 * - `uncommitted`: the reader gets every record as soon as it is written, even if its transaction is or will be
 *   aborted.
 */
export type Isolation = "committed" | "uncommitted";

export interface ReadOptions {
  /**
   * Brokers send only the records that match, for example `{ key: "orders.*.eu", where: "amount > 100" }`. Default: all
   * records.
   */
  readonly filter?: Filter;
  /** Determines which records of transactions are read. Default: `committed`. */
  readonly isolation?: Isolation;
  /** The position at which reading begins. Default: `earliest`. */
  readonly from?: ReadFrom;
  /** The position at which reading ends. Default: no end; the reader waits for new records. */
  readonly to?: ReadTo;
  /**
   * The numbers of the partitions to read. Default: all partitions and, if `to` is not set, those that are added later.
   */
  readonly partitions?: readonly number[];
  /**
   * Determines what happens if the next records were deleted by retention or `trim`, or if the start offset is after
   * the end of the partition.
   * - `error` (default): the iteration throws OFFSET_OUT_OF_RANGE.
   * - `earliest`, `latest`: the reader continues at this position.
   */
  readonly outOfRange?: "error" | "earliest" | "latest";
  /**
   * If this signal is aborted, the iteration throws the signal's reason. `Reader.close` ends the iteration without an
   * error.
   */
  readonly signal?: AbortSignal;
}

export interface OffsetsOptions extends CallLimits {
  /** The numbers of the partitions. Default: all partitions. */
  readonly partitions?: readonly number[];
}

const READ_NAMES = ["from", "to", "partitions", "outOfRange", "isolation", "filter", "signal"];

/** @throws QuireError INVALID_SETTING */
export function checkReadOptions(options: ReadOptions): void {
  checkNames("read", options, READ_NAMES);
  const { from, to, partitions, outOfRange } = options;
  if (from !== undefined && !isObject(from) && from !== "earliest" && from !== "latest")
    refuse(
      "from",
      `from is ${shown(from)}; use "earliest", "latest", a Date, { timestampMs }, { offset } or { offsets }`,
    );
  if (from instanceof Date && Number.isNaN(from.getTime())) refuse("from", "from is not a valid Date");
  if (isObject(from) && !(from instanceof Date)) checkObject("from", from, ["timestampMs", "offset", "offsets"]);
  if (to !== undefined && !isObject(to) && to !== "latest")
    refuse("to", `to is ${shown(to)}; use "latest", { offset } or { offsets }`);
  if (isObject(to)) checkObject("to", to, ["offset", "offsets"]);
  if (partitions !== undefined) checkPartitions(partitions);
  isUncommitted(options.isolation);
  if (outOfRange !== undefined && !["error", "earliest", "latest"].includes(outOfRange))
    refuse("outOfRange", `outOfRange is ${JSON.stringify(outOfRange)}; use "error", "earliest" or "latest"`);
}

/** @throws QuireError INVALID_SETTING */
export function isUncommitted(isolation: Isolation = "committed"): boolean {
  if (isolation !== "committed" && isolation !== "uncommitted")
    refuse("isolation", `isolation is ${JSON.stringify(isolation)}; use "committed" or "uncommitted"`);
  return isolation === "uncommitted";
}

/** @throws QuireError INVALID_SETTING */
export function checkPartitions(partitions: readonly number[]): void {
  if (!Array.isArray(partitions) || partitions.length === 0 || !partitions.every(isWholeNumber))
    refuse("partitions", "partitions must be a list of at least one partition number");
}

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;
const isWholeNumber = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0;

function checkObject(option: string, position: object, fields: readonly string[]): void {
  const entries = Object.entries(position);
  const [field, value] = entries[0] ?? ["", undefined];
  if (entries.length !== 1 || !fields.includes(field))
    refuse(option, `${option} must have exactly one of ${fields.join(", ")}`);
  // `Topic.offsets` returns a Map, which would count as an object without offsets.
  if (field === "offsets" && (!isObject(value) || value instanceof Map))
    refuse(
      option,
      `${option}.offsets must be an object with an offset for each partition number; ` +
        "convert a Map with Object.fromEntries",
    );
  const numbers = field === "offsets" ? Object.entries(value).flat().map(Number) : [value];
  for (const number of numbers)
    if (!isWholeNumber(number))
      refuse(option, `${option}.${field} has ${String(number)}; use whole numbers of 0 or more`);
}

/**
 * Returns the numbers of the partitions to read in a topic with `count` partitions.
 *
 * @throws QuireError PARTITION_NOT_FOUND
 */
export function partitionsToRead(
  topic: string,
  count: number,
  partitions: ReadOptions["partitions"],
): readonly number[] {
  const missing = partitions?.find((partition) => partition >= count);
  if (missing !== undefined) throw partitionNotFound(topic, missing, count);
  return partitions === undefined
    ? Array.from({ length: count }, (_, partition) => partition)
    : [...new Set(partitions)];
}

/** Returns the start time in milliseconds since 1970, or undefined if `from` is not a time. */
export function startTimeOf(from: ReadFrom | undefined): number | undefined {
  if (from instanceof Date) return Math.max(0, from.getTime());
  return typeof from === "object" && "timestampMs" in from ? from.timestampMs : undefined;
}
