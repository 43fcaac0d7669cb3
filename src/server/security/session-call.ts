import type { Operation, Permission, Resource } from "../../base/access/access.ts";
import type { CallContext } from "../../base/call-context.ts";
import type { QuireError } from "../../base/errors.ts";
import type { Usage } from "./quotas/meter.ts";
import type { Outflow } from "./quotas/outflow.ts";
import type { Rate } from "./quotas/precedence.ts";

/**
 * A request or a stream of a client that has logged in, in any protocol. All members are own properties that need no
 * `this`, so `{ ...call, remainingMs }` is the same call with another deadline.
 */
export interface SessionCall extends CallContext, CallAccess, CallQuota {
  /** Writes an administrative change to the audit log. @param outcome `OK`, or the reason of the error */
  auditChange(object: object, outcome: string): void;
}

/**
 * The checks of a call. Each asks the controller for new rules and writes the audit log before it refuses.
 * `permissions?.allows` does neither.
 */
export interface CallAccess {
  /** The name is empty for the cluster. */
  may(operation: Operation, resource: Resource, name: string): Promise<boolean>;
  /**
   * Returns undefined if the caller has the permissions. Otherwise the promise resolves if a new rule grants them, or
   * rejects with PERMISSION_DENIED.
   */
  require(needed: readonly Permission[]): Promise<void> | undefined;
  /**
   * Calls `withdrawn` once, when a change of the rules denies one of the permissions. The watch ends with the call, or
   * with the returned function.
   */
  whenWithdrawn(needed: readonly Permission[], withdrawn: (refusal: QuireError) => void): () => void;
}

export interface CallQuota {
  /** Whether a quota limits a rate of the caller at present. If not, the work need not be measured. */
  isLimited(): boolean;
  /** Returns the caller's lowest limit of a rate, or Infinity. */
  perSecond(rate: Rate): number;
  /**
   * Counts work, and returns undefined if it may be done now. Otherwise the promise resolves at its turn, or rejects
   * with the reason of the call's signal. The waiting work stays in memory, so read no further requests of the client
   * meanwhile.
   */
  turn(usage: Usage): Promise<void> | undefined;
  /** Counts work without waiting. The debt delays later work. */
  charge(usage: Usage): void;
  /**
   * Paces records that the client has not requested one by one. `opened` follows each `isOpen` that returned false.
   * Close the outflow when it is no longer used.
   */
  outflow(opened: () => void): CallOutflow;
}

export type CallOutflow = Pick<Outflow, "bytesMax" | "recordsMax" | "isOpen" | "sent" | "close">;
