/** What a descendant asks an ancestor about the job ids before its fence. */
import type { TransactionId } from "../../../../base/transaction-id.ts";
import type { KnownJobId } from "../state/job-ids.ts";

/** In place of the id of a group, in a partition without groups. */
export const NO_GROUP = 0;

export interface IdRequests {
  ids(request: IdsQuestion): IdsAnswer;
  /** Returns when the jobs at these offsets are replaced. */
  replace(request: { readonly offsets: readonly number[] }): null;
}

export interface IdsQuestion {
  readonly fence: number;
  readonly ids: readonly (readonly [jobId: string, isUnique: boolean])[];
  readonly wantsRemaining: boolean;
}

export interface IdsAnswer {
  /** One for each id of the question; null if no record before the fence has it. */
  readonly ids: readonly (DescribedId | null)[];
  /** The first hash of each id before the fence that still matters. Absent if not wanted, or if there are too many. */
  readonly remaining?: readonly number[] | undefined;
}

/** `offset` and `uniqueUntilMs` are those of the newest record. */
export interface DescribedId extends KnownJobId {
  /** The open transaction that locks the id. */
  readonly owner?: (TransactionId & { readonly sinceMs: number }) | undefined;
  /** Set if that transaction replaces the jobs of older ancestors. */
  readonly replacesOlder?: boolean | undefined;
  /** Whether a worker has the newest record. */
  readonly isRunning: boolean;
  /** The records that some group may still run. */
  readonly namesakes: readonly number[];
  /** For a unique id: all groups, each with the job that holds the id there. */
  readonly holders: readonly (readonly [group: number, offset: number | null])[];
}

export interface InheritedId extends DescribedId {
  readonly partition: number;
}

/** By job id, the nearest ancestor first. */
export type InheritedIds = ReadonlyMap<string, readonly InheritedId[]>;
