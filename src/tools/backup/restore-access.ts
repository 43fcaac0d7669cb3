import { principalsOf } from "../../base/access/access.ts";
import type { Authorship } from "../../base/access/authors.ts";
import { holderOf } from "../../base/access/principals.ts";
import type { Security } from "../../client/index.ts";
import { forEachLimited } from "./for-each-limited.ts";
import type { AccessBackup } from "./manifest.ts";

const RULES_AT_ONCE = 100;
const USERS_AT_ONCE = 16;

/**
 * Adds the users, rules and quotas that the cluster lacks. Rules that deny come last, because they may apply to the
 * user who restores.
 *
 * @returns the users who had a password or tokens, and have none now
 */
export async function restoreAccess(security: Security, { users, rules, quotas }: AccessBackup): Promise<string[]> {
  const existing = new Map((await security.users()).map((user) => [user.name, user]));
  await forEachLimited(users, USERS_AT_ONCE, async ({ name, roles, notes }) => {
    if (!existing.has(name)) await security.createUser(name, { roles, ...(notes && { notes }) });
  });
  const limited = new Set((await security.quotas()).map(({ user, clientId }) => `${user}\n${clientId}`));
  for (const quota of quotas) if (!limited.has(`${quota.user}\n${quota.clientId}`)) await security.setQuota(quota);
  const ordered = rules.toSorted((a, b) => Number(a.deny) - Number(b.deny));
  while (ordered.length > 0) await security.changeRules({ add: ordered.splice(0, RULES_AT_ONCE) });
  const canLogIn = (name: string): boolean =>
    existing.get(name)?.hasPassword === true || (existing.get(name)?.tokens.length ?? 0) > 0;
  return users
    .filter(({ name, hasPassword, tokens }) => (hasPassword || tokens > 0) && !canLogIn(name))
    .map(({ name }) => name);
}

/**
 * Runs before any route moves a record, because a route must meet neither a missing user nor a missing denial. The
 * quotas, and the denials that would only hinder the user who restores, are left for `restoreAccess`.
 */
export async function restoreAccessOfAuthors(
  security: Security,
  { users, rules }: AccessBackup,
  routes: Iterable<Authorship>,
): Promise<void> {
  const caller = await security.caller();
  const storedRoles = new Map([...users, ...(await security.users())].map(({ name, roles }) => [name, roles]));
  const principals = ({ user, roles }: { readonly user: string; readonly roles: readonly string[] }) =>
    principalsOf(user, [...roles, ...(storedRoles.get(user) ?? [])]);
  const authors = [...routes].flatMap((route) => route.authors);
  const own = new Set(caller.unrestricted ? [] : principals(caller));
  const ofAuthors = new Set(authors.flatMap(principals));
  const hasUnknownRoles = authors.some((author) => author.hasUnknownRoles);
  const canWait = (principal: string): boolean =>
    own.has(principal) && !ofAuthors.has(principal) && !(hasUnknownRoles && principal.startsWith("role:"));
  await restoreAccess(security, {
    users,
    rules: rules.filter(({ deny, principal }) => !(deny && canWait(holderOf(principal)))),
    quotas: [],
  });
}
