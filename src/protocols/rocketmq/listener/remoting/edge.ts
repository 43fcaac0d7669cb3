/** What the handlers of Remoting requests get from the listener. */
import type { Logger, Metrics } from "../../../../base/ports.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import type { RocketmqRouting } from "../../service/rocketmq-routing.ts";
import type { RocketmqSettings } from "../edge.ts";
import type { Answer, Command, Fields } from "./command.ts";
import type { Cursors } from "./consume/cursors.ts";
import type { MemberNotices } from "./consume/member-notices.ts";
import type { StartOffsets } from "./consume/start-offsets.ts";

/** One object for each broker. */
export interface RemotingEdge {
  readonly routing: RocketmqRouting;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly settings: RocketmqSettings;
  /** The advertised `host:port`. */
  readonly address: string;
  /** That address in the 8 bytes that messages and their ids have for it; zeros if unknown. A lookup changes them. */
  readonly storeHost: Buffer;
  /** Aborted when the listener has stopped. */
  readonly stopped: AbortSignal;
  readonly cursors: Cursors;
  readonly memberNotices: MemberNotices;
  readonly startOffsets: StartOffsets;
}

/** The connection of a client. A client uses one for all its producers and consumers. */
export interface Peer {
  /** The client's `host:port`. */
  readonly address: string;
  /** The broker's end of the connection, in the form of `storeHost`. Undefined unless it is an IPv4 address. */
  readonly localHost: Buffer | undefined;
  /** Those of the latest request. */
  readonly version: number;
  readonly language: string;
  /** The name in the list of connections and for quotas. Empty until a heartbeat has set it. */
  clientId: string;
  /** Whether many answers are unsent. A long poll should then answer without messages. */
  readonly isLagging: boolean;
  /** Starts no further request of this connection until the promise settles. */
  hold(until: Promise<unknown> | undefined): void;
  /** Aborted when the connection is closed and all its handlers have ended. */
  readonly closed: AbortSignal;
  /** Sends a one-way command. Drops it and returns false if the client lags or has gone. */
  send(code: number, fields: Fields, body?: Buffer): boolean;
  /**
   * Calls `closed` once, when the connection is closed and all its handlers have ended. `isByClient` is false if the
   * broker has closed it, for example because it stops. Returns a function that cancels the call.
   */
  onClose(closed: (isByClient: boolean) => void): () => void;
  /** Returns this connection's value of a factory, which is called at the first use. */
  state<State>(create: (peer: Peer) => State): State;
  /**
   * Begins a call without a deadline, for work that spans requests. The default signal ends with the connection.
   *
   * @throws QuireError if the login has ended
   */
  openCall(name: string, signal?: AbortSignal): SessionCall;
}

/**
 * The call has passed the login, and the handler checks permissions. The handlers of a connection start in the order of
 * its requests, unless one waits for its quota, and run concurrently. The call's signal is that of the connection, and
 * no timer ends the call: a handler that waits observes `remainingMs`.
 *
 * @throws RemotingRefusal, QuireError
 */
export type Handler = (edge: RemotingEdge, command: Command, call: SessionCall, peer: Peer) => Promise<Answer>;

export interface HandlerRow {
  /** The method in metrics and in the audit log. */
  readonly name: string;
  readonly handle: Handler;
  /**
   * By default, a request waits for the quota of requests. With `counts`, it is only counted, because a client that
   * waits would lose its membership or its locks. With `own`, the handler charges the quotas.
   */
  readonly quota?: "counts" | "own";
  /** Whether the call's signal outlasts the connection, because clients send the request one-way and then close. */
  readonly outlivesClient?: boolean;
  /**
   * Whether an error is only logged and gets no answer, because clients would take the answer for a fact. A text limits
   * this to the clients of one language. A `FinalRefusal` is logged and answered.
   */
  readonly failsSilently?: boolean | "GO";
  /** Whether a refusal is also logged, because a consumer repeats the request without telling its program. */
  readonly logsRefusal?: (command: Command) => boolean;
  /**
   * Whether the request waits for messages. Such requests have a limit of their own, because a consumer has one for
   * each queue, and they must not keep out its heartbeats and locks.
   */
  readonly isLongPoll?: boolean;
  /** Default: 30 s. */
  readonly timeoutMs?: number;
}
