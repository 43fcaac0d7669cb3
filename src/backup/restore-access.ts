import type { Security } from "../client/index.js";
import type { AccessBackup } from "./manifest.js";

const RULES_AT_ONCE = 100;

/**
 * Adds the users, rules and quotas that the cluster lacks. Rules that deny come last, because they may apply to the user who restores.
 *
 * @returns the users who had a password or tokens, and have none now
 */
export async function restoreAccess(security: Security, { users, rules, quotas }: AccessBackup): Promise<string[]> {
  const existing = new Map((await security.users()).map((user) => [user.name, user]));
  for (const { name, roles } of users) if (!existing.has(name)) await security.createUser(name, { roles });
  const limited = new Set((await security.quotas()).map(({ user, clientId }) => `${user} ${clientId}`));
  for (const quota of quotas) if (!limited.has(`${quota.user} ${quota.clientId}`)) await security.setQuota(quota);
  const ordered = rules.toSorted((a, b) => Number(a.deny) - Number(b.deny));
  while (ordered.length > 0) await security.changeRules({ add: ordered.splice(0, RULES_AT_ONCE) });
  const canLogIn = (name: string): boolean => existing.get(name)?.hasPassword === true || (existing.get(name)?.tokens.length ?? 0) > 0;
  return users.filter(({ name, hasPassword, tokens }) => (hasPassword || tokens > 0) && !canLogIn(name)).map(({ name }) => name);
}
