import type { Author } from "../../../base/access/authors.ts";
import type { SessionCall } from "../../security/session-call.ts";
import { UserPermissions } from "../../security/user-permissions.ts";
import type { Routing } from "../routing.ts";
import { ownSessionCall } from "./own-session-call.ts";

/**
 * A call of the broker for a user who has left. Its `permissions` and `require` apply the rules that this broker has
 * now, and write no audit line.
 */
export function authorCall({ view, administrators }: Routing, author: Author | undefined): SessionCall {
  const call = ownSessionCall();
  if (author === undefined || administrators?.includes(author.user)) return call;
  const { user: principal, ...login } = author;
  const caller = { ...login, principal, address: "" };
  const permissions = new UserPermissions({ access: view.access, caller, call, denied() {} });
  return {
    ...call,
    caller,
    permissions,
    require(needed) {
      const refusal = permissions.refusal(needed);
      return refusal && Promise.reject(refusal);
    },
  };
}
