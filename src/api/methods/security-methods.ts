import { whole } from "../../server/listener/grpc/method-rules.ts";
import { isTokenId } from "../../server/security/logins/api-token.ts";
import { securityService } from "../../wire/services.ts";
import { ADMIN_MS, LOOKUP_MS, type MethodRow, onlyFor, unary } from "../method-row.ts";
import { listQuotas, listRules, listUsers } from "../security/access-lists.ts";
import { getCaller } from "../security/get-caller.ts";
import {
  altersCluster,
  anyUser,
  describesCluster,
  filtered,
  toCreateToken,
  toDeleteToken,
  toSetUser,
} from "../security/needs.ts";
import { changeRules, setQuota } from "../security/rule-admin.ts";
import { createToken, deleteToken, deleteUser, setUser } from "../security/user-admin.ts";

/** Brokers forward these changes as commands without secrets. */
export const securityMethods: readonly MethodRow[] = onlyFor("clients", [
  unary(securityService.GetCaller, { deadlineMs: LOOKUP_MS, writes: false, needs: anyUser, handle: getCaller }),
  unary(securityService.SetUser, {
    deadlineMs: ADMIN_MS,
    writes: true,
    carriesSecret: ({ password }) => Boolean(password),
    needs: ({ name, roles, notes }, _lookup, caller) =>
      toSetUser({ user: name, setsRoles: roles !== null || Object.keys(notes).length > 0 }, caller),
    change: ({ name, password, keepOldPasswordMs, roles, notes }) => ({
      name,
      setsPassword: password !== undefined,
      keepOldPasswordMs,
      roles: roles?.names,
      ...(Object.keys(notes).length > 0 && { setsNotes: true }),
    }),
    handle: setUser,
  }),
  unary(securityService.DeleteUser, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: whole,
    handle: deleteUser,
  }),
  unary(securityService.ListUsers, { deadlineMs: LOOKUP_MS, writes: false, needs: filtered, handle: listUsers }),
  unary(securityService.CreateToken, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ user }, _lookup, caller) => toCreateToken(user, caller),
    carriesSecret: () => true,
    change: whole,
    handle: createToken,
  }),
  unary(securityService.DeleteToken, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ user }, _lookup, caller) => toDeleteToken(user, caller),
    // A caller may send the token itself in place of its id.
    change: ({ user, id }) => ({ user, id: isTokenId(id) ? id : undefined }),
    handle: deleteToken,
  }),
  unary(securityService.ChangeRules, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: whole,
    handle: changeRules,
  }),
  unary(securityService.ListRules, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: describesCluster,
    handle: listRules,
  }),
  // It is exempt, so that an administrator can correct a quota that is too low.
  unary(securityService.SetQuota, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: whole,
    isExempt: true,
    handle: setQuota,
  }),
  unary(securityService.ListQuotas, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: describesCluster,
    handle: listQuotas,
  }),
]);
