import type { QuireError } from "../../../base/errors.ts";
import type { BatchJob, JobOptions } from "../../../base/queues/job-options.ts";

export interface KeyedRecord {
  readonly topic: string;
  readonly key: Buffer | undefined;
  readonly nowMs: number;
}

export interface BatchWithJobs {
  readonly topic: string;
  readonly batch: { readonly compression: number; readonly recordCount: number; readonly body: Buffer };
  readonly jobs?: readonly BatchJob[] | undefined;
}

/**
 * The subscribers of a protocol such as MQTT. They get records in the order of their partition, so they can obey an
 * expiry, but no delay or priority.
 */
export interface Subscribers {
  /** Whether subscribers may get records of the topic. It then refuses records whose options they would ignore. */
  reads(topic: string): boolean;
  /** Returns the refusal of a record whose delay or priority subscribers would ignore. */
  orderRefusal(record: KeyedRecord, options: JobOptions): QuireError | undefined;
  /**
   * Like `orderRefusal`, for a batch of a guarded topic that has passed `checkBatch`.
   *
   * @throws QuireError CORRUPT_BATCH, NOT_READY
   */
  batchRefusal(request: BatchWithJobs, nowMs: number): QuireError | undefined;
}

export const changesOrder = ({ priority, delayMs, deliverAtMs }: JobOptions, nowMs: number): boolean =>
  priority > 0 || delayMs > 0 || deliverAtMs > nowMs;
