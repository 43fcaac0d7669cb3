import { type Caller, countdown } from "../../base/call-context.ts";
import type { QuireError } from "../../base/errors.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Clock } from "../../base/ports.ts";
import type { ClientLane } from "../../base/scheduler/scheduler.ts";
import type { ListenerSecurity } from "../../base/settings/listener-security.ts";
import type { ConnectionSecurity } from "../../wire/tls/connection-security.ts";
import { changeEvent } from "../security/audit.ts";
import { callerOf, type Login } from "../security/logins/login.ts";
import { boundedClientId, type LoginMessages } from "../security/logins/login-policy.ts";
import type { SessionCall } from "../security/session-call.ts";
import type { ClientGuards } from "./client-guards.ts";
import type { AcceptedConnection, ClientConnection } from "./connections/client-connection.ts";
import { LazyAbort } from "./lazy-abort.ts";
import type { FleetSettings } from "./listener-limits.ts";
import { LongLivedCall } from "./long-lived-call.ts";
import { SessionLogin } from "./session-login.ts";
import { SessionQuota } from "./session-quota.ts";

export interface ClientSessionOptions {
  /** The name of the protocol, which begins the names of its methods in the audit log. */
  readonly protocol: string;
  readonly messages: LoginMessages;
  /** The client's `host:port`. */
  readonly address: string;
  readonly security: ConnectionSecurity;
  readonly fleet?: FleetSettings | undefined;
  readonly ownSecurity?: ListenerSecurity | undefined;
  /** Closes the connection at once, because its login was revoked or has expired. */
  disconnect(why: QuireError): void;
  /** Puts the connection into the list of connections. */
  readonly listing: Pick<AcceptedConnection, "traffic" | "close">;
}

export interface CallOptions {
  /** The name that the client gives itself. Empty if it names none. */
  readonly clientId: string;
  /** Infinity for a subscription. No timer ends the call. */
  readonly timeoutMs: number;
  /** Default: that of the session. */
  readonly signal?: AbortSignal;
}

/**
 * The login, permissions, quotas and audit lines of one connection, in any protocol that logs in once for each
 * connection.
 */
export class ClientSession {
  readonly login: SessionLogin;
  readonly #guards: ClientGuards;
  readonly #clock: Clock;
  readonly #options: ClientSessionOptions;
  readonly #cancelled = new LazyAbort();
  readonly #closed = new LazyAbort();
  readonly #listed: ClientConnection;
  #deviceId: string | undefined;
  #quota: SessionQuota | undefined;

  constructor(guards: ClientGuards, clock: Clock, options: ClientSessionOptions) {
    const { protocol, address, security, listing } = options;
    this.#guards = guards;
    this.#clock = clock;
    this.#options = options;
    this.#listed = guards.connections.add({
      traffic: listing.traffic,
      close: listing.close,
      protocol,
      address,
      isEncrypted: security.isEncrypted,
    });
    this.login = new SessionLogin(guards, options, this);
  }

  /** The client's `host:port`. */
  get address(): string {
    return this.#options.address;
  }

  /** The id in the list of connections. */
  get connectionId(): string {
    return this.#guards.connections.idOf(this.#listed);
  }

  /** The lane of this connection's work. A login as another user changes it. */
  get lane(): ClientLane {
    return this.#listed.laneOf(this.login.user);
  }

  /**
   * Aborted with the reason when the client has gone, its login has ended, or the broker stops. Requests should end
   * their waits then.
   */
  get signal(): AbortSignal {
    return this.#cancelled.signal;
  }

  /**
   * Aborted by `close`. For work that continues after the client has gone, such as writes that it does not wait for.
   */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /**
   * Returns the quotas of the user with this client id, and counts the connection for them.
   *
   * @throws QuireError THROTTLED if they allow no further connection
   */
  quotaOf(givenId: string): SessionQuota {
    const user = this.login.user;
    const clientId = boundedClientId(givenId);
    const known = this.#quota;
    if (known !== undefined && known.client.user === user && known.client.clientId === clientId) return known;
    if (this.#closed.reason !== undefined) throw this.#closed.reason;
    this.#quota = new SessionQuota(this.#guards.quotas, { user, clientId }, this);
    known?.close();
    return this.#quota;
  }

  /**
   * Begins a request or a subscription, if the login is still valid.
   *
   * @throws QuireError the refusal of the login, NOT_READY, THROTTLED
   */
  call(name: string, { clientId, timeoutMs, signal }: CallOptions): SessionCall {
    const { authorizer, audit } = this.#guards;
    this.login.checkValid();
    const quota = this.quotaOf(clientId);
    const caller = this.#callerOf(quota.client.clientId);
    const method = `${this.#options.protocol}/${name}`;
    this.#listed.countRequest();
    this.#listed.identify(caller, quota.client.clientId);
    const subscriptions = this.#listed.log;
    if (this.#options.fleet !== undefined && signal === undefined && timeoutMs === Number.POSITIVE_INFINITY) {
      return new LongLivedCall({ guards: this.#guards, session: this, caller, method, quota, subscriptions });
    }
    const context = { caller, signal: signal ?? this.signal, remainingMs: countdown(this.#clock, timeoutMs) };
    const access = authorizer.accessOf(context, method);
    const { isLimited, perSecond, turn, charge, outflow } = quota.ofCall(context);
    // Each Kafka request has a call, and a literal costs a fraction of `Object.assign`.
    return {
      caller,
      forwarded: false,
      signal: context.signal,
      remainingMs: context.remainingMs,
      subscriptions,
      lane: this.lane,
      permissions: access.permissions,
      may: access.may,
      require: access.require,
      whenWithdrawn: access.whenWithdrawn,
      isLimited,
      perSecond,
      turn,
      charge,
      outflow,
      auditChange: (object, outcome) => audit(changeEvent(caller, method, object, outcome)),
    };
  }

  /** The id with which a device of a fleet has logged in. It may be too long for a quota. */
  get deviceId(): string | undefined {
    return this.#deviceId;
  }

  /** See `CountedConnection`. A device must be able to replace its half-open connection. */
  get identity(): string | undefined {
    return this.#deviceId && JSON.stringify([this.login.user, this.#deviceId]);
  }

  whenClosed(closed: () => void): void {
    onAbort(this.closed, closed);
  }

  /** See `LoginOwner`. */
  identified(login: Login | undefined, clientId: string): void {
    if (this.#options.fleet !== undefined && clientId !== "") this.#deviceId = clientId;
    this.#listed.identify(login && callerOf(login), boundedClientId(clientId));
  }

  /** See `LoginOwner`. */
  loginEnded(why: QuireError): void {
    this.cancel(why);
    this.#options.disconnect(why);
  }

  cancel(why: QuireError): void {
    this.login.cancel(why);
    this.#cancelled.abort(why);
  }

  /** Call it when the connection is closed, and no request is in progress or may continue. Idempotent. */
  close(why: QuireError): void {
    this.cancel(why);
    this.#closed.abort(why);
    this.login.close();
    this.#quota?.close();
    this.#guards.connections.remove(this.#listed);
  }

  #callerOf(clientId: string): Caller {
    const { address } = this.#options;
    const login = this.login.current;
    return login === undefined
      ? { principal: this.login.user, address }
      : { address, ...callerOf(login), ...(clientId !== "" && { clientId }) };
  }
}
