/**
 * The requests that copy partitions with their offsets. copy.proto describes the fields, which have the same names
 * here.
 */
import type { CopiedBatch, QueuePosition } from "../../../base/records/copied-batch.ts";
import type { TopicPartition } from "../../cluster/view.ts";

export interface CopyTarget extends TopicPartition {
  /** Empty for whichever topic has the name. */
  readonly topicId: string;
}

export interface CopyRead extends CopyTarget {
  readonly offset: number;
  readonly maxBytes: number;
  readonly maxWaitMs: number;
  readonly withQueuePositions: boolean;
  readonly withHidden?: boolean;
  readonly replacedRangesMax?: number;
}

export interface CopyReadResult {
  readonly batches: readonly CopiedBatch[];
  readonly nextOffset: number;
  readonly logStartOffset: number;
  readonly endOffset: number;
  readonly compactedOffset?: number | undefined;
  readonly origins: readonly string[];
  readonly queuePositions: readonly QueuePosition[];
  /** See `replacedJobsOf`. */
  readonly replacedJobs?: readonly number[];
}

/** The offsets rise: `expectedEndOffset`, those of the batches, `endOffset`. */
export interface CopyWrite extends CopyTarget {
  readonly origins: readonly string[];
  readonly expectedEndOffset: number | undefined;
  readonly batches: readonly CopiedBatch[];
  readonly endOffset: number;
  readonly logStartOffset: number;
  readonly queuePositions: readonly QueuePosition[];
  readonly expireBefore: number;
  readonly milestone?: string;
}

export interface CopyWriteResult {
  readonly endOffset: number;
  readonly logStartOffset: number;
}

export interface Copies {
  readCopy(request: CopyRead, signal: AbortSignal): Promise<CopyReadResult>;
  /** @throws QuireError END_OFFSET_MISMATCH, NOT_A_COPY, and the errors of `DataPlane.produce` */
  writeCopy(request: CopyWrite, timeoutMs: number): Promise<CopyWriteResult>;
}
