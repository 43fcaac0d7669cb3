import type { Caller } from "../../base/call-context.ts";
import { changeEvent } from "../security/audit.ts";
import { FULL_ACCESS, type GrantedAccess, type Restriction } from "../security/authorizer.ts";
import type { CallQuota, SessionCall } from "../security/session-call.ts";
import type { ClientGuards } from "./client-guards.ts";
import type { SessionQuota } from "./session-quota.ts";

interface LongLivedCallParts extends Pick<SessionCall, "caller" | "subscriptions"> {
  readonly guards: ClientGuards;
  readonly method: string;
  readonly session: Pick<SessionCall, "signal" | "lane">;
  readonly quota: SessionQuota;
}

const forever = (): number => Number.POSITIVE_INFINITY;

/**
 * A call that lasts as long as its connection, and needs little memory meanwhile. The members of a `SessionCall` must
 * be own properties that need no `this`. Here they are getters, which all instances share, and which create functions
 * and the signal only on use.
 */
export class LongLivedCall implements SessionCall {
  static readonly #getters = Object.entries(Object.getOwnPropertyDescriptors(LongLivedCall.prototype)).flatMap(
    ([name, { get }]) => (get === undefined ? [] : [{ name, descriptor: { get, enumerable: true } }]),
  );

  readonly caller: Caller;
  readonly subscriptions: SessionCall["subscriptions"];
  declare readonly permissions?: NonNullable<SessionCall["permissions"]>;
  readonly forwarded = false;
  readonly remainingMs = forever;
  readonly #parts: LongLivedCallParts;
  readonly #restriction: Restriction | undefined;

  /** @throws QuireError NOT_READY */
  constructor(parts: LongLivedCallParts) {
    this.caller = parts.caller;
    this.subscriptions = parts.subscriptions;
    this.#parts = parts;
    this.#restriction = parts.guards.authorizer.restrictionOf(this, parts.method);
    if (this.#restriction !== undefined) this.permissions = this.#restriction.permissions;
    for (const { name, descriptor } of LongLivedCall.#getters) Object.defineProperty(this, name, descriptor);
  }

  get signal(): AbortSignal {
    return this.#parts.session.signal;
  }

  get lane(): SessionCall["lane"] {
    return this.#parts.session.lane;
  }

  get may(): SessionCall["may"] {
    return this.#access().may;
  }

  get require(): SessionCall["require"] {
    return this.#access().require;
  }

  get whenWithdrawn(): SessionCall["whenWithdrawn"] {
    return this.#access().whenWithdrawn;
  }

  get isLimited(): CallQuota["isLimited"] {
    return () => this.#parts.quota.isLimited;
  }

  get perSecond(): CallQuota["perSecond"] {
    return this.#quota().perSecond;
  }

  get turn(): CallQuota["turn"] {
    return (usage) => (this.#parts.quota.isLimited ? this.#quota().turn(usage) : undefined);
  }

  get charge(): CallQuota["charge"] {
    return (usage) => (this.#parts.quota.isLimited ? this.#quota().charge(usage) : undefined);
  }

  get outflow(): CallQuota["outflow"] {
    return this.#quota().outflow;
  }

  get auditChange(): SessionCall["auditChange"] {
    const { guards, method } = this.#parts;
    return (object, outcome) => guards.audit(changeEvent(this.caller, method, object, outcome));
  }

  #access(): GrantedAccess {
    return this.#restriction?.granted() ?? FULL_ACCESS;
  }

  #quota(): CallQuota {
    return this.#parts.quota.ofCall(this);
  }
}
