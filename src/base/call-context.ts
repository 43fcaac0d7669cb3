import type { CredentialKind, Permissions } from "./access/access.ts";
import type { SubscriptionLog } from "./connections/subscription-log.ts";
import type { Clock } from "./ports.ts";
import type { ClientLane } from "./scheduler/scheduler.ts";

/** The client that made a call, or the broker itself for its own calls. */
export interface Caller {
  /** The authenticated name of the caller; undefined for an anonymous caller. */
  readonly principal: string | undefined;
  /** The kind of credentials with which the caller has logged in. Absent for an anonymous caller. */
  readonly credential?: CredentialKind;
  /**
   * The roles that the caller's JWT names, or the role of its fleet. The roles of stored users are in the cluster
   * metadata.
   */
  readonly roles?: readonly string[];
  /** Present if the JWT does not list all roles of the caller. The denials of every role of JWTs then apply. */
  readonly hasUnknownRoles?: true;
  /** The `subjectKey` of the certificate with which the caller has logged in. */
  readonly subject?: string;
  /**
   * The name that a client with a login gives itself, for the audit log. Nobody checks it. The console names the
   * address of its browser here.
   */
  readonly clientId?: string;
  /** The caller's `host:port`, as seen by the broker that received the call first. Empty for a broker's own calls. */
  readonly address: string;
}

/** The caller, the deadline and the cancellation of a request. Every request handler receives them. */
export interface CallContext {
  /** The original caller, even if another broker forwarded the request. */
  readonly caller: Caller;
  /** Absent if the caller may do everything. */
  readonly permissions?: Permissions | undefined;
  /**
   * The subscriptions of the caller's connection. Absent for a forwarded request, and for the calls of a broker itself.
   */
  readonly subscriptions?: SubscriptionLog | undefined;
  /** The lane of the caller's connection. Absent for the calls of a broker itself: see `Scheduler.of`. */
  readonly lane?: ClientLane | undefined;
  /**
   * Whether another broker forwarded the request. This broker answers or refuses a forwarded request, and never
   * forwards it again.
   */
  readonly forwarded: boolean;
  /** Aborted when the call ends, for example because the caller cancels it or its deadline has passed. */
  readonly signal: AbortSignal;
  /** Returns the milliseconds until the deadline, at least 0. Infinity for a stream. */
  remainingMs(): number;
}

/** Whether a list for the caller may contain a topic or a group. */
export const maySee = ({ permissions }: CallContext, resource: "topic" | "group", name: string): boolean =>
  permissions?.allows({ operation: "describe", resource, name }) ?? true;

/**
 * Returns the context of a request that this broker makes for itself. Without `signal`, the request cannot be
 * cancelled.
 */
export const ownCall = (
  remainingMs: () => number,
  signal: AbortSignal = new AbortController().signal,
): CallContext => ({
  caller: { principal: undefined, address: "" },
  forwarded: false,
  signal,
  remainingMs,
});

/** Starts a countdown from `timeoutMs`. The returned function gives the remaining milliseconds, at least 0. */
export function countdown(clock: Clock, timeoutMs: number): () => number {
  const endMs = clock.monotonicMs() + timeoutMs;
  return () => Math.max(0, endMs - clock.monotonicMs());
}
