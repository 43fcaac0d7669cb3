import type { QuireError } from "../../base/errors.ts";
import { MIB } from "../../base/limits.ts";
import { checkNames, checkNumber, type NumberOption, refuse } from "../options/option-checks.ts";
import type { ReceivedRecord } from "../read/received-record.ts";

export interface TableOptions {
  /**
   * The maximum size of the table in bytes: its keys and serialized values, and 200 bytes for each key. A table that
   * outgrows it ends with TABLE_FULL. 1 KiB to 2 GiB; default 256 MiB.
   */
  readonly bytesMax?: number;
  /**
   * Called for a record whose key is not UTF-8 or whose value the serializer refuses. Such a value removes its key from
   * the table. If the function throws, the table ends with that error. Default: a warning in the log. It is also called
   * for a value that does not fit the schema, and then replaces `onInvalid` of the topic.
   */
  readonly onInvalid?: (error: QuireError, record: ReceivedRecord<unknown>) => void;
  /** The time limit in milliseconds for reading the present records. Default: 5 minutes. */
  readonly timeoutMs?: number;
  /** Cancels the call, which then rejects with the signal's reason. It has no effect on a table that was returned. */
  readonly signal?: AbortSignal;
}

/** With the overhead of each key, the maximum keeps a table below the 2^24 entries that a `Map` can have. */
const BYTES_MAX: NumberOption = { value: 256 * MIB, min: 1_024, max: 2_048 * MIB };
const TIMEOUT_MS: NumberOption = { value: 300_000, min: 1, max: 2 ** 31 - 1 };

/** A timer with a longer or invalid delay would fire at once. @throws QuireError INVALID_SETTING @internal */
export function checkTimeout(timeoutMs: number | undefined): void {
  if (timeoutMs !== undefined) checkNumber("timeoutMs", timeoutMs, TIMEOUT_MS);
}

/** @throws QuireError INVALID_SETTING @internal */
export function resolveTableOptions(
  options: TableOptions,
): TableOptions & { readonly bytesMax: number; readonly timeoutMs: number } {
  checkNames("table", options, ["bytesMax", "onInvalid", "timeoutMs", "signal"]);
  const { bytesMax = BYTES_MAX.value, timeoutMs = TIMEOUT_MS.value, onInvalid } = options;
  if (onInvalid !== undefined && typeof onInvalid !== "function") refuse("onInvalid", "onInvalid must be a function");
  return {
    ...options,
    bytesMax: checkNumber("bytesMax", bytesMax, BYTES_MAX),
    timeoutMs: checkNumber("timeoutMs", timeoutMs, TIMEOUT_MS),
  };
}
