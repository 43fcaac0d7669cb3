import type { Permission } from "../../../base/access/access.js";
import { assert } from "../../../base/assert.js";
import type { QuireError } from "../../../base/errors.js";
import type { Routing } from "../../../routing/routing.js";
import { checkReady } from "../../../routing/topics.js";
import type { Audit } from "../../../security/audit.js";
import { UserPermissions } from "../../../security/user-permissions.js";
import type { ActiveCall } from "../active-call.js";
import type { CallStep } from "../call-pipeline.js";
import { refuseField } from "../validate.js";
import { methodTable } from "./method-table.js";

export interface AuthorizeOptions {
  readonly administrators: readonly string[];
  readonly audit: Audit;
}

/**
 * Gives the call of a user its permissions, and refuses it unless they cover what `methodTable` lists. The step runs where a request arrives, and again where
 * it is forwarded to. A caller without a name is not restricted: it is a broker, or a client that `auth.mode` admits without a login.
 */
export function authorize(routing: Routing, { administrators, audit }: AuthorizeOptions): CallStep {
  const unrestricted = new Set(administrators);
  return (call) => {
    const { caller, signal } = call.context;
    const { principal } = caller;
    if (principal === undefined || unrestricted.has(principal)) return;
    const row = methodTable.get(call.method);
    assert(row !== undefined, "every method has a row in the table of permissions");
    // Old metadata may lack a rule that denies the request.
    checkReady(routing.view);
    const denied = ({ details: { user: _user, ...permission } }: QuireError): void =>
      audit({ event: "denied", caller, fields: { method: call.method, ...permission } });
    const permissions = new UserPermissions({ access: routing.view.access, caller: { ...caller, principal }, signal, denied });
    call.context = { ...call.context, permissions };
    if ("steps" in row) return;
    const needs = (): readonly Permission[] => row.needs(call.request as never, routing, caller);
    const admit = (needed: readonly Permission[]): void => {
      const refusal = permissions.refusal(needed);
      if (refusal !== undefined) throw refusal;
      if (row.waits === true) endWhenWithdrawn(call, permissions, needed);
    };
    const needed = needs();
    refusePrefixes(needed);
    if (routing.view.controller === undefined || needed.every((permission) => permissions.allows(permission))) return admit(needed);
    // Another broker may have acknowledged a new rule that has not arrived here yet.
    return routing.accessCatchUp.run().then(() => admit(needs()));
  };
}

/** Only the pattern of a Join stream may be a prefix. Its decision reads all rules of the user, and a request can have thousands of names. */
function refusePrefixes(needed: readonly Permission[]): void {
  const prefix = needed.find(({ name }) => name.endsWith("*"));
  if (prefix !== undefined) refuseField(prefix.resource, `is ${JSON.stringify(prefix.name.slice(0, 150))}`, "use a name without *", "INVALID_NAME");
}

function endWhenWithdrawn(call: ActiveCall, permissions: UserPermissions, needed: readonly Permission[]): void {
  permissions.watch(() => {
    const refusal = permissions.refusal(needed);
    if (refusal !== undefined) call.end(refusal);
  });
}
