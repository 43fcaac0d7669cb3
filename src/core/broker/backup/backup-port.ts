/** The interface of the data plane for backups and restores. backup.proto describes the requests. */
import type { CopiedBatch } from "../../../base/records/copied-batch.ts";
import type { CopyTarget } from "../copies/copies-port.ts";
import type { FinishedJobs } from "../queues/state/queue-steps.ts";
import type { DetailsPage } from "./details/details-page.ts";

export interface Backup {
  capture(at: CopyTarget, choice?: { readonly withHalfMessages?: boolean }): Promise<CapturedPartition>;
  export(at: CopyTarget, range: ExportRange & { readonly carried: boolean }, signal: AbortSignal): Promise<Exported>;
  captureJobs(
    group: number,
    partition: number,
    from: number,
    choice?: { readonly withoutDeadLetters?: boolean },
  ): Promise<CapturedJobs>;
  restoreJobs(group: number, partition: number, jobs: FinishedJobs): Promise<void>;
  indexAttached(at: CopyTarget, offset: number, signal: AbortSignal): Promise<Indexed>;
  exportDetails(at: CopyTarget, request: DetailsRead): Promise<ExportedDetails>;
  importDetails(at: CopyTarget, request: DetailsWrite): Promise<void>;
}

export interface CapturedJobs extends FinishedJobs {
  /** The beginning of the next page, or 0. */
  readonly next: number;
}

export interface CapturedPartition {
  readonly startOffset: number;
  readonly endOffset: number;
  readonly open: readonly { readonly from: number; readonly to: number }[];
  readonly groups: readonly { readonly group: string; readonly offset: number }[];
  readonly hasTransactions: boolean;
  readonly hasCarriedRecords: boolean;
  readonly hasHiddenJobs: boolean;
  readonly hasJobDetails: boolean;
  readonly hasNamedProducers?: boolean;
  readonly halfCapture?: number;
  readonly attached?: { readonly endOffset: number; readonly clusterId: string; readonly readOnly: boolean };
}

export interface ExportRange {
  readonly offset: number;
  readonly endOffset: number;
  readonly withHidden?: boolean;
}

export interface ExportedBatch {
  readonly batch: CopiedBatch;
  readonly term: number;
  readonly acceptedMs: number;
  readonly producerId: number;
  readonly epoch: number;
}

export interface Exported {
  readonly batches: readonly ExportedBatch[];
  readonly nextOffset: number;
  readonly compactedOffset?: number;
  readonly replacingOffset?: number;
}

export interface Indexed {
  readonly nextOffset: number;
  readonly committedHalfMessages: readonly string[];
}

export interface DetailsRead {
  readonly groups: readonly string[];
  readonly cursor: Buffer;
  readonly endOffset: number;
}

export interface ExportedDetails {
  readonly details: Buffer;
  /** A page of its own. */
  readonly postponements: Buffer;
  readonly cursor: Buffer;
  readonly hasMore: boolean;
  readonly mayLackEnds: boolean;
  readonly linkedTopics: readonly string[];
}

export interface DetailsWrite {
  readonly page: DetailsPage;
  readonly groups: readonly string[];
  readonly renames: ReadonlyMap<string, string>;
}
