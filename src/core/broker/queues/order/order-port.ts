import type { Descendant } from "../state/order-steps.ts";

/**
 * A descendant asks an ancestor which of its keys it must leave alone. Sets of keys are encoded as by `KeySet`.
 *
 * The descendant asks because a message that the ancestor sent by itself could reach a later leader after it has become
 * wrong. Both send whole sets and no differences, so a lost message needs no repair.
 */
export interface HeldKeysRequest {
  readonly group: number;
  readonly descendant: Descendant;
  /**
   * The last answer, which the descendant obeys. `busy` has those of its keys whose jobs have begun in the descendant,
   * or precede a late job.
   */
  readonly obeyed?: { readonly version: string; readonly busy: string } | undefined;
  /** The ancestor waits up to this time for a change. */
  readonly waitMs: number;
}

/** The descendant may still run the jobs of this held key that were ready before this time. */
export type LateKey = readonly [hash: number, sinceMs: number];

export type HeldKeysAnswer =
  /** The ancestor has neither a job nor a dead letter before the fence, and never will. */
  | "passed"
  | {
      readonly version: string;
      /** Absent if the descendant obeys this version already. */
      readonly held?: string;
      /** Both come with `held`, unless they are empty. */
      readonly late?: readonly LateKey[];
      /**
       * The held keys whose next jobs wait for a late job of an older partition. If all keys are held, its absence
       * means all of them.
       */
      readonly stuck?: string;
      /** The number of unfinished jobs before the fence. */
      readonly remaining: number;
    };

export interface HasPassedRequest {
  readonly group: number;
  readonly ancestor: number;
}

export interface DueJobsRequest {
  readonly group: number;
  readonly fence: number;
}

/** The unfinished jobs before a fence, without those that are not due or are becoming dead letters. */
export interface DueJobs {
  readonly waiting: number;
  readonly running: number;
  /** See `ConsumerRules.isSerial`. */
  readonly isSerial?: boolean;
}

export interface OrderRequests {
  "due-jobs"(request: DueJobsRequest): DueJobs;
  "held-keys"(request: HeldKeysRequest): HeldKeysAnswer;
  /** Whether a descendant has got the answer `passed`, and therefore asks no more. */
  "has-passed"(request: HasPassedRequest): boolean;
}
