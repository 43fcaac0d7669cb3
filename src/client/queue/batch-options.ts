import { checkNames, checkNumber, refuse } from "../options/option-checks.ts";
import {
  CONCURRENCY_MAX,
  type ResolvedWorkOptions,
  resolveWorkOptions,
  WORK_NAMES,
  type WorkOptions,
} from "./work-options.ts";

/** `concurrency` counts batches. The limits of the group count jobs. */
export interface WorkBatchesOptions extends WorkOptions {
  /** The maximum number of jobs in a batch. 1 to 10,000; default 100. */
  readonly batchSize?: number;
  /**
   * The time in milliseconds for which a free worker waits for more jobs before it runs a smaller batch. 0 to 60,000;
   * default 100.
   */
  readonly batchWaitMs?: number;
}

/** @internal */
export interface BatchShape {
  readonly size: number;
  readonly waitMs: number;
  /** The number of batches that run at the same time. */
  readonly slots: number;
}

const SIZE = { value: 100, min: 1, max: 10_000 };
const WAIT_MS = { value: 100, min: 0, max: 60_000 };

/** The `concurrency` of the result counts jobs. @throws QuireError INVALID_NAME, INVALID_SETTING @internal */
export function resolveBatchOptions(
  topic: string,
  group: string,
  given: WorkBatchesOptions,
): ResolvedWorkOptions & { readonly batch: BatchShape } {
  checkNames("workBatches", given, ["batchSize", "batchWaitMs", ...WORK_NAMES]);
  const { batchSize = SIZE.value, batchWaitMs = WAIT_MS.value, ...others } = given;
  const options = resolveWorkOptions(topic, group, others);
  const batch = {
    size: checkNumber("batchSize", batchSize, SIZE),
    waitMs: checkNumber("batchWaitMs", batchWaitMs, WAIT_MS),
    slots: options.concurrency,
  };
  const concurrency = batch.size * batch.slots;
  if (concurrency > CONCURRENCY_MAX)
    refuse(
      "concurrency",
      `concurrency times batchSize is ${concurrency} jobs; the limit is ${CONCURRENCY_MAX}: lower one of them`,
    );
  return { ...options, concurrency, batch };
}
