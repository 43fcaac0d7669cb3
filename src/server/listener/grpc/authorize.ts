import type { Permission } from "../../../base/access/access.ts";
import { checkPermissions } from "../../../base/access/check-permissions.ts";
import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Authorizer } from "../../security/authorizer.ts";
import type { CallStep } from "./active-call.ts";
import type { MethodRules } from "./method-rules.ts";

/**
 * Gives the call of a user its permissions, and refuses it unless they cover what its rule lists. The step runs where a
 * request arrives, and again where it is forwarded to.
 */
export const authorize =
  <Lookup>(authorizer: Authorizer, rules: MethodRules<Lookup>, lookup: Lookup): CallStep =>
  (call) => {
    const access = authorizer.accessOf(call.context, call.method);
    const { permissions } = access;
    if (permissions === undefined) return undefined;
    const row = rules.get(call.method);
    assert(row !== undefined, "every method has a row in the table of permissions");
    call.context = { ...call.context, permissions };
    if (call.isStream || ("needs" in row && row.usesSession === true)) call.guards = { ...call.guards, ...access };
    if ("steps" in row) return undefined;
    const needs = (): readonly Permission[] =>
      row.needs(call.request as never, lookup, call.context.caller, permissions);
    const admit = (needed: readonly Permission[]): void => {
      if (row.waits === true) access.whenWithdrawn(needed, (refusal) => call.end(refusal));
    };
    const needed = needs();
    refusePrefixes(needed);
    if (needed.every((permission) => permissions.allows(permission))) return admit(needed);
    // The metadata that arrives meanwhile can change the needs, for example by naming the queue group of an id.
    return access.newestRules().then(() => {
      const neededNow = needs();
      checkPermissions(permissions, neededNow);
      admit(neededNow);
    });
  };

/**
 * Only the pattern of a Join stream may be a prefix. Its decision reads all rules of the user, and a request can have
 * thousands of names.
 */
function refusePrefixes(needed: readonly Permission[]): void {
  const prefix = needed.find(({ name }) => name.endsWith("*"));
  if (prefix === undefined) return;
  const field = prefix.resource;
  const description = `is ${JSON.stringify(prefix.name.slice(0, 150))}; use a name without *`;
  throw new QuireError("INVALID_NAME", `${field} ${description}`, {
    details: { field },
    fields: [{ field, description }],
  });
}
