import { checkPermissions, whenWithdrawn } from "../base/access/check-permissions.js";
import type { CallContext } from "../base/call-context.js";
import type { QuireError } from "../base/errors.js";
import { metadataNotRead } from "../base/refusals.js";
import type { ClusterView } from "../cluster/view.js";
import type { Audit } from "./audit.js";
import type { CallAccess } from "./session-call.js";
import { UserPermissions } from "./user-permissions.js";

/** The lines that one request can add to the audit log. */
const AUDITED_DENIALS_MAX = 20;

export interface AuthorizerOptions {
  readonly view: Pick<ClusterView, "access" | "controller" | "ready" | "self">;
  /** Brings the rules of `view` up to date. */
  catchUp(): Promise<unknown>;
  readonly administrators: readonly string[];
  readonly audit: Audit;
}

export interface GrantedAccess extends CallAccess, Pick<CallContext, "permissions"> {
  /** Waits for the rules that another broker has acknowledged, and that have not arrived here yet. */
  newestRules(): Promise<void>;
}

export const FULL_ACCESS: GrantedAccess = { may: async () => true, require: () => undefined, whenWithdrawn: () => () => {}, newestRules: async () => {} };

/** Applies the rules of the cluster to the calls of all protocols. */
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
  accessOf({ caller, signal, remainingMs }: Pick<CallContext, "caller" | "signal" | "remainingMs">, method: string): GrantedAccess {
    const { view, catchUp, audit } = this.#options;
    const { principal } = caller;
    if (principal === undefined || this.#administrators.has(principal)) return FULL_ACCESS;
    // Old metadata may lack a rule that denies the request.
    if (!view.ready) throw metadataNotRead(view.self);
    // A request can name thousands of resources. It asks the controller once, and only its first denials are audited. A stream has neither limit.
    const isRequest = (): boolean => Number.isFinite(remainingMs());
    let denials = 0;
    let caughtUp: Promise<unknown> | undefined;
    const denied = ({ details: { user: _user, ...permission } }: QuireError): void => {
      denials += 1;
      if (denials <= AUDITED_DENIALS_MAX || !isRequest()) audit({ event: "denied", caller, fields: { method, ...permission } });
    };
    const permissions = new UserPermissions({ access: view.access, caller: { ...caller, principal }, signal, denied });
    const newestRules = async (): Promise<void> => {
      if (view.controller !== undefined && (caughtUp === undefined || !isRequest())) caughtUp = catchUp();
      await caughtUp;
    };
    return {
      permissions,
      newestRules,
      async may(operation, resource, name) {
        const permission = { operation, resource, name };
        if (permissions.allows(permission)) return true;
        await newestRules();
        // A refusal costs an error with its stack.
        return denials >= AUDITED_DENIALS_MAX && isRequest() ? permissions.allows(permission) : permissions.refusal([permission]) === undefined;
      },
      require(needed) {
        if (needed.every((permission) => permissions.allows(permission))) return undefined;
        return newestRules().then(() => checkPermissions(permissions, needed));
      },
      whenWithdrawn: (needed, withdrawn) => whenWithdrawn(permissions, needed, withdrawn),
    };
  }
}
