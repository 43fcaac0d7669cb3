/** Records before they are encoded, and the request that appends their batch. */
import type { BatchJob, JobOptions } from "../../base/queues/job-options.ts";
import type { AcksName } from "../../base/records/record-batch.ts";
import type { OfferedBatch, ProduceResult } from "../../core/broker/data-plane-port.ts";
import type { TopicPartition } from "../../core/cluster/view.ts";

/** A record before it is encoded into a batch. */
export interface PlainRecord {
  readonly key?: Buffer;
  readonly value?: Buffer;
  readonly headers: readonly { readonly key: string; readonly value: Buffer }[];
  /** In milliseconds since 1970. If absent, the record gets the time of the append. */
  readonly timestampMs?: number;
  readonly job?: JobOptions | null;
}

/** The records of one request that go to the same partition. */
export interface PartitionRecords {
  readonly partition: number;
  /** The positions of the records in the request. */
  readonly positions: readonly number[];
  readonly records: readonly PlainRecord[];
  /** Set if a key or a job id has chosen the partition. See `ProduceRequest`. */
  readonly routedBy?: number | undefined;
}

export interface PartitionAppend extends TopicPartition {
  /** See `ProduceRequest`. Default: the id in this broker's view at each attempt. */
  readonly topicId?: string | undefined;
  /** See `ProduceRequest`. */
  readonly routedBy?: number | undefined;
  readonly acks: AcksName;
  readonly batch: OfferedBatch;
  /** The records of `batch` before they were encoded. A forwarded request contains them instead of the batch. */
  readonly records: readonly PlainRecord[];
  readonly isTransactional?: boolean;
}

/**
 * The offset of the first record, and the number of replicas that are known to have the records on disk. With
 * `acks=none`, these are -1 and 0.
 */
export type WrittenRecords = Pick<ProduceResult, "baseOffset" | "replicasOnDisk" | "duplicates" | "participant">;

export const jobsOf = (records: readonly PlainRecord[]): BatchJob[] =>
  records.flatMap(({ job }, position) => (job == null ? [] : [{ position, options: job }]));
