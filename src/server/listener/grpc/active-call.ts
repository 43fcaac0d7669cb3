import { setMaxListeners } from "node:events";
import type { Metadata } from "@grpc/grpc-js";
import type { CallContext } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import { connectionOf } from "../../../wire/server/call-connection.ts";
import type { ConnectionSecurity } from "../../../wire/tls/connection-security.ts";
import type { ArrivingCall } from "../../../wire/transport.ts";
import { FULL_ACCESS } from "../../security/authorizer.ts";
import { NO_QUOTA } from "../../security/quotas/call-quota.ts";
import type { SessionCall } from "../../security/session-call.ts";
import type { ClientConnection } from "../connections/client-connection.ts";
import type { StreamQuota } from "./stream-quota.ts";

/**
 * A function that runs for every call, unary or stream, before the handler of the call. It may throw a `QuireError` to
 * refuse the call, return a promise to delay it, and use `ActiveCall.onEnd` to learn how the call ends.
 */
export type CallStep = (call: ActiveCall) => void | Promise<void>;

export interface ActiveCallOptions {
  readonly isStream: boolean;
  readonly request?: unknown;
  readonly remainingMs: () => number;
}

const UNGUARDED: Omit<SessionCall, keyof CallContext> = { ...FULL_ACCESS, ...NO_QUOTA, auditChange() {} };

/** The state of one call, from its arrival to its end. Every step of the pipeline receives it. */
export class ActiveCall {
  /** The path of the method, for example `/quire.v1.ProduceService/Append`. */
  readonly method: string;
  readonly isStream: boolean;
  readonly headers: Metadata;
  /**
   * The request of a unary call or a server stream. Undefined for a bidirectional stream. An `UndecodedRequest` before
   * the step `decodeRequest`.
   */
  request: unknown;
  /** The context for the handler. A step may replace it, for example to add the caller's identity. */
  context: CallContext;
  /** The name that the client gives itself, if its protocol has a header of its own for it. See `clientIdOf`. */
  clientId: string | undefined;
  /** The response of a unary call, for the listeners of its end. */
  answer: unknown;
  /** A step may set this to delay or refuse the response of a unary call. */
  beforeAnswer: ((answer: unknown) => Promise<void> | undefined) | undefined;
  /**
   * A step may set this to delay a message of a bidirectional stream, and with it all later ones. The promise must not
   * reject.
   */
  beforeMessage: ((message: unknown) => Promise<void> | undefined) | undefined;
  /** The quotas of a stream, if a step has set them. */
  quota: StreamQuota | undefined;
  /** The members of `session` that the steps have set. */
  guards: Partial<SessionCall> | undefined;
  /** Counts the messages of a stream, if a step has set it. */
  listedConnection: Pick<ClientConnection, "countRequest"> | undefined;
  readonly #call: ArrivingCall;
  readonly #ended = new AbortController();
  readonly #endListeners: ((error: QuireError | undefined) => void)[] = [];
  #hasEnded = false;

  constructor(call: ArrivingCall, { isStream, request, remainingMs }: ActiveCallOptions) {
    this.#call = call;
    this.method = call.getPath();
    this.isStream = isStream;
    this.request = request;
    this.headers = call.metadata;
    const { signal } = this.#ended;
    // Without this, Node would warn of a memory leak, because every partition of a request may add a listener.
    setMaxListeners(0, signal);
    this.context = {
      caller: { principal: undefined, address: call.getPeer() },
      permissions: undefined,
      subscriptions: undefined,
      lane: undefined,
      forwarded: false,
      signal,
      remainingMs,
    };
  }

  /**
   * The connection on which the call has arrived. For a forwarded request, this is the connection of the broker that
   * forwards it.
   */
  get connection(): ConnectionSecurity {
    return connectionOf(this.headers);
  }

  /** The call for functions that check permissions and charge quotas themselves. Read it after the last step. */
  get session(): SessionCall {
    return { ...UNGUARDED, ...this.guards, ...this.context };
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Sends the response headers. grpc-js ignores all but the first. */
  sendHeaders(headers: Metadata): void {
    this.#call.sendMetadata(headers);
  }

  /**
   * Calls `listener` once, when the call ends. The argument is the error with which the call has ended, or undefined
   * after a success.
   */
  onEnd(listener: (error: QuireError | undefined) => void): void {
    this.#endListeners.push(listener);
  }

  /** Ends the call after the client has cancelled it, the connection is lost, or the client's deadline has passed. */
  cancel(): void {
    if (!this.#hasEnded) this.end(new QuireError("CANCELLED", "the call was cancelled by its caller"));
  }

  /** Ends the call, with OK or with an error. Does nothing if the call has already ended. */
  end(error?: QuireError): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#ended.abort(error ?? callEnded);
    for (const listener of this.#endListeners) listener(error);
  }
}

/**
 * The reason with which the signal is aborted after a success. The abort stops work that the handler has started and
 * not awaited.
 */
const callEnded = new QuireError("CANCELLED", "the call has ended");
