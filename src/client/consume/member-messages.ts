/**
 * The messages between consumers and the host of their group members. The host may run in another thread, so the
 * messages are plain data that structured cloning can copy.
 */

import { isReason, QuireError } from "../../base/errors.ts";
import type { Filter } from "../../base/filters/filter.ts";
import type { ClientTls } from "../../wire/channel/client-tls.ts";
import type { JoinRequestEnter, OwnedPartitionMessage } from "../../wire/generated/messages.ts";
import type { ClientOptions } from "../options/connect-options.ts";

export type MemberOptions = Pick<
  ClientOptions,
  "keepaliveTimeMs" | "keepaliveTimeoutMs" | "retryDelayMsMin" | "retryDelayMsMax" | "silenceMs" | "stallMs"
> &
  Partial<Pick<ClientOptions, "direct" | "brokers">>;

/** The host cannot call the program's function for a secret. It gets the values from the client's thread. */
export interface MemberSecurity {
  readonly tls: ClientTls | undefined;
  /** Undefined for a client without a secret. */
  readonly login: { readonly isRenewable: boolean } | undefined;
  readonly clientId: string;
}

/** The parameters with which a consumer joins its group. */
export type MemberPlan = Omit<JoinRequestEnter, "holding" | "filter"> & {
  readonly filter?: Filter | undefined;
  /**
   * The member leaves the group if handler calls are running, but no handler call has started or ended for this time.
   */
  readonly progressTimeoutMs: number;
};

/**
 * A worker of a queue group, whose leases the host renews while the client's thread is blocked, for at most
 * `blockedMsMax`.
 */
export interface RenewalPlan {
  readonly queueId: number;
  readonly workerId: string;
  readonly leaseMs: number;
  readonly blockedMsMax: number;
}

export type MemberHostMessage =
  /** Sets the options that all members share. This is always the first message. */
  | { readonly type: "start"; readonly options: MemberOptions; readonly security?: MemberSecurity }
  /**
   * The header `authorization`. Sent after each change, so that the host has it while the client's thread is blocked,
   * and as the answer to `credential-needed`.
   */
  | { readonly type: "credential"; readonly header: string }
  | { readonly type: "credential-failed"; readonly message: string }
  /**
   * The addresses of the known brokers. A member without a known coordinator tries them in this order, beginning with a
   * random one. `down` has those that the metadata reports as down, and `silent` those of them that have also failed a
   * health check.
   */
  | {
      readonly type: "addresses";
      readonly addresses: readonly string[];
      readonly down: readonly string[];
      readonly silent: readonly string[];
    }
  /**
   * Starts a member. `owned` has the partitions of a member that moves from another host. `activity` is the memory of a
   * `HandlerActivity`.
   */
  | {
      readonly type: "join";
      readonly id: number;
      readonly plan: MemberPlan;
      readonly owned: readonly OwnedPartitionMessage[];
      readonly activity: Int32Array;
    }
  /**
   * The partitions that the consumer owns. `stream` and `version` identify the newest assignment that it has applied.
   */
  | {
      readonly type: "owned";
      readonly id: number;
      readonly stream: number;
      readonly version: number;
      readonly partitions: readonly OwnedPartitionMessage[];
    }
  | { readonly type: "leave"; readonly id: number }
  /** Answered with `renewing`. */
  | { readonly type: "renew"; readonly plan: RenewalPlan }
  | { readonly type: "stop-renewing"; readonly workerId: string }
  /** The event loop of the client's thread runs. */
  | { readonly type: "alive" };

export type HostEvent =
  | MemberEvent
  | { readonly type: "renewing"; readonly workerId: string }
  /** `refused` is the last header, if a broker has refused it. */
  | { readonly type: "credential-needed"; readonly refused: string | undefined };

export type MemberEvent =
  /**
   * The group has accepted the member. `hasBegun` is true if the start offsets that the member requested are committed.
   * If so, a partition without a committed offset was created later.
   */
  | {
      readonly type: "joined";
      readonly id: number;
      readonly coordinatorNodeId: number;
      readonly sessionTimeoutMs: number;
      readonly hasBegun: boolean;
    }
  /**
   * The complete assignment of the member. `stream` is the number of the member's stream to a coordinator. `version`
   * increases within a stream.
   */
  | {
      readonly type: "assignment";
      readonly id: number;
      readonly stream: number;
      readonly version: number;
      readonly partitions: readonly OwnedPartitionMessage[];
    }
  /**
   * The session of the member has expired, and other members can own its partitions now. The member joins again
   * automatically.
   */
  | { readonly type: "fenced"; readonly id: number; readonly error: ErrorMessage }
  /**
   * The stream to the coordinator has ended or could not be opened. The member tries again, and keeps its partitions
   * until its session expires.
   */
  | { readonly type: "disconnected"; readonly id: number; readonly address: string; readonly error: ErrorMessage }
  /** The member has ended and does not join again. `error` is undefined if the consumer has asked to leave. */
  | { readonly type: "ended"; readonly id: number; readonly error: ErrorMessage | undefined };

export interface ErrorMessage {
  readonly reason: string;
  readonly message: string;
  readonly details: Readonly<Record<string, string | number>>;
}

export const toErrorMessage = ({ reason, message, details }: QuireError): ErrorMessage => ({
  reason,
  message,
  details,
});

export const fromErrorMessage = ({ reason, message, details }: ErrorMessage): QuireError =>
  new QuireError(isReason(reason) ? reason : "INTERNAL", message, { details });

/** Runs the group members of one client. */
export interface MemberHost {
  post(message: MemberHostMessage): void;
  close(): void;
}

/**
 * Starts a `MemberHost`.
 *
 * @param onFailure called if the host cannot start or ends unexpectedly; its members then stop
 */
export type StartMemberHost = (onEvent: (event: HostEvent) => void, onFailure: (error: unknown) => void) => MemberHost;
