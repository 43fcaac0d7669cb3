import type { Permission } from "../base/access/access.js";
import { isStoredName } from "../base/access/access-names.js";
import type { Caller } from "../base/call-context.js";
import { isShared } from "../base/mqtt/names.js";
import type { ClusterView } from "../cluster/view.js";
import { isLockedOut } from "./logins/device-login.js";
import { allowsName, type Placeholders, placeholdersOf } from "./name-rules.js";
import type { SessionCall } from "./session-call.js";
import { permissionDenied, ruleListsOf } from "./user-permissions.js";

/** After this many denials of a connection, only the 32nd, the 64th and so on reach the controller and the audit log. */
const REPORTED_DENIALS = 16;

/** The MQTT names that one connection may use. It follows changes of the rules. */
export class NameAccess {
  readonly #call: SessionCall;
  readonly #values: Placeholders;
  #denials = 0;

  constructor(call: SessionCall, clientId: string) {
    this.#call = call;
    this.#values = placeholdersOf(call.caller.principal ?? "", clientId);
  }

  /** Decides by the rules that this broker has now, and writes no audit line. */
  mayPublish(name: string): boolean {
    const { permissions } = this.#call;
    return permissions === undefined || allowsName(permissions.ruleLists, "write", name, this.#values);
  }

  /** Like `mayPublish`. */
  mayReceive(name: string): boolean {
    const { permissions } = this.#call;
    return permissions === undefined || allowsName(permissions.ruleLists, "read", name, this.#values);
  }

  /** Like `CallAccess.require`, for the name of a message or the filter of a subscription, which may be shared. */
  require(operation: "read" | "write", nameOrFilter: string): Promise<void> | undefined {
    const { permissions, caller } = this.#call;
    if (permissions === undefined || (operation === "write" && this.mayPublish(nameOrFilter))) return undefined;
    const needed: Permission[] = [{ operation, resource: "mqtt", name: nameOrFilter, clientId: this.#values.clientId }];
    // Otherwise any reader of the names could join the group of a service, and take its messages.
    if (operation === "read" && isShared(nameOrFilter)) needed.push({ operation, resource: "group", name: nameOrFilter.split("/")[1] ?? "" });
    const missing = needed.find((permission) => !permissions.allows(permission));
    if (missing === undefined) return undefined;
    this.#denials += 1;
    const isReported = this.#denials <= REPORTED_DENIALS || Number.isInteger(Math.log2(this.#denials));
    return isReported ? this.#call.require(needed) : Promise.reject(permissionDenied({ ...caller, principal: caller.principal ?? "" }, missing));
  }
}

/** The sender of a will. It is stored as JSON. */
export interface StoredCaller extends Pick<Caller, "credential" | "roles" | "hasUnknownRoles"> {
  readonly user: string;
}

/** Returns undefined for an anonymous caller. */
export const storedCallerOf = ({ principal: user, credential, roles, hasUnknownRoles }: Caller): StoredCaller | undefined =>
  user === undefined ? undefined : { user, ...(credential && { credential }), ...(roles && { roles }), ...(hasUnknownRoles && { hasUnknownRoles }) };

/** Whether a will may be sent now. Expired credentials do not prevent it, because they are a usual reason for the end of a connection. */
export function mayPublishAs(
  { view: { access }, administrators }: { readonly view: Pick<ClusterView, "access">; readonly administrators?: readonly string[] },
  caller: StoredCaller | undefined,
  clientId: string,
  name: string,
): boolean {
  if (caller === undefined || administrators?.includes(caller.user)) return true;
  const { user, credential } = caller;
  const isDeleted = credential !== undefined && isStoredName(user) && access.user(user) === undefined;
  if (isDeleted || isLockedOut(access, user)) return false;
  return allowsName(ruleListsOf(access, { ...caller, principal: user }), "write", name, placeholdersOf(user, clientId));
}
