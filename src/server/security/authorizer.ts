import { checkPermissions, whenWithdrawn } from "../../base/access/check-permissions.ts";
import type { CallContext, Caller } from "../../base/call-context.ts";
import type { QuireError } from "../../base/errors.ts";
import { metadataNotRead } from "../../base/refusals.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import type { Audit } from "./audit.ts";
import type { CallAccess } from "./session-call.ts";
import { UserPermissions, type UserPermissionsOptions } from "./user-permissions.ts";

/** The lines that one request can add to the audit log. */
const AUDITED_DENIALS_MAX = 20;

export interface AuthorizerOptions {
  readonly view: Pick<ClusterView, "access" | "controller" | "ready" | "self">;
  /** Brings the rules of `view` up to date. */
  catchUp(): Promise<unknown>;
  readonly administrators: readonly string[];
  readonly audit: Audit;
}

type AuthorizedCall = Pick<CallContext, "caller" | "signal" | "remainingMs">;

export interface GrantedAccess extends CallAccess, Pick<CallContext, "permissions"> {
  /** Waits for the rules that another broker has acknowledged, and that have not arrived here yet. */
  newestRules(): Promise<void>;
}

export const FULL_ACCESS: GrantedAccess = {
  may: async () => true,
  require: () => undefined,
  whenWithdrawn: () => () => {},
  newestRules: async () => {},
};

/**
 * Applies the rules of the cluster to the calls of all protocols.
 *
 * Decisions are not cached. They take microseconds, and a rule change then needs no invalidation. Only a permitted AMQP
 * route is remembered, for one version of the rules.
 *
 * Rules for MQTT topics and AMQP queues are evaluated in this folder and not in the protocols, because they are stored:
 * a denial must hold in every build.
 */
export class Authorizer {
  readonly #options: AuthorizerOptions;
  readonly #administrators: ReadonlySet<string>;

  constructor(options: AuthorizerOptions) {
    this.#options = options;
    this.#administrators = new Set(options.administrators);
  }

  /**
   * A caller without a name is not restricted: it is a broker, or a client that `auth.mode` admits without a login.
   *
   * @param method names the call in the audit log
   * @throws QuireError NOT_READY
   */
  accessOf(call: AuthorizedCall, method: string): GrantedAccess {
    return this.restrictionOf(call, method)?.granted() ?? FULL_ACCESS;
  }

  /** Like `accessOf`, in a form that takes less memory. Undefined if the caller may do everything. */
  restrictionOf(call: AuthorizedCall, method: string): Restriction | undefined {
    const { view } = this.#options;
    const { caller } = call;
    if (!isUser(caller) || this.#administrators.has(caller.principal)) return undefined;
    // Old metadata may lack a rule that denies the request.
    if (!view.ready) throw metadataNotRead(view.self);
    return new Restriction(this.#options, call, caller, method);
  }
}

const isUser = (caller: Caller): caller is UserPermissionsOptions["caller"] => caller.principal !== undefined;

/** The checks of one call of a user. */
export class Restriction implements UserPermissionsOptions {
  readonly call: AuthorizedCall;
  readonly caller: UserPermissionsOptions["caller"];
  readonly permissions: UserPermissions = new UserPermissions(this);
  readonly #options: AuthorizerOptions;
  readonly #method: string;
  #denials = 0;
  #caughtUp: Promise<unknown> | undefined;

  constructor(
    options: AuthorizerOptions,
    call: AuthorizedCall,
    caller: UserPermissionsOptions["caller"],
    method: string,
  ) {
    this.call = call;
    this.caller = caller;
    this.#options = options;
    this.#method = method;
  }

  get access(): ClusterView["access"] {
    return this.#options.view.access;
  }

  /**
   * A request can name thousands of resources. It asks the controller once, and only its first denials are audited. A
   * stream has neither limit.
   */
  get #isRequest(): boolean {
    return Number.isFinite(this.call.remainingMs());
  }

  denied({ details: { user: _user, ...permission } }: QuireError): void {
    this.#denials += 1;
    if (this.#denials > AUDITED_DENIALS_MAX && this.#isRequest) return;
    this.#options.audit({ event: "denied", caller: this.caller, fields: { method: this.#method, ...permission } });
  }

  granted(): GrantedAccess {
    const { permissions } = this;
    const newestRules = async (): Promise<void> => {
      const { view, catchUp } = this.#options;
      if (view.controller !== undefined && (this.#caughtUp === undefined || !this.#isRequest))
        this.#caughtUp = catchUp();
      await this.#caughtUp;
    };
    return {
      permissions,
      newestRules,
      may: async (operation, resource, name) => {
        const permission = { operation, resource, name };
        if (permissions.allows(permission)) return true;
        await newestRules();
        // A refusal costs an error with its stack.
        return this.#denials >= AUDITED_DENIALS_MAX && this.#isRequest
          ? permissions.allows(permission)
          : permissions.refusal([permission]) === undefined;
      },
      require(needed) {
        if (needed.every((permission) => permissions.allows(permission))) return undefined;
        return newestRules().then(() => checkPermissions(permissions, needed));
      },
      whenWithdrawn: (needed, withdrawn) => whenWithdrawn(permissions, needed, withdrawn),
    };
  }
}
